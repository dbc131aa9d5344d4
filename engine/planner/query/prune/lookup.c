#include "engine/planner/query/prune/lookup.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/definition.h"
#include "lib/data/json.h"

/* A lookup bypasses the queue, so it must stay small. */
enum {
	TINY_ROWS = 1000, /* A join to such a table may prune even without a filter. */
	CHEAP_ROWS = 10000,
	SMALL_ROWS = 200000,
	SCAN_RATIO = 10, /* Above CHEAP_ROWS, the pruned table must be this much larger. */
	FILES_MAX = 64,
	PARTNERS_MAX = 6,
	CTES_MAX = 32,
	/* A join without an equality compares at most this many pairs of rows. */
	PAIRS_MAX = 200 * 1000 * 1000,
	/* More pairs must be worth the scan that they might save. A pair costs as much as several rows. */
	CHEAP_PAIRS = 1000 * 1000,
	ROWS_PER_PAIR = 4,
};

void plan_lookup_clear(struct plan_lookup *l)
{
	vec_free(&l->links);
	vec_free(&l->partners);
}

/* == what a tree reads ======================================================================================= */
struct contents {
	const struct plan_lookup *lookup;
	/* The set of scans that are read, and the set of CTEs that need no further entry. */
	json_t *scans, *named;
	/* The needed WITH entries that are defined outside the tree, in dependency order. */
	json_t *ctes;
	int64_t rows;
	bool has_dates, filters, can_fail, is_protected;
};

static struct contents contents_new(const struct plan_lookup *l)
{
	return (struct contents){ l, json_object(), json_object(), json_array(), .rows = 0 };
}

static void contents_clear(struct contents *c)
{
	json_decref(c->scans);
	json_decref(c->named);
	json_decref(c->ctes);
}
#define _cleanup_contents_ _cleanup_(contents_clear)

static bool add_scan(struct contents *c, const struct plan_scan *s)
{
	const struct plan_pruner *p = c->lookup->pruner;
	const struct plan_table *t = s->table;
	/* An external table has no list of objects until its turn. Other servers and FILES() have no snapshot. */
	if (!p->looks_up || t == c->lookup->scan->table || t == p->q->target || t->partial ||
	    t->inverted || !t->objects || t->n_objects > FILES_MAX ||
	    json_object_get(t->lake, "jdbc") || json_object_get(t->lake, "files"))
		return false;
	json_object_set_new(c->scans, s->name, json_true());
	c->rows += t->rows;
	c->is_protected |= p->services->is_protected(p->arg, t);
	for (size_t i = 0; i < t->n_columns; i++)
		c->has_dates |= strcmp(t->columns[i].type, "DATE") == 0;
	return c->rows <= CHEAP_ROWS ||
	       (c->rows <= SMALL_ROWS && c->rows * SCAN_RATIO <= c->lookup->scan_rows);
}

/* A LIMIT chooses the same rows each time if the order is by all columns. */
static bool has_repeatable_modifiers(const json_t *query)
{
	const size_t columns = json_array_size(json_object_get(query, "select_list"));
	uint64_t ordered = 0;
	DATA_EACH(modifier, json_object_get(query, "modifiers")) {
		DATA_EACH(order, json_object_get(modifier, "orders")) {
			int64_t position = 0;
			if (ast_int(json_object_get(order, "expression"), &position) &&
			    position > 0 && position < 64)
				ordered |= 1ULL << (position - 1);
		}
		const bool sorted = columns && columns < 64 && ordered == (1ULL << columns) - 1;
		if (data_is(modifier, "type", "DISTINCT_MODIFIER")
		            ? data_get(modifier, "distinct_on_targets.0") != NULL
		            : !data_is(modifier, "type", "ORDER_MODIFIER") && !sorted)
			return false;
	}
	return true;
}

/* Returns true if a lookup may run the call. Aggregates other than min, max and count may depend on the order of rows. */
static bool inspect_call(struct contents *c, const json_t *call)
{
	static const char *const aggregates[] = { "min", "max", "count", "count_star" };
	const char *name = ast_str(call, "function_name");
	const struct plan_function *f = plan_function_of(call);
	for (size_t i = 0; i < ARRAY_LEN(aggregates); i++)
		if (strcmp(name, aggregates[i]) == 0)
			return true;
	const struct plan_defined *d = f ? plan_defined(f) : NULL;
	c->can_fail |= strcmp(name, "~~") != 0 && !(d && d->definition->time == PLAN_TIME_DAY);
	return f && !(f->flags & (PLAN_FN_VOLATILE | PLAN_FN_AGGREGATE | PLAN_FN_TABLE));
}

static int inspect_node(void *contents, json_t *node, struct err *err);

