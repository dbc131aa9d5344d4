/* The one place where row access policies and masking policies are enforced: at each scan, once all names are resolved.
 *
 * A filter joins the WHERE clause of the scan's query block, so the tree equals that of the filter written out. A derived table
 * takes the scan's place only where that is impossible: for masks, below an outer join, and as a barrier. */
#include "engine/planner/bind/policy.h"

#include <string.h>
#include <strings.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/strict.h"
#include "engine/planner/bind/scan_columns.h"
#include "lib/base/invariant.h"
#include "lib/data/json.h"
#include "lib/data/member.h"

struct protected_scan {
	struct bind *b;
	const struct plan_table *table;
	char name[24], derived[24];
	json_t *filters;   /* bound */
	json_t *masks;     /* {column: bound expression}, of those that are read */
	json_t *used;      /* {column: its position in the derived table} */
	json_t *places;    /* [[SELECT, table reference, whether WHERE can filter it]…] */
	size_t references; /* a select item is copied with its subqueries */
};

static void protected_scan_clear(struct protected_scan *p)
{
	json_decref(p->filters);
	json_decref(p->masks);
	json_decref(p->used);
	json_decref(p->places);
}

/* The column that the node reads from the scan, or NULL. */
static const char *column_of(const struct protected_scan *p, const json_t *node)
{
	const char *relation, *column;
	return ast_column(node, &relation, &column) && strcmp(relation, p->name) == 0 ? column
	                                                                              : NULL;
}

static void find_places(struct protected_scan *p, json_t *select, json_t *ref, bool preserved)
{
	if (data_is(ref, "table_name", p->name))
		json_array_append_new(p->places, json_pack("[O,O,b]", select, ref, preserved));
	if (!data_is(ref, "type", "JOIN"))
		return;
	const bool inner = data_is(ref, "join_type", "INNER"),
		   left = data_is(ref, "join_type", "LEFT") || data_is(ref, "join_type", "SEMI") ||
	                  data_is(ref, "join_type", "ANTI"),
		   right = data_is(ref, "join_type", "RIGHT");
	preserved &= data_is(ref, "ref_type", "REGULAR") || data_is(ref, "ref_type", "CROSS");
	find_places(p, select, json_object_get(ref, "left"), preserved && (inner || left));
	find_places(p, select, json_object_get(ref, "right"), preserved && (inner || right));
}

static int find_uses(void *arg, json_t *node, struct err *err)
{
	struct protected_scan *p = arg;
	const char *column = column_of(p, node);
	(void)err;
	if (column && !json_object_get(p->used, column))
		json_object_set_new(p->used, column,
		                    json_sprintf("c%zu", json_object_size(p->used)));
	p->references += strcmp(ast_str(node, "table_name"), p->name) == 0;
	if (strcmp(ast_type(node), "SELECT_NODE") == 0)
		find_places(p, node, json_object_get(node, "from_table"), true);
	return 0;
}

/* == bodies ================================================================================================== */
static const struct plan_column *find_column(const struct plan_table *t, const char *name)
{
	for (size_t i = 0; i < t->n_columns; i++)
		if (strcasecmp(t->columns[i].name, name) == 0)
			return &t->columns[i];
	return NULL;
}

int bind_policy_failed(const json_t *policy, struct err *err)
{
	autofree char *why = xstrdup(err->msg);
	return err_set(err, SQL_ERR(1142), "Access denied: could not evaluate %s '%s.%s': %.300s",
	               data_text(policy, "kind"), data_text(policy, "db"),
	               data_text(policy, "name"), why);
}

