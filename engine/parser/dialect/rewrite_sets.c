/* BITMAP and HLL: sets of whole numbers, which are arrays here. Of an HLL they are what its registers have seen. */
#include <string.h>

#include "engine/parser/dialect/form.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/functions.h"
#include "engine/parser/dialect/allow.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* The one number of to_bitmap(x) and its like, whose form is list_distinct(list_pack(x)); NULL: it is something else. */
static json_t *only_item(const json_t *set)
{
	const json_t *e = set;
	static const char *const levels[] = { "list_distinct", "list_pack" };
	for (size_t i = 0; i < ARRAY_LEN(levels); i++) {
		const json_t *args = json_object_get(e, "arguments");
		if (strcmp(ast_str(e, "function_name"), levels[i]) != 0 ||
		    json_array_size(args) != 1)
			return NULL;
		e = json_object_get(json_array_get(args, 0), "expression");
	}
	return json_incref((json_t *)(uintptr_t)e);
}

/* The aggregate of item over the rows that call is over: of a group, or of a window. */
static json_t *aggregate(const json_t *call, const char *name, json_t *item, bool distinct)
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
	json_object_set_new(fresh, "distinct", json_boolean(distinct));
	return fresh;
}

/* All numbers of many sets, each once. */
static json_t *all_of(const json_t *call, const json_t *set)
{
	json_t *one = only_item(set);
	json_t *item = one ? one : json_incref((json_t *)(uintptr_t)set);
	json_t *all = aggregate(call, "list", item, one != NULL);
	if (!one)
		all = ast_new_call1("flatten", all);
	return ast_new_call1("list_distinct", all); /* without NULL */
}

/* (set, column, value…): the numbers that rows of each of the values have. */
static json_t *in_all(const json_t *call)
{
	json_t *common = NULL;
	for (size_t i = 2; i < ast_arg_count(call); i++) {
		_cleanup_json_ json_t *own = sql_form_of(
			"when(=($2,$3),$1)",
			json_pack("[o,o,o]", json_deep_copy(ast_argument(call, 0)),
		                  json_deep_copy(ast_argument(call, 1)), ast_arg(call, i)));
		common = common ? ast_new_call2("list_intersect", common, all_of(call, own))
		                : all_of(call, own);
	}
	return common;
}

int sql_rewrite_sets(const struct plan_function *f, const json_t *call, json_t **ret_new,
                     struct err *err)
{
	_cleanup_json_ json_t *set = json_incref(json_object_get(
		json_array_get(json_object_get(call, "arguments"), 0), "expression"));
	bool counts = strstr(f->name, "count") != NULL;
	(void)err;
	if (strcmp(f->name, "hll_union_agg") == 0) {
		*ret_new = sql_form_of("coalesce(roost_hll_count(array_to_string($1,',')),0)",
		                       json_pack("[o]", all_of(call, set)));
		return 0;
	}
	if (strcmp(f->name, "intersect_count") == 0) {
		*ret_new = sql_form_of("coalesce(len($1),0)", json_pack("[o]", in_all(call)));
		return 0;
	}
	if (strcmp(f->name, "array_unique_agg") == 0) {
		_cleanup_json_ json_t *all = ast_new_call1(
			"",
			ast_new_call1("flatten", aggregate(call, "list", json_incref(set), false)));
		*ret_new =
			ast_new_call1("list_sort", sql_form(plan_function("array_distinct"), all));
		return 0;
	}
	json_t *one = counts ? only_item(set) : NULL;
	if (one) { /* nobody asks for the numbers themselves */
		*ret_new = aggregate(call, "count", one, true);
		return 0;
	}
	*ret_new = sql_form_of(counts ? "coalesce(len($1),0)" : "list_sort($1)",
	                       json_pack("[o]", all_of(call, set)));
	return 0;
}
