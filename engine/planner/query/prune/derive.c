#include "engine/planner/query/prune/derive.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/parameter.h"
#include "engine/planner/query/prune/barrier.h"
#include "lib/base/stack.h"
#include "lib/data/json.h"

/* A CTE is visited once for each reader, so the steps can grow exponentially. */
enum { STEPS_MAX = 20000, READINGS_MAX = 16, DEPTH_MAX = 200 };

struct deriver {
	const struct plan_query *q;
	struct plan_derived *to;
	json_t *open;  /* These CTEs are being visited. */
	json_t *whole; /* These CTEs have been visited without any condition. */
	size_t steps;
	int depth;
	bool explains, failed;
};

static void reading_clear(struct plan_reading *r)
{
	vec_free(&r->conditions);
	vec_free(&r->partners);
}
#define _cleanup_reading_ _cleanup_(reading_clear)

const char *plan_relation_name(const json_t *ref)
{
	return ast_str(ref, *ast_str(ref, "alias") ? "alias" : "table_name");
}

static struct plan_condition *own(struct deriver *d, json_t *e)
{
	vec_push(&d->to->owned, plan_condition_new(e));
	d->failed |= ++d->steps > STEPS_MAX;
	return d->to->owned.v[d->to->owned.n - 1];
}

static void add_conjuncts(struct deriver *d, struct plan_reading *to, json_t *e)
{
	_cleanup_json_ json_t *all = json_array();
	ast_conjuncts(e, all);
	DATA_EACH(one, all)
		vec_push(&to->conditions, own(d, json_incref(one)));
}

static void add_stopped(struct deriver *d, struct plan_reading *to, const struct plan_condition *c)
{
	if (!d->explains)
		return;
	struct plan_condition *copy = own(d, json_incref(c->e));
	copy->stopped = true;
	vec_push(&to->conditions, copy);
}

static struct plan_reading partners_of(const struct plan_reading *r)
{
	struct plan_reading copy = { 0 };
	for (size_t i = 0; i < r->partners.n; i++)
		vec_push(&copy.partners, r->partners.v[i]);
	return copy;
}

static struct plan_reading copy_of(const struct plan_reading *r)
{
	struct plan_reading copy = partners_of(r);
	copy.select = r->select;
	for (size_t i = 0; i < r->conditions.n; i++)
		vec_push(&copy.conditions, r->conditions.v[i]);
	return copy;
}

/* A constant condition passes every barrier: if it fails, no row below it matters. */
static struct plan_reading constants_of(const struct plan_reading *r)
{
	struct plan_reading constants = { 0 };
	for (size_t i = 0; i < r->conditions.n; i++)
		if (plan_condition_is_of(r->conditions.v[i], NULL))
			vec_push(&constants.conditions, r->conditions.v[i]);
	return constants;
}

/* Stops the conditions that read a relation of ref. */
static struct plan_reading stopped_at(struct deriver *d, const struct plan_reading *r,
                                      const json_t *ref)
{
	struct plan_reading rest = partners_of(r);
	for (size_t i = 0; i < r->conditions.n; i++) {
		if (plan_condition_reads_from(r->conditions.v[i], ref))
			add_stopped(d, &rest, r->conditions.v[i]);
		else
			vec_push(&rest.conditions, r->conditions.v[i]);
	}
	return rest;
}

/* NOLINTBEGIN(misc-no-recursion): DEPTH_MAX limits the query blocks, and BIND_TABLES_MAX and AST_DEPTH_MAX the joins. */
static void visit_query(struct deriver *d, json_t *node, const struct plan_output *out,
                        const struct plan_reading *above);
static void visit_table(struct deriver *d, json_t *ref, const struct plan_reading *above);

/* == subqueries ============================================================================================== */
struct nested {
	struct deriver *d;
	const struct plan_reading *constants;
};

static int find_nested(void *arg, json_t *node, struct err *err)
{
	const struct nested *n = arg;
	const struct str type = str_of(ast_type(node));
	(void)err;
	if (str_eqs(type, "COLUMN_REF") || str_eqs(type, "VALUE_CONSTANT"))
		return AST_SKIP;
	if (str_eqs(type, "BASE_TABLE"))
		visit_table(n->d, node, n->constants);
	else if (str_ends(type, "_NODE"))
		visit_query(n->d, node, NULL, n->constants);
	else
		return 0;
	return AST_SKIP;
}