/* The body sees only its parameters, and reads tables as a view does. */
static int bind_body(const struct protected_scan *p, json_t *policy)
{
	struct bind *b = p->b;
	const char *zone = data_get_str(policy, BIND_POLICY_ZONE);
	_cleanup_(bind_scope_free) struct bind_scope scope = { 0 };
	vec_push(&scope.relations, (struct bind_relation){ xstrdup(""), NULL });
	DATA_EACH(parameter, data_get(policy, "is.parameters")) {
		const json_t *name =
			json_array_get(json_object_get(policy, "columns"), parameter_at);
		const struct plan_column *c = name ? find_column(p->table, data_str(name).p) : NULL;
		if (!c)
			return err_set(b->err, SQL_ERR(1054), "the table has no column '%.*s'",
			               STR_ARG(data_str(name)));
		vec_push(&scope.columns,
		         (struct bind_column){
				 .name = xstrdup(data_text(parameter, "name")),
				 .expr = bind_column_in_zone(p->table, p->name, c->name, zone) });
	}
	const struct bind around = *b;
	struct bind_catalog catalog = *b->catalog;
	catalog.for_policy(&catalog);
	b->catalog = &catalog;
	b->db = data_text(policy, "db");
	b->owner = b->in_policy = true;
	b->policy_zone = zone;
	b->deep++;
	struct bind_context cx = { .b = b, .scope = &scope, .clause = "policy" };
	const int rc = bind_key(&cx, policy, "body");
	b->catalog = around.catalog;
	b->db = around.db;
	b->owner = around.owner;
	b->in_policy = false;
	b->policy_zone = NULL;
	b->deep--;
	return rc;
}

int bind_policy_names(const struct bind_catalog *catalog, const char *db, const json_t *parameters,
                      json_t *holder, struct err *err)
{
	_cleanup_(plan_query_freep) struct plan_query *q = plan_query_new();
	_cleanup_(bind_scope_free) struct bind_scope scope = { 0 };
	struct bind b = {
		.catalog = catalog, .db = db, .text = "", .query = q, .deep = 1, .err = err
	};
	vec_push(&scope.relations, (struct bind_relation){ xstrdup(""), NULL });
	DATA_EACH(names, parameters)
		DATA_EACH(name, names)
			vec_push(&scope.columns,
			         (struct bind_column){
					 .name = xstrdup(data_str(name).p),
					 .expr = ast_new_column("__parameters",
			                                        data_text(names, "0")) });
	struct bind_context cx = { .b = &b, .scope = &scope, .clause = "policy" };
	const int rc = bind_key(&cx, holder, "body");
	vec_free(&b.protected_tables);
	return rc;
}

/* A policy reads hidden values, which must not fail a write. */
static json_t *lenient(const struct protected_scan *p, json_t *e)
{
	if (p->b->catalog->strict)
		json_object_set_new(e, BIND_LENIENT, json_true());
	return e;
}

static int add_policy(struct protected_scan *p, json_t *policy)
{
	const char *masked = data_get_str(policy, "column");
	const struct plan_column *c = masked ? find_column(p->table, masked) : NULL;
	if (c && !json_object_get(p->used, c->name))
		return 0;
	if (c && json_object_get(policy, BIND_UNREADABLE))
		return err_set(p->b->err, SQL_ERR(1142),
		               "Access denied: a statement that writes table '%s' cannot read its "
		               "column '%s', which masking policy '%s' hides from you",
		               p->table->name, c->name, data_text(policy, "name"));
	if (bind_body(p, policy) < 0)
		return bind_policy_failed(policy, p->b->err);
	INVARIANT(c || !masked, p->b->err);
	json_t *body = json_object_get(policy, "body");
	if (!c) {
		ast_conjuncts(body, p->filters);
		DATA_EACH(filter, p->filters)
			(void)lenient(p, filter);
		return 0;
	}
	const char *type = !c->own ? c->type : strcmp(c->own, "json") == 0 ? "JSON" : NULL;
	body = bind_mask_from_zone(p->table, p->name, c->name,
	                           data_get_str(policy, BIND_POLICY_ZONE), json_incref(body));
	return json_object_set_new(p->masks, c->name,
	                           lenient(p, type ? ast_new_cast(body, type) : body));
}

/* == the user's conditions, which must still prune =========================================================== */
static bool is_literal_of(const json_t *e, struct types_type type)
{
	if (type.kind == TYPES_DATE && data_is(e, "type_expr.type_name", "DATE"))
		e = json_object_get(e, "child");
	int64_t unused;
	return types_kind_is_machine_integer(type.kind)
	               ? ast_int(e, &unused)
	               : (type.kind == TYPES_VARCHAR || types_is_time(type)) &&
	                         plan_constant(e, "STRING");
}

