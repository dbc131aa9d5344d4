/* Functions with arrays, structs and JSON. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/json_call.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/translate/allow.h"
#include "engine/parser/translate/macro.h"
#include "engine/common/sqlerr.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* == JSON ==================================================================================================== */
/* The values of a row are called col1, col2… */
static json_t *with_names(void *arg, json_t *node)
{
	(void)arg;
	if (!ast_is(node, "FUNCTION") || strcmp(ast_str(node, "function_name"), "row") != 0)
		return NULL;
	json_t *args = json_array();
	for (size_t i = 0; i < ast_arg_count(node); i++) {
		char name[24];
		snprintf(name, sizeof(name), "col%zu", i + 1);
		_cleanup_json_ json_t *holder = json_pack("[o]", ast_arg(node, i));
		ast_replace(holder, with_names, NULL);
		json_t *e = json_incref(json_array_get(holder, 0));
		json_array_append_new(args, json_pack("{s:s, s:o}", "name", name, "expression",
		                                      ast_alias(e, name)));
	}
	json_t *made = ast_new_function("struct_pack", json_array());
	json_object_set_new(made, "arguments", args);
	return made;
}

static json_t *to_json(const struct plan_function *f, const json_t *call)
{
	const bool object = strcmp(f->name, "json_object") == 0;
	json_t *args = json_array();
	for (size_t i = 0; i < ast_arg_count(call); i++)
		json_array_append_new(args, ast_arg(call, i));
	if (object && ast_arg_count(call) % 2)
		json_array_append_new(args, ast_new_null());
	ast_replace(args, with_names, NULL);
	return ast_new_function(object                            ? PLAN_JSON_OBJECT
	                        : strcmp(f->name, "to_json") == 0 ? PLAN_JSON_OF
	                                                          : PLAN_JSON_ARRAY,
	                        args);
}

/* == structs ================================================================================================= */
static int fields(json_t *call, json_t **ret_new, struct err *err)
{
	*ret_new = sql_named_struct(call);
	return *ret_new ? 0
	                : err_set(err, SQL_ERR(1064),
	                          "Getting analyzing error. Detail message: named_struct takes "
	                          "pairs "
	                          "of "
	                          "a name in quotes and a value.");
}

/* Whether no two of the items of an array can be equal. */
static bool are_distinct(const json_t *array)
{
	_cleanup_json_ json_t *seen = json_object();
	for (size_t i = 0; i < ast_arg_count(array); i++) {
		const json_t *item = ast_argument(array, i);
		if (!ast_is(item, "CONSTANT") && ast_arg_count(array) > 1)
			return false;
		json_object_set_new(seen, data_text(item, "literal.text"), json_true());
	}
	return json_object_size(seen) == ast_arg_count(array);
}

static bool makes_array(const json_t *e)
{
	return ast_is(e, "CALL") ? str_eqs(plan_defined(plan_function_of(e))->returns, "ARRAY")
	                         : str_starts(str_of(ast_str(e, "function_name")), "list_");
}

/* map(1, 'a', 2, 'b'), or two arrays, as the parser makes them of MAP{…}. Of equal keys the last counts. */
static int pairs(json_t *call, json_t **ret_new, struct err *err)
{
	size_t n = ast_arg_count(call);
	bool arrays = n == 2;
	if (n % 2)
		return err_set(err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: map takes pairs of a key "
		               "and a value.");
	for (size_t i = 0; arrays && i < n; i++)
		arrays = makes_array(ast_argument(call, i));
	json_t *both[2];
	for (size_t side = 0; side < 2; side++) {
		_cleanup_json_ json_t *items = json_array();
		for (size_t i = side; i < n; i += 2)
			json_array_append_new(items, ast_arg(call, i));
		both[side] = arrays ? ast_arg(call, side)
		                    : ast_new_function("list_pack", TAKE_PTR(items));
	}
	_cleanup_json_ json_t *made = ast_new_call2("map", both[0], both[1]);
	*ret_new = are_distinct(both[0]) ? TAKE_PTR(made)
	                                 : sql_macro_call(plan_function("map_from_arrays"), made);
	return 0;
}