/* Visits the queries in the members of a node, except in its WITH and in the members `except`. Only constant conditions reach them. */
static void visit_nested(struct deriver *d, json_t *node, const char *const *except,
                         const struct plan_reading *above)
{
	_cleanup_reading_ struct plan_reading constants = constants_of(above);
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at)) {
		bool skips = strcmp(json_object_iter_key(at), "cte_map") == 0;
		for (size_t i = 0; except && except[i]; i++)
			skips |= strcmp(json_object_iter_key(at), except[i]) == 0;
		if (!skips)
			(void)ast_walk(json_object_iter_value(at), find_nested,
			               &(struct nested){ d, &constants }, NULL);
	}
}

/* == tables ================================================================================================== */
static void add_reading(struct deriver *d, const struct plan_scan *s, bool sampled,
                        const struct plan_reading *r)
{
	struct plan_readings *of = &d->to->scans[s - d->q->scans];
	of->unknown |= sampled || of->all.n == READINGS_MAX;
	if (!of->unknown)
		vec_push(&of->all, copy_of(r));
}

/* Conditions on other relations are of use only beside one that links them to this relation. */
static struct plan_reading entering(const struct plan_reading *r, const char *relation)
{
	for (size_t i = 0; i < r->conditions.n; i++)
		if (plan_condition_reads(r->conditions.v[i], relation))
			return copy_of(r);
	return constants_of(r);
}

static void visit_cte(struct deriver *d, const json_t *ref, const struct plan_reading *above)
{
	const char *name = ast_str(ref, "table_name");
	const json_t *entry = json_object_get(d->to->ctes, name);
	d->failed |= !entry;
	if (!entry || json_object_get(d->open, name) || json_object_get(d->whole, name) == entry)
		return;
	if (!above->conditions.n)
		json_object_set(d->whole, name, (json_t *)entry);
	json_t *node = data_get(entry, "value.query_node");
	const struct plan_output out =
		plan_output_of(plan_relation_name(ref), data_get(entry, "value.aliases"), node);
	json_object_set_new(d->open, name, json_true());
	visit_query(d, node, &out, above);
	(void)json_object_del(d->open, name);
}

static void visit_table(struct deriver *d, json_t *ref, const struct plan_reading *above)
{
	const bool base = strcmp(ast_type(ref), "BASE_TABLE") == 0,
		   sampled = json_is_object(json_object_get(ref, "sample"));
	const struct plan_scan *s = base ? plan_query_find(d->q, ast_str(ref, "table_name")) : NULL;
	if (s) {
		add_reading(d, s, sampled, above);
		return;
	}
	_cleanup_reading_ struct plan_reading r =
		sampled || data_get(ref, "column_name_alias.0")
			? constants_of(above)
			: entering(above, plan_relation_name(ref));
	json_t *node = data_get(ref, "subquery.node");
	if (base) {
		visit_cte(d, ref, &r);
	} else if (node) {
		const struct plan_output out = plan_output_of(plan_relation_name(ref), NULL, node);
		visit_query(d, node, &out, &r);
	} else {
		visit_nested(d, ref, NULL, &r);
	}
}

/* == joins =================================================================================================== */
struct optional {
	json_t *ref;
	json_t *on; /* The condition that the optional side's rows must meet to matter, or NULL. */
};

/* Each result row of a FROM clause has a row of each of its required tables. Its optional sides may be filled with NULLs. */
struct joined {
	struct plan_reading reading;
	VEC(json_t *) required;
	VEC(struct optional) optional;
};

static bool rejects_nulls(const struct plan_reading *r, const json_t *ref)
{
	for (size_t i = 0; i < r->conditions.n; i++) {
		const struct plan_condition *c = r->conditions.v[i];
		if (!c->stopped && plan_condition_reads_from(c, ref) &&
		    plan_rejects_nulls(ref, c->e))
			return true;
	}
	return false;
}