/* Whether it compares a column with literals of its type, which no value can make fail. */
static bool is_leakproof(const struct protected_scan *p, const json_t *e)
{
	static const char *const keys[] = { "left", "right", "input", "lower", "upper" };
	_cleanup_json_ json_t *operands = json_array();
	(void)json_array_extend(operands, json_object_get(e, "children"));
	for (size_t i = 0; i < ARRAY_LEN(keys); i++)
		(void)json_array_append(operands, json_object_get(e, keys[i]));
	const char *column = column_of(p, json_array_get(operands, 0));
	const struct plan_column *c = column ? find_column(p->table, column) : NULL;
	bool safe = c && !c->own && str_starts(str_of(ast_type(e)), "COMPARE_");
	DATA_EACH(operand, operands)
		safe = safe && (!operand_at || is_literal_of(operand, types_parse(c->type)));
	return safe;
}

static int stop_at_masked(void *arg, json_t *node, struct err *err)
{
	const struct protected_scan *p = arg;
	const char *column = column_of(p, node);
	(void)err;
	return column && json_object_get(p->masks, column) ? -1 : 0;
}

static json_t *inner_condition(struct protected_scan *p, json_t *select, bool barrier)
{
	_cleanup_json_ json_t *all = json_copy(p->filters);
	_cleanup_json_ json_t *scans = plan_scan_conjuncts(&(struct plan_query){ .node = select });
	DATA_EACH(pair, scans) {
		DATA_EACH(e, data_is(pair, "0", p->name) ? json_array_get(pair, 1) : NULL)
			if (plan_is_scan_filter(p->name, e) && !plan_tree_is_volatile(e) &&
			    ast_walk(e, stop_at_masked, p, NULL) == 0 &&
			    (!barrier || is_leakproof(p, e)))
				json_array_append(all, e);
	}
	return ast_and(all);
}

/* == the scan ================================================================================================ */
static int read_derived(void *arg, json_t *node, struct err *err)
{
	const struct protected_scan *p = arg;
	const char *column = column_of(p, node);
	(void)err;
	if (column)
		json_object_set_new(
			node, "column_names",
			json_pack("[s,O]", p->derived, json_object_get(p->used, column)));
	return 0;
}

static void derive(struct protected_scan *p, json_t *select, json_t *ref, bool barrier)
{
	json_t *items = json_array(), *position;
	const char *column;
	json_object_foreach(p->used, column, position)
	{
		const json_t *mask = json_object_get(p->masks, column);
		json_t *item = mask ? json_deep_copy(mask) : ast_new_column(p->name, column);
		json_array_append_new(items, ast_alias(item, json_string_value(position)));
	}
	if (!json_array_size(items))
		json_array_append_new(items, ast_alias(ast_new_int(1), "c0"));
	json_t *inner = ast_new_select(items, json_copy(ref), inner_condition(p, select, barrier));
	if (barrier) /* no optimizer moves an expression below a LIMIT */
		json_array_append_new(json_object_get(inner, "modifiers"),
		                      ast_new_limit(ast_new_int(BIND_BARRIER_ROWS), NULL));
	(void)ast_walk(select, read_derived, p, NULL);
	json_object_clear(ref);
	json_object_update_new(ref, ast_new_subquery(inner, p->derived));
}

static void filter(const struct protected_scan *p, json_t *select)
{
	_cleanup_json_ json_t *all = json_copy(p->filters);
	ast_conjuncts(json_object_get(select, "where_clause"), all);
	json_object_set_new(select, "where_clause", ast_and(all));
}

