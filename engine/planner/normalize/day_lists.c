#include "engine/planner/normalize/day_lists.h"

#include "engine/common/types/value.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/query/prune/condition.h"
#include "lib/data/json.h"

#define DAY ((int64_t)86400 * 1000 * 1000)

enum { DAYS_MIN = 20, RANGES_MAX = 4 };

static bool is_cast_to(const json_t *e, const char *type)
{
	const json_t *to = json_object_get(e, "type_expr");
	return to && data_is(to, "type_name", type) && !data_get(to, "children.0");
}

/* DuckDB may read other spellings differently, so the literal must be written as it is printed. */
static bool midnight_of(const json_t *e, int64_t *ret_micros)
{
	char printed[TYPES_TIME_TEXT];
	if (is_cast_to(e, "DATE") || is_cast_to(e, "TIMESTAMP"))
		e = json_object_get(e, "child");
	const struct str text = data_str(data_get(e, "literal.text"));
	if (!plan_constant(e, "STRING") || str_starts(text, "0") ||
	    !types_time_of(text, ret_micros) || *ret_micros % DAY)
		return false;
	types_time_text(*ret_micros, text.len == strlen("2025-01-31"), printed);
	return str_eqs(text, printed);
}

bool normalize_lists_days(const json_t *node)
{
	const json_t *children = json_object_get(node, "children");
	return json_array_size(children) > DAYS_MIN && data_is(node, "type", "COMPARE_IN") &&
	       midnight_of(json_array_get(children, 1), &(int64_t){ 0 });
}

/* Returns the type of a scan's column, also below casts to times. It is "" for anything else. */
static const char *source_type(const struct plan_query *q, const json_t *e)
{
	const char *relation = NULL, *column = NULL;
	while (is_cast_to(e, "DATE") || is_cast_to(e, "TIMESTAMP"))
		e = json_object_get(e, "child");
	const struct plan_scan *s =
		ast_column(e, &relation, &column) ? plan_query_find(q, relation) : NULL;
	return s ? plan_column_type(s->table, column) : "";
}

/* Returns whether e is a DATE column or the day of a time column. No value then lies between two listed days. */
static bool is_day(const struct plan_query *q, json_t *e)
{
	_cleanup_json_ json_t *body = plan_is_light(e) ? ast_lower(e, NULL, 0) : NULL;
	const struct types_type source = types_parse(source_type(q, body));
	return source.kind == TYPES_DATE ||
	       (source.kind == TYPES_DATETIME && is_cast_to(body, "DATE"));
}

static int by_value(const void *a, const void *b)
{
	const int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

static json_t *literal_of(int64_t midnight)
{
	char text[TYPES_TIME_TEXT];
	types_time_text(midnight, true, text);
	return ast_new_string(text);
}

static json_t *range_of(const json_t *column, int64_t first, int64_t last)
{
	json_t *from = ast_new_compare("COMPARE_GREATERTHANOREQUALTO", json_deep_copy(column),
	                               literal_of(first));
	json_t *to = ast_new_compare("COMPARE_LESSTHANOREQUALTO", json_deep_copy(column),
	                             literal_of(last));
	return plan_all_of(json_pack("[o,o]", from, to));
}

/* Returns a condition of ranges that covers the sorted midnights, or NULL if they have too many gaps. */
static json_t *ranges_of(const json_t *column, const int64_t *midnights, size_t n)
{
	_cleanup_json_ json_t *ranges = json_array();
	for (size_t first = 0, i = 0; i < n; i++) {
		if (i + 1 < n && midnights[i + 1] - midnights[i] <= DAY)
			continue;
		if (json_array_size(ranges) == RANGES_MAX)
			return NULL;
		json_array_append_new(ranges, range_of(column, midnights[first], midnights[i]));
		first = i + 1;
	}
	return plan_any_of(TAKE_PTR(ranges));
}

static void rewrite_list(const struct plan_query *q, json_t *e)
{
	json_t *children = json_object_get(e, "children"), *column = json_array_get(children, 0);
	const bool is_cast = is_cast_to(column, "TIMESTAMP");
	column = is_cast ? json_object_get(column, "child") : column;
	if (!is_day(q, column))
		return;
	const size_t n = json_array_size(children) - 1;
	autofree int64_t *midnights = xcalloc(n, sizeof(*midnights));
	for (size_t i = 0; i < n; i++)
		if (!midnight_of(json_array_get(children, i + 1), &midnights[i]))
			return;
	qsort(midnights, n, sizeof(*midnights), by_value);
	json_t *ranges = ranges_of(column, midnights, n);
	if (ranges) {
		plan_become(e, ranges);
	} else if (is_cast) {
		json_t *days = json_pack("[O]", column);
		for (size_t i = 0; i < n; i++)
			json_array_append_new(days, literal_of(midnights[i]));
		json_object_set_new(e, "children", days);
	}
}

static int visit_condition(void *query, json_t *node, struct err *err)
{
	(void)err;
	if (ast_is(node, "CONJUNCTION"))
		return 0;
	if (normalize_lists_days(node))
		rewrite_list(query, node);
	return AST_SKIP;
}

/* Expressions outside WHERE and ON stay, since they may have to equal a grouping key. */
static int visit_block(void *query, json_t *node, struct err *err)
{
	if (*ast_class(node))
		return AST_SKIP;
	(void)ast_walk(json_object_get(node, "where_clause"), visit_condition, query, err);
	return ast_walk(json_object_get(node, "condition"), visit_condition, query, err);
}

void normalize_day_lists(struct plan_query *q)
{
	(void)ast_walk(q->node, visit_block, q, NULL);
	(void)ast_walk(q->unmerged, visit_block, q, NULL);
}