static void flatten(struct deriver *d, json_t *ref, struct joined *j)
{
	static const char *const sides[] = { "left", "right", NULL };
	if (strcmp(ast_type(ref), "JOIN") != 0) {
		vec_push(&j->required, ref);
		return;
	}
	visit_nested(d, ref, sides, &j->reading);
	const struct str kind = str_of(ast_str(ref, "ref_type")),
			 type = str_of(ast_str(ref, "join_type"));
	json_t *left = json_object_get(ref, "left"), *right = json_object_get(ref, "right"),
	       *on = json_object_get(ref, "condition");
	const bool inner = str_eqs(type, "INNER") || str_eqs(type, "SEMI"),
		   full = str_eqs(type, "FULL"),
		   plain = (str_eqs(kind, "REGULAR") || str_eqs(kind, "CROSS")) &&
	                   !json_is_object(json_object_get(ref, "sample"));
	bool has_left = inner || str_eqs(type, "LEFT") || str_eqs(type, "ANTI"),
	     has_right = inner || str_eqs(type, "RIGHT");
	if (plain) {
		has_left |= (full || str_eqs(type, "RIGHT")) && rejects_nulls(&j->reading, left);
		has_right |= (full || str_eqs(type, "LEFT")) && rejects_nulls(&j->reading, right);
	} else { /* Without some rows on the right, an ASOF join would find others. */
		has_left &= str_eqs(kind, "ASOF");
		has_right = false;
	}
	if (has_left && has_right)
		add_conjuncts(d, &j->reading, on);
	if (has_left)
		flatten(d, left, j);
	else
		vec_push(&j->optional, (struct optional){ left, plain && has_right ? on : NULL });
	if (has_right)
		flatten(d, right, j);
	else
		vec_push(&j->optional, (struct optional){ right, plain && has_left ? on : NULL });
}

static void visit_from(struct deriver *d, json_t *from, const struct plan_reading *above)
{
	struct joined j = { .reading = copy_of(above) };
	flatten(d, from, &j);
	for (size_t i = 0; i < j.required.n; i++)
		vec_push(&j.reading.partners, j.required.v[i]);
	for (size_t i = 0; i < j.required.n; i++)
		visit_table(d, j.required.v[i], &j.reading);
	for (size_t i = 0; i < j.optional.n; i++) {
		_cleanup_reading_ struct plan_reading r =
			stopped_at(d, &j.reading, j.optional.v[i].ref);
		add_conjuncts(d, &r, j.optional.v[i].on);
		visit_from(d, j.optional.v[i].ref, &r);
	}
	reading_clear(&j.reading);
	vec_free(&j.required);
	vec_free(&j.optional);
}

/* == query blocks ============================================================================================ */
/* A name such as __view can recur, and would then mean a relation of the inner block. */
static bool is_captured(const struct plan_condition *c, const json_t *node,
                        const struct plan_output *out)
{
	const json_t *from = json_object_get(node, "from_table");
	for (size_t i = 0; i < c->relations.n; i++)
		if ((!out || strcmp(c->relations.v[i], out->relation) != 0) &&
		    ast_has_relation(from, c->relations.v[i]))
			return true;
	return false;
}

/* Returns the conditions above a node as they hold below it. For a SELECT, they then name the columns of its FROM. */
static struct plan_reading passed(struct deriver *d, json_t *node, const struct plan_output *out,
                                  const struct plan_reading *above)
{
	struct plan_reading below = partners_of(above);
	_cleanup_(plan_barrier_clear) struct plan_barrier barrier = { .node = node, .out = out };
	for (size_t i = 0; i < above->conditions.n; i++) {
		const struct plan_condition *c = above->conditions.v[i];
		if (is_captured(c, node, out))
			continue;
		if (!out || !plan_condition_reads(c, out->relation)) {
			vec_push(&below.conditions, c);
			continue;
		}
		bool stopped = c->stopped || c->opaque;
		_cleanup_json_ json_t *e = plan_barrier_cross(&barrier, c->e, &stopped);
		if (!e || (stopped && !d->explains))
			continue;
		struct plan_condition *crossed = own(d, TAKE_PTR(e));
		crossed->stopped = stopped;
		vec_push(&below.conditions, crossed);
	}
	return below;
}