static int protect(struct bind *b, size_t scan, const json_t *policies)
{
	_cleanup_(protected_scan_clear) struct protected_scan p = {
		.b = b,
		.table = b->query->scans[scan].table,
		.filters = json_array(),
		.masks = json_object(),
		.used = json_object(),
		.places = json_array()
	};
	(void)snprintf(p.name, sizeof(p.name), "%s", b->query->scans[scan].name);
	(void)ast_walk(b->query->node, find_uses, &p, NULL);
	INVARIANT(p.references == json_array_size(p.places), b->err);
	DATA_EACH(policy, policies)
		if (add_policy(&p, policy) < 0)
			return b->err->code;
	const bool filters = json_array_size(p.filters), barrier = filters && b->catalog->barriers;
	DATA_EACH(place, filters || json_object_size(p.masks) ? p.places : NULL) {
		json_t *select = json_array_get(place, 0), *ref = json_array_get(place, 1);
		if (!barrier && !json_object_size(p.masks) && data_get_bool(place, "2", false)) {
			filter(&p, select);
			continue;
		}
		if (!*p.derived)
			(void)snprintf(p.derived, sizeof(p.derived), "__q%zu", b->relations++);
		if (data_is(ref, "table_name", p.name)) /* else two places share the node */
			derive(&p, select, ref, barrier);
	}
	return 0;
}

void bind_lower_keys(struct plan_table *t)
{
	if (!json_object_get(t->lake, "lower_keys"))
		return;
	json_object_set_new(t->lake, "lower_keys", json_true());
	t->schema = (int64_t)(str_hash(STR_LIT("lower_keys"), (uint64_t)t->schema) >> 1);
}

/* Athena reads the keys of OpenX's JSON in lower case. A policy was written for the stored keys, and must still find them. */
static void lower_keys(struct plan_table *t, bool has_policies)
{
	if (!has_policies)
		bind_lower_keys(t);
	else if (json_object_get(t->lake, "lower_keys"))
		json_array_append_new(
			data_member(t->lake, "warnings", JSON_ARRAY),
			json_sprintf("Table %s: JSON keys keep their case, unlike in Athena, "
		                     "because the table has policies",
		                     data_text(t->lake, "table")));
}

int bind_copy_table(struct bind *b, const char *db, const char *name, bool target,
                    struct plan_table **ret)
{
	enum {
		ATTEMPTS = 3
	}; /* another table may take the name before the policies are looked up */
	const struct bind_catalog *c = b->catalog;
	if (c->depends)
		c->depends(c->view_arg, db, name);
	for (int attempt = 1;; attempt++) {
		_cleanup_(plan_table_freep) struct plan_table *t = NULL;
		int rc = target && c->target    ? c->target(c->arg, db, name, &t, b->err)
		         : meta_is_external(db) ? c->external(c->files_arg, db, name, &t, b->err)
		                                : c->table(c->arg, db, name, &t, b->err);
		if (rc < 0)
			return rc;
		rc = c->protect ? c->protect(c->view_arg, t, b->err) : 0;
		if (rc == SQL_ERR(1146) && attempt < ATTEMPTS)
			continue;
		if (rc < 0)
			return rc;
		if (bind_in_athena(b))
			lower_keys(t, rc == BIND_HAS_POLICIES);
		if (rc == BIND_HAS_POLICIES)
			vec_push(&b->protected_tables, t);
		*ret = TAKE_PTR(t);
		return 0;
	}
}

static bool has_policies(const struct bind *b, const struct plan_table *t)
{
	for (size_t i = 0; i < b->protected_tables.n; i++)
		if (b->protected_tables.v[i] == t)
			return true;
	return false;
}

int bind_policies(struct bind *b)
{
	const struct bind_catalog *c = b->catalog;
	const struct plan_query *q = b->query;
	/* The subqueries of a body add scans, which have their own policies. */
	for (size_t i = 0, depth = 0, end = q->n_scans; i < q->n_scans; i++) {
		const struct plan_table *t = q->scans[i].table;
		_cleanup_json_ json_t *policies = NULL;
		if (i == end) {
			end = q->n_scans;
			depth++;
		}
		if (!has_policies(b, t))
			continue;
		if (depth > BIND_POLICIES_DEEP)
			return err_set(b->err, SQL_ERR(1142), BIND_POLICY_CYCLE, t->name);
		if (c->policies(c->view_arg, t, t == q->target, &policies, b->err) < 0 ||
		    (json_array_size(policies) && protect(b, i, policies) < 0))
			return b->err->code;
	}
	return 0;
}
