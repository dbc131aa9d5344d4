/* Types that DuckDB holds in another type: TIME, sketches, and sums of integers. */
#include "engine/common/types/calendar.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

static json_t *key_of(const json_t *time)
{
	json_t *key = ast_alias(json_deep_copy(time), "");
	plan_time_key(key);
	return key;
}

int bind_typed_orders(struct typed *t, json_t *orders)
{
	DATA_EACH(order, orders) {
		json_t *e = json_object_get(order, "expression");
		struct types_type type;
		if (bind_typed_expr(t, e, &type) < 0)
			return t->err->code;
		if (type.kind == TYPES_TIME)
			plan_time_key(e);
	}
	return 0;
}

/* A set operation can be ordered only by its columns, so its modifiers move to a SELECT around it. */
static void wrap_set(struct typed *t, json_t *node, size_t width)
{
	autofree char *name = xasprintf("__u%zu", t->wrapped++);
	json_t *list = json_array(), *inside = json_copy(node);
	for (size_t i = 0; i < width; i++) {
		autofree char *column = xasprintf("c%zu", i);
		json_array_append_new(list, ast_alias(ast_new_column(name, column), column));
	}
	json_object_set_new(inside, "modifiers", json_array());
	_cleanup_json_ json_t *around = ast_new_select(list, ast_new_subquery(inside, name), NULL);
	json_object_set(around, "modifiers", json_object_get(node, "modifiers"));
	json_object_clear(node);
	json_object_update(node, around);
}

void bind_typed_sort_times(struct typed *t, json_t *node, const struct typed_row *row)
{
	_cleanup_json_ json_t *modifiers = json_incref(json_object_get(node, "modifiers"));
	DATA_EACH(modifier, modifiers) {
		DATA_EACH(order, json_object_get(modifier, "orders")) {
			int64_t position = 0;
			(void)ast_int(json_object_get(order, "expression"), &position);
			const size_t column = (size_t)position - 1;
			if (column >= row->n || row->v[column].kind != TYPES_TIME)
				continue;
			if (!json_object_get(node, "select_list"))
				wrap_set(t, node, row->n);
			json_object_set_new(order, "expression",
			                    key_of(json_array_get(
						    json_object_get(node, "select_list"), column)));
		}
	}
}

/* min, max, greatest and least. */
static void extreme_time(const struct typed_call *c, const char *name)
{
	if (*name == 'm') {
		json_array_append_new(
			json_object_get(c->e, "arguments"),
			json_pack("{s:s, s:o}", "name", "", "expression", key_of(c->args[0])));
		json_object_set_new(c->e, "function_name", json_sprintf("arg_%s_null", name));
		return;
	}
	for (size_t i = 0; i < c->n; i++) {
		if (c->types[i].kind == TYPES_NULL)
			plan_cast(c->args[i], "VARCHAR");
		plan_become(c->args[i],
		            ast_new_call2("row", key_of(c->args[i]), json_copy(c->args[i])));
	}
	plan_become(c->e, ast_new_call2("struct_extract_at", ast_alias(json_copy(c->e), ""),
	                                ast_new_int(2)));
}

/* count(DISTINCT x) counts the members of the sketches, as in StarRocks. */
static void count_members(const struct typed_call *c)
{
	const bool exact = c->types[0].kind == TYPES_BITMAP;
	json_t *all = bind_typed_renamed(c->e, exact ? "roost_bitmap_union" : "roost_hll_union");
	json_object_set_new(all, "distinct", json_false());
	plan_become(c->e, ast_new_coalesce(ast_new_call1(exact ? "roost_bitmap_count"
	                                                       : "roost_hll_cardinality",
	                                                 all),
	                                   ast_new_int(0)));
}

/* lag() and lead() of a TIME return a string unless their default is a time too. */
static void match_default(const struct typed_call *c)
{
	if (types_duration_of(str_of(plan_constant(c->args[2], "STRING")), &(int64_t){ 0 }))
		plan_convert(c->args[2], c->types[2], c->types[0]);
	else if (c->types[2].kind != TYPES_TIME && c->types[2].kind != TYPES_NULL)
		c->types[0] = types_of(TYPES_VARCHAR);
}

bool bind_typed_by_kind(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (c->n == 3 && c->types[0].kind == TYPES_TIME && bind_is_one_of(name, "lag lead"))
		match_default(c);
	if (c->n == 2 && c->types[1].kind == TYPES_TIME &&
	    bind_is_one_of(name, "arg_min_null arg_max_null"))
		plan_time_key(c->args[1]);
	if (c->n == 1 && strcmp(name, "count") == 0 && data_get_bool(c->e, "distinct", false) &&
	    (c->types[0].kind == TYPES_BITMAP || c->types[0].kind == TYPES_HLL)) {
		count_members(c);
		*ret = types_of(TYPES_BIGINT);
		return true;
	}
	struct types_type common;
	if (!bind_is_one_of(name, "min max greatest least") ||
	    !types_unify_all(TYPES_ONE_COLUMN, c->types, c->n, &common) ||
	    common.kind != TYPES_TIME)
		return false;
	extreme_time(c, name);
	*ret = common;
	return true;
}

/* A column of a derived table may be a sum too. The answer depends on nothing but the expression, which GROUP BY may repeat. */
static int stop_at_sum(void *query, json_t *node, struct err *err)
{
	const char *relation, *column;
	(void)err;
	return -(bind_is_one_of(ast_str(node, "function_name"), "sum list_sum") ||
	         (ast_column(node, &relation, &column) && !plan_query_find(query, relation)));
}

void bind_typed_shorten_sum(const struct typed *t, json_t *e, struct types_type type)
{
	if (type.kind == TYPES_BIGINT && ast_walk(e, stop_at_sum, t->q, NULL) < 0)
		plan_cast(e, "BIGINT");
}
