#include "engine/planner/bind/strict.h"

#include <math.h>

#include "engine/common/formats/field.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/fitting.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/query/copies.h"
#include "engine/parser/ast/depth.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

#define CHECK "roost_check"

/* A check's arguments: the conversion, the condition under which it has failed, and its operand as text. */
enum { RESULT, FAILED, OPERAND };
enum { QUOTED_MAX = 64 };

bool bind_is_check(const json_t *node)
{
	return str_eqs(str_of(ast_str(node, "function_name")), CHECK);
}

static int stop_at_check(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -bind_is_check(node);
}

bool bind_has_check(json_t *tree)
{
	return ast_walk(tree, stop_at_check, NULL, NULL) < 0;
}

static int remove_check(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	while (bind_is_check(node))
		plan_become(node, ast_arg(node, RESULT));
	return 0;
}

json_t *bind_without_checks(const json_t *e)
{
	json_t *copy = ast_alias(json_deep_copy(e), "");
	(void)ast_walk(copy, remove_check, NULL, NULL);
	return copy;
}

json_t *bind_failed_value(const json_t *check)
{
	return ast_new_case(bind_without_checks(ast_argument(check, FAILED)),
	                    bind_without_checks(ast_argument(check, OPERAND)), ast_new_null());
}

json_t *bind_deferred_check(const json_t *check, json_t *result, json_t *failed_value)
{
	json_t *deferred = ast_new_function(
		CHECK, json_pack("[o,o,o]", result, ast_new_not_null(failed_value), failed_value));
	/* Like a nested value, a sum is not NULL where one of its parts has failed. */
	json_object_update_new(deferred, json_pack("{s:s, s:b}", "wanted", ast_str(check, "wanted"),
	                                           "nested", true));
	return deferred;
}

/* == which conversions can fail ============================================================================== */
bool bind_take_lenient(json_t *e)
{
	for (const json_t *inner = ast_is(e, "CAST") ? json_object_get(e, "child") : NULL;
	     str_starts(str_of(ast_str(inner, "function_name")), "trino_");
	     inner = ast_argument(inner, 0))
		if (data_is(inner, "function_name", "trino_for"))
			return json_object_del(e, BIND_LENIENT) == 0 ||
			       data_is(ast_argument(inner, 2), "literal.text", "try");
	return json_object_del(e, BIND_LENIENT) == 0 || data_is(e, "type", "OPERATOR_TRY");
}

static bool can_fail(struct types_type from, struct types_type to)
{
	if (from.kind == TYPES_NULL || types_sketch(from) || types_sketch(to))
		return false;
	if (to.nested && to.kind != TYPES_DECIMAL256)
		return from.nested ? !types_equal(from, to)
		                   : from.kind == TYPES_VARCHAR || from.kind == TYPES_JSON;
	if (types_is_exact(from) && types_is_exact(to)) {
		const bool may_round_up = to.kind == TYPES_DECIMAL && from.scale > to.scale;
		if (types_is_integer(from) && types_is_integer(to))
			return from.kind > to.kind || from.origin.floored;
		return types_integer_digits(from) + (may_round_up || types_is_integer(to)) >
		       types_integer_digits(to);
	}
	const enum types_way way = types_cast(from, to);
	return way != TYPES_AS_IT_IS && way != TYPES_WIDER && way != TYPES_NEVER &&
	       (types_is_numeric(to) || types_is_decimal(to) || types_is_time(to) ||
	        to.kind == TYPES_BOOLEAN || to.kind == TYPES_TIME);
}

/* Pruning and scans need a valid literal without a check around it. */
static bool is_valid_literal(const json_t *e, struct types_type to)
{
	const struct str text = str_of(ast_is(e, "CONSTANT") ? data_text(e, "literal.text") : "");
	double number = 0;
	if (types_is_time(to))
		return plan_constant(e, "STRING") && types_time_of(text, &(int64_t){ 0 });
	if (types_is_integer(to) && !types_integer_of(text, &(__int128){ 0 }))
		return false;
	if (!types_is_numeric(to) || !types_real_of(text, &number))
		return false;
	return to.kind == TYPES_DOUBLE || fabs(number) < pow(10, types_integer_digits(to) - 1);
}