/* NOLINTNEXTLINE(misc-no-recursion): CTES_MAX */
static bool inspect_table(struct contents *c, const char *name)
{
	const struct plan_pruner *p = c->lookup->pruner;
	const struct plan_scan *s = plan_query_find(p->q, name);
	if (s)
		return add_scan(c, s);
	if (json_object_get(c->named, name))
		return true;
	json_t *entry = json_object_get(p->derived->ctes, name);
	json_object_set_new(c->named, name, json_true());
	return entry && json_object_size(c->named) <= CTES_MAX &&
	       ast_walk(entry, inspect_node, c, NULL) == 0 &&
	       json_array_append(c->ctes, entry) == 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): as above */
static int inspect_node(void *contents, json_t *node, struct err *err)
{
	struct contents *c = contents;
	const struct str class = str_of(ast_class(node)), type = str_of(ast_type(node));
	(void)err;
	if (str_eqs(class, "CONSTANT") || str_eqs(class, "COLUMN_REF"))
		return AST_SKIP;
	if (str_eqs(class, "FUNCTION") || str_eqs(class, "CALL"))
		return inspect_call(c, node) ? 0 : -1;
	if (str_eqs(class, "CAST"))
		c->can_fail |= !plan_constant_text(node) && !data_get_bool(node, "try_cast", false);
	if (str_eqs(class, "SUBQUERY")) /* It fails if it returns several rows. */
		c->can_fail |= data_is(node, "subquery_type", "SCALAR");
	if (class.len)
		return str_eqs(class, "WINDOW") ? -1 : 0;
	if (str_eqs(type, "TABLE_FUNCTION") || str_eqs(type, "RECURSIVE_CTE_NODE") ||
	    data_is(node, "ref_type", "ASOF") || json_is_object(json_object_get(node, "sample")) ||
	    !has_repeatable_modifiers(node))
		return -1;
	DATA_EACH(entry, data_get(node, "cte_map.map"))
		json_object_set_new(c->named, ast_str(entry, "key"), json_true());
	c->filters |= json_is_object(json_object_get(node, "where_clause"));
	return str_eqs(type, "BASE_TABLE") && !inspect_table(c, ast_str(node, "table_name")) ? -1
	                                                                                     : 0;
}

/* Returns true if a lookup may read the tree. */
static bool inspect(struct contents *c, const json_t *tree)
{
	return ast_walk((json_t *)tree, inspect_node, c, NULL) == 0;
}

/* == links =================================================================================================== */
static const json_t *partner_named(const struct plan_lookup *l, const char *relation)
{
	for (size_t i = l->reading->partners.n; i-- > 0;)
		if (strcmp(plan_relation_name(l->reading->partners.v[i]), relation) == 0)
			return l->reading->partners.v[i];
	return NULL;
}

static bool has_partner(const struct plan_lookup *l, const char *relation)
{
	for (size_t i = 0; i < l->partners.n; i++)
		if (strcmp(plan_relation_name(l->partners.v[i]), relation) == 0)
			return true;
	return false;
}

static bool is_missing(const struct plan_lookup *l, const char *relation)
{
	return strcmp(relation, l->scan->name) != 0 && !has_partner(l, relation);
}

/* Inspects a condition, and the relations that it would add. */
static bool inspect_condition(struct contents *contents, const struct plan_condition *c)
{
	const struct plan_lookup *l = contents->lookup;
	size_t partners = l->partners.n;
	for (size_t i = 0; i < c->relations.n; i++) {
		if (!is_missing(l, c->relations.v[i]))
			continue;
		const json_t *ref = partner_named(l, c->relations.v[i]);
		if (!ref || ++partners > PARTNERS_MAX || !inspect(contents, ref))
			return false;
	}
	return !c->opaque && inspect(contents, c->e);
}

static void add_partners(struct plan_lookup *l, const struct plan_condition *c)
{
	for (size_t i = 0; i < c->relations.n; i++)
		if (is_missing(l, c->relations.v[i]))
			vec_push(&l->partners, partner_named(l, c->relations.v[i]));
}

/* Returns true if a condition that does not read the scan restricts another relation of the link. */
static bool has_filter(const struct plan_lookup *l, const struct plan_condition *link)
{
	for (size_t i = 0; i < l->reading->conditions.n; i++) {
		const struct plan_condition *c = l->reading->conditions.v[i];
		if (c->stopped || plan_condition_reads(c, l->scan->name))
			continue;
		for (size_t k = 0; k < c->relations.n; k++)
			if (plan_condition_reads(link, c->relations.v[k]))
				return true;
	}
	return false;
}

bool plan_is_link(const struct plan_condition *c, const struct plan_scan *s)
{
	return !c->stopped && !c->opaque && (c->nested || c->relations.n > 1) &&
	       plan_condition_reads(c, s->name);
}