/* == functions of items ====================================================================================== */
struct renaming {
	const json_t *parameters; /* of row(x, y) */
	bool map;                 /* an item is an entry of a map */
};

/* x of (x, y) -> … is the first field of an item. */
static json_t *to_field(void *arg, json_t *node)
{
	const struct renaming *r = arg;
	const json_t *names = json_object_get(node, "column_names");
	for (size_t i = 0; ast_is(node, "COLUMN_REF") && i < json_array_size(r->parameters); i++) {
		const json_t *p = json_object_get(json_array_get(r->parameters, i), "expression");
		if (json_equal(names, json_object_get(p, "column_names")))
			return ast_new_call2("struct_extract", ast_new_parameter("__item"),
			                     !r->map ? ast_new_int((int64_t)i + 1)
			                             : ast_new_string(i ? "value" : "key"));
	}
	return NULL;
}

static int count_node(void *n, json_t *node, struct err *err)
{
	(void)node;
	(void)err;
	++*(int *)n;
	return 0;
}

/* Long expressions are not written twice: nesting would multiply them. */
static bool is_short(const json_t *e)
{
	enum { LONG = 50 };
	int nodes = 0;
	(void)ast_walk((json_t *)(uintptr_t)e, count_node, &nodes, NULL);
	return nodes < LONG;
}

static json_t *length_of(const json_t *e)
{
	return ast_new_call1("len", json_deep_copy(e));
}

/* made, or an error where an array that is there has another size than the first. */
static json_t *of_one_size(json_t *made, const json_t *first, const json_t *arrays,
                           const char *message)
{
	size_t i;
	json_t *e;
	json_array_foreach((json_t *)(uintptr_t)arrays, i, e)
	{
		if (e == first || !is_short(e) || !is_short(first))
			continue;
		_cleanup_json_ json_t *both = json_pack(
			"[o,o,o]", ast_new_not_null(e), ast_new_not_null(first),
			ast_new_compare("COMPARE_NOTEQUAL", length_of(e), length_of(first)));
		json_t *error = ast_new_call1("error", ast_new_string(message));
		made = ast_new_case(ast_and(both), error, made);
	}
	return made;
}

/* NULL when one of them is. */
static json_t *side_by_side(json_t *arrays)
{
	json_t *there = json_array(), *e;
	size_t i;
	json_array_foreach(arrays, i, e)
	{
		if (is_short(e))
			json_array_append_new(there, ast_new_not_null(e));
	}
	_cleanup_json_ json_t *kept = json_incref(arrays);
	json_t *all = of_one_size(ast_new_function("list_zip", arrays), json_array_get(kept, 0),
	                          kept, "Input array element's size is not equal in array_map().");
	if (json_array_size(there))
		all = ast_new_case(ast_and(there), all, ast_new_null());
	json_decref(there);
	return all;
}

/* Several arrays are one of their items side by side. */
static json_t *one_array(const json_t *call, size_t from, size_t n, json_t **function)
{
	json_t *all = json_array(), *lhs = json_object_get(*function, "lhs");
	if (n == 1 && !ast_is(lhs, "FUNCTION")) {
		json_decref(all);
		return ast_arg(call, from);
	}
	for (size_t i = 0; i < n; i++)
		json_array_append_new(all, ast_arg(call, from + i));
	json_t *holder = json_pack("[O]", json_object_get(*function, "expr"));
	struct renaming r = { json_object_get(lhs, "arguments"), n == 1 };
	ast_replace(holder, to_field, &r);
	json_t *fresh = ast_new_lambda("__item", json_incref(json_array_get(holder, 0)));
	json_decref(holder);
	json_decref(*function);
	*function = fresh;
	/* (k, v) -> … over one map: its entries. */
	return n == 1 ? ast_new_function("map_entries", all) : side_by_side(all);
}