/* A function's body may try conversions of its own. Only those of the call's arguments, or of a part of them, are the user's. */
static bool is_users(const struct typed *t, const json_t *operand)
{
	return !t->call || ast_is(operand, "ARGUMENT") || ast_is(operand, "CONSTANT") ||
	       data_is(operand, "function_name", "struct_extract") ||
	       bind_is_one_of(ast_call_name(t->call->e), "get_json_int get_json_double");
}

bool bind_may_fail(const json_t *operand, struct types_type from, struct types_type to)
{
	return can_fail(from, to) && !is_valid_literal(operand, to);
}

json_t *bind_check_operand(const struct typed *t, const json_t *operand, struct types_type from,
                           struct types_type to)
{
	if (!t->strict || !bind_may_fail(operand, from, to) || !is_users(t, operand))
		return NULL;
	return bind_without_checks(operand);
}

static int stop_at_argument(void *ret, json_t *node, struct err *err)
{
	(void)err;
	if (!ast_is(node, "ARGUMENT") && !ast_is(node, "CAST"))
		return 0;
	*(json_t **)ret = node;
	return -1;
}

json_t *bind_check_parsed(const struct typed_call *c, const char *name, struct types_type *ret_to)
{
	const struct typed *t = c->t;
	if (!t->strict || !c->n || c->types[0].kind != TYPES_VARCHAR ||
	    data_get_bool(c->e, "try_cast", false))
		return NULL;
	if (bind_is_one_of(name, "roost_str_to_date roost_parse_time roost_to_tera_timestamp"))
		*ret_to = types_of(TYPES_DATETIME);
	else if (strcmp(name, "roost_clock") == 0 && !t->call)
		*ret_to = types_of(TYPES_TIME);
	else if (strcmp(name, "roost_json") == 0 &&
	         (!t->call || strcmp(ast_call_name(t->call->e), "parse_json") == 0))
		*ret_to = types_of(TYPES_JSON);
	else
		return NULL;
	json_t *text = c->args[0];
	if (strcmp(name, "roost_parse_time") == 0) /* to_date() edits the user's text first. */
		(void)ast_walk(text, stop_at_argument, (void *)&text, NULL);
	return bind_without_checks(text);
}

/* == adding checks =========================================================================================== */
/* Returns the operand, which is stolen, as text. JSON's null counts as NULL. */
static json_t *text_of(json_t *operand, struct types_type from)
{
	if (from.kind == TYPES_JSON)
		return ast_new_call2("nullif", ast_new_cast(operand, "VARCHAR"),
		                     ast_new_string("null"));
	if (from.kind == TYPES_DECIMAL256)
		plan_convert(operand, from, types_of(TYPES_VARCHAR));
	return ast_new_cast(operand, "VARCHAR");
}

void bind_check(struct typed *t, json_t *e, json_t *operand, struct types_type from,
                struct types_type to)
{
	_cleanup_json_ json_t *given = operand;
	if (!given)
		return;
	_cleanup_json_ json_t *result = bind_without_checks(plan_tolerate_short_years(e));
	const bool nested = to.nested && to.kind != TYPES_DECIMAL256;
	autofree char *unused = NULL, *type = bind_typed_shown(to);
	json_t *failed =
		nested ? plan_assign_lost(given, result, from, "", to.nested, NULL, &unused)
		       : ast_new_compare("COMPARE_NOT_DISTINCT_FROM", TAKE_PTR(result),
	                                 ast_new_null());
	if (!failed)
		return;
	json_t *check = ast_new_function(CHECK, json_pack("[o,o,o]", ast_alias(json_copy(e), ""),
	                                                  failed, text_of(TAKE_PTR(given), from)));
	json_object_update_new(check, json_pack("{s:s, s:b}", "wanted", type, "nested", nested));
	plan_become(e, check);
	t->has_checks = true;
}

