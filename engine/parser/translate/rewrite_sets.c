/* Aggregates of sets: intersect_count and array_unique_agg. */
#include <string.h>

#include "engine/parser/translate/macro.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/translate/allow.h"
#include "engine/common/sqlerr.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* The aggregate of item over the rows that call is over: of a group, or of a window. */
static json_t *aggregate(const json_t *call, const char *name, json_t *item)
{
	json_t *fresh = ast_new_call1(name, item);
	if (ast_is(call, "WINDOW")) {
		_cleanup_json_ json_t *plain = fresh;
		fresh = json_copy((json_t *)(uintptr_t)call);
		json_object_set_new(fresh, "function_name", json_string(name));
		json_object_set(fresh, "arguments", json_object_get(plain, "arguments"));
		if (!json_is_object(
			    json_object_get(fresh, "filter_expr"))) /* of NULLs alone: NULL */
			json_object_set_new(fresh, "filter_expr", ast_new_not_null(item));
	}
	return fresh;
}

/* (set, column, value…): the numbers that rows of each of the values have. */
static json_t *in_all(const json_t *call)
{
	json_t *common = NULL;
	for (size_t i = 2; i < ast_arg_count(call); i++) {
		json_t *own = sql_macro(
			"(bitmap, key, wanted) -> CASE WHEN key = wanted THEN bitmap END",
			json_pack("[o,o,o]", json_deep_copy(ast_argument(call, 0)),
		                  json_deep_copy(ast_argument(call, 1)), ast_arg(call, i)));
		own = aggregate(call, "roost_bitmap_union", own);
		common = common ? ast_new_call2("roost_bitmap_and", common, own) : own;
	}
	return common;
}

int sql_rewrite_sets(const struct plan_function *f, const json_t *call, json_t **ret_new,
                     struct err *err)
{
	enum { VALUES_MAX = 64 };
	if (ast_arg_count(call) > 2 + VALUES_MAX)
		return err_set(err, SQL_ERR(1064), "%s takes at most %d values", f->name,
		               VALUES_MAX);
	if (strcmp(f->name, "intersect_count") == 0) {
		*ret_new = ast_new_call1("roost_bitmap_count", in_all(call));
		return 0;
	}
	_cleanup_json_ json_t *all = ast_new_call1(
		"", ast_new_call1("flatten", aggregate(call, "list", ast_arg(call, 0))));
	*ret_new = ast_new_call1("list_sort", sql_macro_call(plan_function("array_distinct"), all));
	return 0;
}