static json_t *matches(const struct plan_function *f, json_t *truths)
{
	return sql_macro(strcmp(f->name, "any_match") == 0   ? "(a) -> roost_any_is(a, TRUE)"
	                 : strcmp(f->name, "all_match") == 0 ? "(a) -> NOT roost_any_is(a, FALSE)"
	                                                     : "(a) -> NOT roost_any_is(a, TRUE)",
	                 json_pack("[o]", ast_new_cast(truths, "BOOLEAN[]")));
}

static json_t *filtered(json_t *array, json_t *truths)
{
	return sql_macro("(a, keep) -> list_filter(a, (x, i) -> keep[i])",
	                 json_pack("[o,o]", array, ast_new_cast(truths, "BOOLEAN[]")));
}

static json_t *sorted_by(json_t *array, json_t *keys)
{
	return sql_macro("(a, keys) -> coalesce(list_select(a, sorted_positions(keys)), a)",
	                 json_pack("[o,o]", array, keys));
}

/* Keys that are all NULL leave the order alone. Inside of a row DuckDB puts NULL last. */
static json_t *one_key(json_t *keys, const json_t *array)
{
	json_t *parts = json_array();
	for (size_t i = 1; i <= json_array_size(keys); i++) {
		json_t *part = ast_new_call2("struct_extract", ast_new_parameter("__keys"),
		                             ast_new_int((int64_t)i));
		json_array_append_new(parts, ast_new_not_null(part));
		json_array_append_new(parts, part);
	}
	json_t *rows = ast_new_call2("list_resize", ast_new_function("list_zip", json_incref(keys)),
	                             length_of(array));
	return ast_new_call2("list_transform", rows,
	                     ast_new_lambda("__keys", ast_new_function("row", parts)));
}

/* What becomes of the items that the function made. */
static json_t *outcome(const struct plan_function *f, const json_t *call, bool leads, json_t *made)
{
	if (strstr(f->name, "_match"))
		return matches(f, made);
	if (strcmp(f->name, "map_filter") == 0 || strcmp(f->name, "map_apply") == 0)
		return ast_new_function("map_from_entries", json_pack("[o]", made));
	json_t *map = ast_arg(call, leads);
	if (strcmp(f->name, "transform_keys") == 0)
		return ast_new_call2("map", made,
		                     ast_new_function("map_values", json_pack("[o]", map)));
	if (strcmp(f->name, "transform_values") == 0)
		return ast_new_call2("map", ast_new_function("map_keys", json_pack("[o]", map)),
		                     made);
	json_decref(map);
	return made;
}

/* Arrays alone: what is true of their items, or an order by others. */
static int without_function(const struct plan_function *f, const json_t *call, json_t **ret_new,
                            struct err *err)
{
	size_t n = ast_arg_count(call);
	bool filter = strcmp(f->name, "array_filter") == 0;
	bool sort = strcmp(f->name, "array_sortby") == 0;
	if (filter && n == 2)
		*ret_new = filtered(ast_arg(call, 0), ast_arg(call, 1));
	else if (strcmp(f->name, "map_filter") == 0)
		*ret_new = ast_new_call1(
			"map_from_entries",
			filtered(ast_new_call1("map_entries", ast_arg(call, 0)), ast_arg(call, 1)));
	else if (n == 1)
		*ret_new = matches(f, ast_arg(call, 0));
	if (*ret_new)
		return 0;
	if (!sort)
		return err_set(err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: %s takes arrays and a "
		               "function such as x -> x + 1.",
		               f->name);
	_cleanup_json_ json_t *keys = json_array(), *array = ast_arg(call, 0);
	for (size_t i = 1; i < n; i++)
		json_array_append_new(keys, ast_arg(call, i));
	json_t *sorted =
		sorted_by(json_incref(array), n > 2 ? one_key(keys, array) : ast_arg(call, 1));
	*ret_new = of_one_size(sorted, array, keys,
	                       "Input arrays' size are not equal in array_sortby.");
	return 0;
}