void bind_check_column(struct typed *t, json_t *e, const struct types_type *type)
{
	const char *relation, *column;
	const struct plan_scan *scan = t->strict && type && ast_column(e, &relation, &column)
	                                       ? plan_query_find(t->q, relation)
	                                       : NULL;
	if (!scan)
		return;
	const char *copy = plan_copy_name(scan->table, column);
	if (copy == column ||
	    !json_object_get(field_by_name(field_kids(scan->table->lake), copy), "unparsed"))
		return;
	autofree char *wanted = bind_typed_shown(*type);
	json_t *check =
		ast_new_function(CHECK, json_pack("[o,o,o]", ast_alias(json_copy(e), ""),
	                                          ast_new_not_null(ast_new_column(relation, copy)),
	                                          ast_new_column(relation, copy)));
	/* Like a nested value, an integer that has lost its fraction is not NULL. */
	json_object_update_new(check, json_pack("{s:s, s:b}", "wanted", wanted, "nested",
	                                        type->nested || types_is_integer(*type)));
	plan_become(e, check);
	t->has_checks = true;
}

static int stop_at_subquery(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -ast_is(node, "SUBQUERY");
}

bool bind_has_subquery(json_t *tree)
{
	return ast_walk(tree, stop_at_subquery, NULL, NULL) < 0;
}

void bind_group_checked_columns(json_t *select)
{
	const json_t *keys = json_object_get(select, "group_expressions");
	for (size_t i = 0, n = json_array_size(keys); i < n; i++) {
		const json_t *key = json_array_get(keys, i);
		if (!bind_is_check(key) || !ast_is(ast_argument(key, RESULT), "COLUMN_REF") ||
		    !ast_is(ast_argument(key, OPERAND), "COLUMN_REF") || !bind_has_subquery(select))
			continue;
		bind_add_key_beside(select, i, json_deep_copy(ast_argument(key, RESULT)));
		bind_add_key_beside(select, i, json_deep_copy(ast_argument(key, OPERAND)));
	}
}

void bind_convert(struct typed *t, json_t *e, struct types_type from, struct types_type to)
{
	json_t *operand = bind_check_operand(t, e, from, to);
	plan_convert(e, from, to);
	bind_check(t, e, operand, from, to);
}

void bind_convert_exactly(struct typed *t, json_t *e, struct types_type from, struct types_type to)
{
	json_t *operand = bind_check_operand(t, e, from, to);
	plan_convert_exactly(e, from, to);
	bind_check(t, e, operand, from, to);
}

void bind_convert_to_common(struct typed *t, json_t *e, enum types_use use, struct types_type from,
                            struct types_type to)
{
	/* A number that does not fit a common type is an error in any mode. */
	json_t *operand = types_is_text(from) ? bind_check_operand(t, e, from, to) : NULL;
	bind_typed_merge(e, use, from, to);
	bind_check(t, e, operand, from, to);
}

/* == naming columns ========================================================================================== */
struct naming {
	struct plan_query *q;
	json_t *queries; /* It maps each derived table or CTE to its query. */
	json_t *ctes;    /* It maps each alias to the name of its CTE. */
	json_t *visited; /* The derived columns that the current search has seen. */
	/* This object maps the text of a check to its target column. Equal checks must stay equal, because GROUP BY compares expressions. */
	json_t *targets;
	const char *found;
	bool shows_values;
	bool reads_fields; /* The query is an expression over the fields of a load. */
};