bool plan_lookup_add(struct plan_lookup *l, const struct plan_condition *link)
{
	_cleanup_contents_ struct contents c = contents_new(l);
	if (!inspect_condition(&c, link))
		return false;
	/* The source of a change usually matches few files, and each file that it reads may conflict with another commit. */
	if (l->scan->table != l->pruner->q->target &&
	    ((l->needs_dates && !c.has_dates) ||
	     !(link->nested || c.filters || c.rows <= TINY_ROWS || has_filter(l, link))))
		return false;
	add_partners(l, link);
	vec_push(&l->links, link);
	return true;
}

/* == the query =============================================================================================== */
static size_t count_present(const struct plan_lookup *l, const struct plan_condition *c)
{
	size_t present = 0;
	for (size_t i = 0; i < c->relations.n; i++)
		present += has_partner(l, c->relations.v[i]);
	return present;
}

static bool restricts_partner(const struct plan_lookup *l, const struct plan_condition *c)
{
	return !c->stopped && !plan_condition_reads(c, l->scan->name) && count_present(l, c);
}

/* Adds the small tables that the partners are joined to, as in a snowflake schema. */
static void add_neighbors(struct plan_lookup *l)
{
	for (size_t before = 0; before < l->partners.n;) {
		before = l->partners.n;
		for (size_t i = 0; i < l->reading->conditions.n; i++) {
			const struct plan_condition *c = l->reading->conditions.v[i];
			if (!restricts_partner(l, c) || count_present(l, c) == c->relations.n ||
			    !data_is(c->e, "type", "COMPARE_EQUAL"))
				continue;
			_cleanup_contents_ struct contents scratch = contents_new(l);
			if (inspect_condition(&scratch, c))
				add_partners(l, c);
		}
	}
}

/* Any condition on the partners may be a policy's. Without it, hidden rows would choose the files, which EXPLAIN counts. */
static bool add_filters(struct contents *contents, json_t *where)
{
	const struct plan_lookup *l = contents->lookup;
	for (size_t i = 0; i < l->reading->conditions.n; i++) {
		const struct plan_condition *c = l->reading->conditions.v[i];
		if (!restricts_partner(l, c) || count_present(l, c) < c->relations.n)
			continue;
		if (!inspect_condition(contents, c))
			return false;
		json_array_append(where, c->e);
	}
	return true;
}

static bool is_affordable(const struct contents *c, const struct plan_question *question)
{
	bool hashes = false;
	DATA_EACH(e, question->conditions)
		hashes |= data_is(e, "type", "COMPARE_EQUAL");
	const struct plan_lookup *l = c->lookup;
	const int64_t pairs = c->rows * question->rows;
	/* The target of a change is also pruned to avoid conflicts. */
	const bool pays = c->rows <= TINY_ROWS || pairs <= CHEAP_PAIRS ||
	                  pairs <= l->scan_rows / ROWS_PER_PAIR ||
	                  l->scan->table == l->pruner->q->target;
	return hashes || !l->partners.n || (pays && pairs <= PAIRS_MAX);
}

static json_t *select_of(struct contents *c, const struct plan_question *question)
{
	const struct plan_lookup *l = c->lookup;
	_cleanup_json_ json_t *where = json_copy(question->conditions),
			      *from = json_incref(question->from);
	bool valid = !l->links.n || add_filters(c, where);
	for (size_t i = 0; valid && i < l->links.n; i++)
		valid = inspect(c, l->links.v[i]->e);
	for (size_t i = 0; valid && i < l->partners.n; i++) {
		json_t *ref = json_incref((json_t *)l->partners.v[i]);
		valid = inspect(c, ref);
		from = from ? ast_new_join(from, ref, NULL) : ref;
	}
	/* EXPLAIN shows whether a lookup has failed, so that must not depend on a hidden row. */
	if (!valid || (c->is_protected && c->can_fail) || !is_affordable(c, question))
		return NULL;
	json_t *select = plan_select_integers(json_incref(question->value), TAKE_PTR(from),
	                                      plan_all_of(TAKE_PTR(where)));
	(void)data_set(select, "cte_map.map", json_incref(c->ctes));
	return select;
}

/* A derived table inside a subquery may read columns of the query around it. */
static bool is_correlated(json_t *select)
{
	_cleanup_(plan_condition_freep) struct plan_condition *c =
		plan_condition_new(json_incref(select));
	return c->relations.n;
}

bool plan_lookup_ask(struct plan_lookup *l, const struct plan_question *question, plan_runs *ret)
{
	add_neighbors(l);
	_cleanup_contents_ struct contents c = contents_new(l);
	_cleanup_json_ json_t *select = select_of(&c, question);
	if (!select || (l->links.n && is_correlated(select)) ||
	    !plan_evaluate_integers(l->pruner, select, c.scans, question->most_runs, ret))
		return false;
	for (size_t i = 0; i < l->links.n; i++)
		vec_push(&l->pruner->linked, l->links.v[i]);
	return true;
}