static int of_items(const struct plan_function *f, const json_t *call, json_t **ret_new,
                    struct err *err)
{
	size_t n = ast_arg_count(call);
	bool filter = strstr(f->name, "filter") != NULL,
	     sort = strcmp(f->name, "array_sortby") == 0;
	_cleanup_json_ json_t *first = ast_arg(call, 0), *last = ast_arg(call, n - 1);
	bool leads = ast_is(first, "LAMBDA");
	if (!leads && !ast_is(last, "LAMBDA"))
		return without_function(f, call, ret_new, err);
	json_t *function = json_incref(leads ? first : last);
	json_t *items = one_array(call, leads, n - 1, &function);
	json_t *made =
		ast_new_call2(filter && n == 2 ? "list_filter" : "list_transform", items, function);
	if (sort || (filter && n > 2))
		made = (sort ? sorted_by : filtered)(json_deep_copy(ast_argument(call, leads)),
		                                     made);
	*ret_new = outcome(f, call, leads, made);
	return 0;
}

static json_t *lambda_of(const json_t *lambda, size_t parameter, json_t *body)
{
	return ast_new_lambda(data_text(ast_argument(json_object_get(lambda, "lhs"), parameter),
	                                "column_names.0"),
	                      body);
}

/* DuckDB's sort takes no comparator, so an element's key is the number of elements that precede it. */
static int sort_array(const json_t *call, json_t **ret_new, struct err *err)
{
	if (ast_arg_count(call) == 1) {
		*ret_new = sql_macro("(a) -> list_sort(a, 'ASC', 'NULLS FIRST')",
		                     json_pack("[o]", ast_arg(call, 0)));
		return 0;
	}
	bool leads = ast_is(ast_argument(call, 0), "LAMBDA");
	const json_t *by = ast_argument(call, !leads);
	if (!ast_is(by, "LAMBDA") || ast_arg_count(json_object_get(by, "lhs")) != 2)
		return err_set(err, SQL_ERR(1064),
		               "array_sort takes a comparator such as (x, y) -> x > y");
	json_t *precedes =
		ast_new_call1("roost_precedes", json_incref(json_object_get(by, "expr")));
	json_t *rank = sql_macro(
		"(a, f) -> len(list_filter(a, f))",
		json_pack("[o,o]", ast_new_parameter("__sorted"), lambda_of(by, 0, precedes)));
	*ret_new = sql_macro("(a, rank) -> list_transform([a], sorted -> list_select(sorted, "
	                     "sorted_positions(list_transform(sorted, rank))))[1]",
	                     json_pack("[o,o]", ast_arg(call, leads), lambda_of(by, 1, rank)));
	return 0;
}

int sql_rewrite_nested(const struct plan_function *f, json_t *call, json_t **ret_new,
                       struct err *err)
{
	if (f->rewrite == PLAN_RW_SORT)
		return sort_array(call, ret_new, err);
	if (f->rewrite == PLAN_RW_FIELDS)
		return fields(call, ret_new, err);
	if (f->rewrite == PLAN_RW_PAIRS)
		return pairs(call, ret_new, err);
	if (f->rewrite == PLAN_RW_LAMBDA)
		return of_items(f, call, ret_new, err);
	if (f->rewrite == PLAN_RW_ITEM)
		*ret_new = json_pack("{s:s, s:s, s:s, s:[o,o]}", "class", "OPERATOR", "type",
		                     "ARRAY_EXTRACT", "alias", "", "children", ast_arg(call, 0),
		                     ast_arg(call, 1));
	else
		*ret_new = to_json(f, call);
	return 0;
}