static int note_relation(void *naming, json_t *node, struct err *err)
{
	const struct naming *n = naming;
	(void)err;
	if (data_is(node, "type", "BASE_TABLE"))
		(void)json_object_set(n->ctes, ast_str(node, "alias"),
		                      json_object_get(node, "table_name"));
	else if (data_is(node, "type", "SUBQUERY") && !*ast_class(node))
		(void)json_object_set(n->queries, ast_str(node, "alias"),
		                      data_get(node, "subquery.node"));
	else if (data_get(node, "value.query_node"))
		(void)json_object_set(n->queries, ast_str(node, "key"),
		                      data_get(node, "value.query_node"));
	return 0;
}

/* Walks the expressions that compute a column of a query.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static int walk_output(struct naming *n, const json_t *query, size_t at, ast_visit visit)
{
	DATA_EACH(part, json_object_get(query, "children"))
		if (walk_output(n, part, at, visit) < 0)
			return -1;
	return ast_walk(json_array_get(json_object_get(query, "select_list"), at), visit, n, NULL);
}

/* If the node is a column of a derived table, a CTE or a VALUES list, walks the expressions that compute it. */
static int walk_source(struct naming *n, const json_t *node, ast_visit visit)
{
	const char *relation, *column;
	uint64_t at = 0;
	if (!ast_column(node, &relation, &column) ||
	    str_to_u64(str_of(column + strcspn(column, "0123456789")), &at) < 0)
		return 0;
	autofree char *key = xasprintf("%s.%s", relation, column);
	if (json_object_get(n->visited, key) || json_object_size(n->visited) > BIND_TABLES_MAX)
		return 0;
	json_object_set_new(n->visited, key, json_true());
	const char *cte = json_string_value(json_object_get(n->ctes, relation));
	const json_t *query = json_object_get(n->queries, cte ? cte : relation);
	DATA_EACH(row, query ? NULL : data_get(n->q->node, "from_table.values"))
		if (data_is(n->q->node, "from_table.alias", relation) &&
		    ast_walk(json_array_get(row, at), visit, n, NULL) < 0)
			return -1;
	return walk_output(n, query, at, visit);
}

static char *key_of(const json_t *check)
{
	return json_dumps(json_object_get(check, "arguments"), JSON_COMPACT | JSON_SORT_KEYS);
}

static int note_target(void *naming, json_t *node, struct err *err)
{
	struct naming *n = naming;
	(void)err;
	autofree char *key = bind_is_check(node) ? key_of(node) : NULL;
	if (key && !json_object_get(n->targets, key))
		json_object_set_new(n->targets, key, json_string(n->found));
	return walk_source(n, node, note_target);
}

static int stop_at_stored_column(void *naming, json_t *node, struct err *err)
{
	struct naming *n = naming;
	const char *relation, *column;
	(void)err;
	if (!ast_column(node, &relation, &column) || !plan_query_find(n->q, relation))
		return walk_source(n, node, stop_at_stored_column);
	n->found = plan_original_name(plan_query_find(n->q, relation)->table, column);
	return -1;
}

static int add_message(void *naming, json_t *node, struct err *err)
{
	struct naming *n = naming;
	(void)err;
	if (!bind_is_check(node))
		return 0;
	autofree char *key = key_of(node);
	const char *target = json_string_value(json_object_get(n->targets, key));
	n->found = NULL;
	json_object_clear(n->visited);
	(void)ast_walk(ast_argument(node, OPERAND), stop_at_stored_column, n, NULL);
	const char *source = target && str_eqs(str_of(n->found), target) ? NULL : n->found;
	json_object_set_new(node, "message",
	                    json_sprintf("Incorrect %s value%s%s%s%s", ast_str(node, "wanted"),
	                                 source ? " from column " : "", source ? source : "",
	                                 target ? " for column " : "", target ? target : ""));
	return 0;
}

/* == raising ================================================================================================= */
static json_t *message_of(const struct naming *n, const json_t *check)
{
	json_t *arguments = json_pack("[o,o,o]", ast_new_string(ast_str(check, "message")),
	                              ast_arg(check, OPERAND), ast_new_int(QUOTED_MAX));
	/* The message is NULL if the operand is. */
	return sql_macro(n->shows_values
	                         ? "(text, x, most) -> text || ': ''' || left(x, most) || ''''"
	                         : "(text, x) -> CASE WHEN x IS NOT NULL THEN text END",
	                 arguments);
}