static void visit_select(struct deriver *d, json_t *select, const struct plan_reading *above,
                         struct plan_reading *below)
{
	static const char *const visited[] = { "from_table", "where_clause", NULL };
	json_t *from = json_object_get(select, "from_table"),
	       *where = json_object_get(select, "where_clause");
	const bool is_flat = d->q->n_scans == 1 && data_is(from, "table_name", d->q->scans->name);
	if (!is_flat)
		visit_nested(d, select, visited, above);
	add_conjuncts(d, below, where);
	if (!is_flat) {
		_cleanup_reading_ struct plan_reading constants = constants_of(below);
		(void)ast_walk(where, find_nested, &(struct nested){ d, &constants }, NULL);
	}
	/* With one grouping set, a condition without aggregates is the same for all rows of a group. */
	struct plan_reading having = { 0 };
	if (json_array_size(json_object_get(select, "group_sets")) <= 1)
		add_conjuncts(d, &having, json_object_get(select, "having"));
	for (size_t i = 0; i < having.conditions.n; i++)
		if (!having.conditions.v[i]->opaque && !having.conditions.v[i]->nested)
			vec_push(&below->conditions, having.conditions.v[i]);
	reading_clear(&having);
	below->select = select;
	visit_from(d, from, below);
}

static void visit_set_operation(struct deriver *d, json_t *node, const struct plan_output *out,
                                const struct plan_reading *below)
{
	static const char *const arms[] = { "left", "right", "children", NULL };
	DATA_EACH(arm, json_object_get(node, "children"))
		visit_query(d, arm, out, below);
	for (size_t i = 0; i < 2; i++)
		if (json_is_object(json_object_get(node, arms[i])))
			visit_query(d, json_object_get(node, arms[i]), out, below);
	visit_nested(d, node, arms, &(struct plan_reading){ 0 });
}

static bool has_limit_zero(const json_t *node)
{
	DATA_EACH(modifier, json_object_get(node, "modifiers")) {
		const json_t *limit = json_object_get(modifier, "limit");
		int64_t rows = 1;
		if (limit && ast_int(limit, &rows) && !rows &&
		    !json_object_get(limit, AST_PARAMETER))
			return true;
	}
	return false;
}

/* Visits a query block. `out` is NULL if no condition names the block's columns. */
static void visit_query(struct deriver *d, json_t *node, const struct plan_output *out,
                        const struct plan_reading *above)
{
	d->failed |= ++d->steps > STEPS_MAX || d->depth == DEPTH_MAX || stack_is_low();
	if (d->failed)
		return;
	d->depth++;
	DATA_EACH(entry, data_get(node, "cte_map.map"))
		json_object_set(d->to->ctes, ast_str(entry, "key"), entry);
	_cleanup_reading_ struct plan_reading limited = copy_of(above);
	if (has_limit_zero(node))
		vec_push(&limited.conditions, own(d, plan_any_of(json_array())));
	_cleanup_reading_ struct plan_reading below = passed(d, node, out, &limited);
	if (data_is(node, "type", "SELECT_NODE"))
		visit_select(d, node, &limited, &below);
	else if (data_is(node, "type", "SET_OPERATION_NODE"))
		visit_set_operation(d, node, out, &below);
	else /* A recursion needs all rows of its earlier iterations. */
		visit_nested(d, node, NULL, &(struct plan_reading){ 0 });
	d->depth--;
}
/* NOLINTEND(misc-no-recursion) */

struct plan_derived *plan_derive(const struct plan_query *q, bool explains)
{
	_cleanup_json_ json_t *open = json_object(), *whole = json_object();
	struct plan_derived *to = xcalloc(1, sizeof(*to));
	*to = (struct plan_derived){ .scans = xcalloc(q->n_scans + 1, sizeof(*to->scans)),
		                     .n_scans = q->n_scans,
		                     .ctes = json_object() };
	struct deriver d = { .q = q, .to = to, .open = open, .whole = whole, .explains = explains };
	visit_query(&d, q->node, NULL, &(struct plan_reading){ 0 });
	/* The files of a write's target decide what the write replaces, except in an Iceberg table. */
	for (size_t i = 0; i < q->n_scans; i++)
		to->scans[i].unknown |=
			d.failed || (q->scans[i].table == q->target && !q->target->lake);
	return to;
}

void plan_derived_free(struct plan_derived *d)
{
	if (!d)
		return;
	for (size_t i = 0; i < d->n_scans; i++) {
		for (size_t k = 0; k < d->scans[i].all.n; k++)
			reading_clear(&d->scans[i].all.v[k]);
		vec_free(&d->scans[i].all);
	}
	for (size_t i = 0; i < d->owned.n; i++)
		plan_condition_free(d->owned.v[i]);
	vec_free(&d->owned);
	json_decref(d->ctes);
	free(d->scans);
	free(d);
}
