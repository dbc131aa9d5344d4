/* Types that DuckDB holds in another type: sketches, and sums of integers. */
#include "engine/common/types/decimal256.h"
#include "engine/common/types/names.h"
#include "engine/common/types/sketch.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

struct types_type bind_typed_stored(const struct plan_column *c)
{
	const enum types_kind own = types_kind_declared(c->own);
	const enum types_kind sketch = types_sketch_stored(c->type, c->own);
	if (sketch)
		return types_of(sketch);
	if (own == TYPES_TIME || own == TYPES_JSON)
		return types_of(own == TYPES_TIME ? TYPES_TIME_STRING : own);
	return types_parse(c->own && types_is_nested(c->own) ? c->own : c->type);
}

int bind_typed_orders(struct typed *t, json_t *orders)
{
	DATA_EACH(order, orders) {
		json_t *e = json_object_get(order, "expression");
		struct types_type type;
		if (bind_typed_expr(t, e, &type) < 0)
			return t->err->code;
	}
	return 0;
}

/* count(DISTINCT x) and ndv(x) count the members of the sketches, as in StarRocks. */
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

bool bind_typed_by_kind(const struct typed_call *c, const char *name, struct types_type *ret)
{
	const bool counts_distinct =
		strcmp(name, "approx_count_distinct") == 0 ||
		(strcmp(name, "count") == 0 && data_get_bool(c->e, "distinct", false));
	if (c->n == 1 && counts_distinct &&
	    (c->types[0].kind == TYPES_BITMAP || c->types[0].kind == TYPES_HLL)) {
		count_members(c);
		*ret = types_of(TYPES_BIGINT);
		return true;
	}
	return false;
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
	if (type.kind == TYPES_BIGINT && ((t->widens_integers && type.origin.floored) ||
	                                  ast_walk(e, stop_at_sum, t->q, NULL) < 0))
		plan_cast(e, "BIGINT");
}

struct types_type bind_typed_cast_type(struct typed *typed, const json_t *cast)
{
	const json_t *type = json_object_get(cast, "type_expr"),
		     *args = json_object_get(type, "children");
	int64_t precision = 10, scale = 0;
	struct types_type t = types_parse(ast_str(type, "type_name"));
	if (t.kind == TYPES_UNKNOWN)
		return bind_typed_written(typed, type);
	if (t.kind == TYPES_DECIMAL) {
		(void)ast_int(json_array_get(args, 0), &precision);
		(void)ast_int(json_array_get(args, 1), &scale);
		bool wide = precision > TYPES_DECIMAL_MAX && precision <= TYPES_DECIMAL256_MAX &&
		            scale >= 0 && scale <= precision;
		t = (wide ? types_decimal256 : types_decimal)((int)precision, (int)scale);
	}
	return t;
}