/* A load decides itself whether to reject the row (executor/load/load_check.c), and treats a blank field as NULL. */
static json_t *report_to_load(const struct naming *n, const json_t *check, json_t *message)
{
	autofree char *key = key_of(check);
	json_t *unless_blank = sql_macro("(text, x) -> CASE WHEN trim(x) <> '' THEN text END",
	                                 json_pack("[o,o]", message, ast_arg(check, OPERAND)));
	return ast_new_function(
		"roost_load_invalid",
		json_pack("[o,o,o,o]", unless_blank, ast_new_column("__roost", "__roost_load"),
	                  ast_new_column("__roost", "__roost_row"),
	                  ast_new_string(data_str(json_object_get(n->targets, key)).p)));
}

static int expand(void *naming, json_t *node, struct err *err)
{
	(void)err;
	if (!bind_is_check(node))
		return 0;
	const struct naming *n = naming;
	json_t *message = ast_new_case(ast_arg(node, FAILED), message_of(n, node), ast_new_null()),
	       *raised = n->reads_fields
	                         ? report_to_load(n, node, message)
	                         : ast_new_call2("roost_invalid", message, ast_new_string("")),
	       *result = ast_arg(node, RESULT);
	if (data_get_bool(node, "nested", false)) {
		plan_become(node, ast_new_case(raised, ast_new_null(), result));
		return 0;
	}
	/* A scalar is tested only where it is NULL, so valid values cost next to nothing. The branch repeats that NULL result, because DuckDB
	 * drops an operand of coalesce() that it knows to be NULL. */
	plan_become(node, ast_new_coalesce(result, ast_new_case(raised, bind_without_checks(result),
	                                                        ast_new_null())));
	return 0;
}

static void finish_checks(struct plan_query *q, const struct bind_catalog *catalog,
                          const json_t *targets, bool shows_values)
{
	if (catalog->is_row || catalog->overflow & BIND_GUARDS_CHECKS) {
		/* The bodies of calls have checks too, which must see their columns. */
		plan_become(q->node, ast_expanded(q->node));
		bind_guard_checks(q);
	}
	_cleanup_json_ json_t *queries = json_object(), *ctes = json_object(),
			      *visited = json_object(), *named = json_object();
	struct naming n = { q, queries, ctes, visited, named, .shows_values = shows_values };
	n.reads_fields = catalog->is_row && catalog->shows_values && (targets || catalog->strict);
	(void)ast_walk(q->node, note_relation, &n, NULL);
	DATA_EACH(name, targets) {
		n.found = json_string_value(name);
		json_object_clear(visited);
		if (n.found)
			(void)walk_output(&n, q->node, name_at, note_target);
	}
	(void)ast_walk(q->node, add_message, &n, NULL);
	(void)ast_walk(q->node, expand, &n, NULL);
}

/* A view may convert columns that its reader cannot select. */
static bool may_read_all(const struct bind *b)
{
	const struct bind_catalog *c = b->catalog;
	for (size_t i = 0; b->views && c->may && i < b->query->n_scans; i++) {
		const struct plan_table *t = b->query->scans[i].table;
		if (c->may(c->may_arg, t->db, t->name, &(struct err)ERR_INIT) < 0)
			return false;
	}
	return true;
}

int bind_checked_types(const struct bind *b, const json_t *targets)
{
	const struct bind_catalog *c = b->catalog;
	const int rc = bind_types(b->query, c, b->err);
	if (c->has_checks)
		*c->has_checks = rc == BIND_HAS_CHECKS;
	if (rc != BIND_HAS_CHECKS)
		return rc;
	finish_checks(b->query, c, targets, c->shows_values && may_read_all(b));
	return ast_check_depth(b->query->node, b->err);
}
