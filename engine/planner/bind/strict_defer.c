/* Defers the checks of a UNION, a DISTINCT or a grouped query to its readers. They cannot compute such a column themselves, so the query
 * converts without checks, and gets a further column for each check: the value that has failed, or NULL. */
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/functions.h"
#include "engine/planner/bind/scope.h"
#include "engine/planner/bind/strict.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* Each branch of a UNION gets the failed-value columns of all branches. */
enum { DEFERRED_MAX = 256 };
/* Each failed value repeats the CASE branches around its check. */
enum { TESTED_MAX = 16 };

/* == which queries ============================================================================================ */
static bool is_key(const json_t *keys, const json_t *e)
{
	_cleanup_json_ json_t *bare = ast_alias(json_copy((json_t *)(uintptr_t)e), "");
	DATA_EACH(key, keys) {
		_cleanup_json_ json_t *other = ast_alias(json_copy(key), "");
		if (json_equal(bare, other))
			return true;
	}
	return false;
}

static int stop_at_inner_scope(void *count, json_t *node, struct err *err)
{
	(void)err;
	*(size_t *)count += bind_is_check(node);
	return -(bind_is_one_of(ast_class(node), "WINDOW SUBQUERY LAMBDA") && bind_has_check(node));
}

/* A check must reach a reader, or a failed key would merge groups without an error. */
static bool may_defer(json_t *select, const json_t *read, size_t *checks)
{
	const json_t *items = json_object_get(select, "select_list");
	DATA_EACH(item, items) {
		autofree char *name = xasprintf("c%zu", item_at);
		if (bind_has_check(item) &&
		    (!json_object_get(read, name) || plan_tree_is_volatile(item) ||
		     ast_walk(item, stop_at_inner_scope, checks, NULL) < 0))
			return false;
	}
	DATA_EACH(key, json_object_get(select, "group_expressions"))
		if (bind_has_check(key) && !is_key(items, key))
			return false;
	return !data_get(select, "group_sets.1") &&
	       !bind_has_check(json_object_get(select, "having")) &&
	       !bind_has_check(json_object_get(select, "qualify"));
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static bool list_branches(json_t *query, json_t *branches)
{
	DATA_EACH(modifier, json_object_get(query, "modifiers"))
		if (!data_is(modifier, "type", "DISTINCT_MODIFIER") ||
		    data_get(modifier, "distinct_on_targets.0"))
			return false;
	if (data_is(query, "type", "SELECT_NODE"))
		return json_array_append(branches, query) == 0;
	if (!data_is(query, "type", "SET_OPERATION_NODE") || !data_is(query, "setop_type", "UNION"))
		return false;
	DATA_EACH(part, json_object_get(query, "children"))
		if (!list_branches(part, branches))
			return false;
	return true;
}

/* == failed values ============================================================================================ */
/* A list of [check, the expression of its failed value]. */
struct failures {
	json_t *list;
	const json_t *keys; /* The GROUP BY of the query; NULL inside a key or an aggregate. */
	const json_t *root; /* This node is being visited for its children. */
};

static void find_failures(json_t *e, const json_t *keys, json_t *list);

static json_t *take_value(const json_t *failure)
{
	return json_incref(json_array_get(failure, 1));
}

/* Part `part` of the CASE is computed only if no branch before `n` applies, and `when` holds unless it is NULL.
 * NOLINTNEXTLINE(misc-no-recursion) */
static void find_in_branch(const struct failures *f, const json_t *branches, size_t n,
                           const json_t *when, json_t *part)
{
	const size_t first = json_array_size(f->list);
	find_failures(part, f->keys, f->list);
	for (size_t i = first; i < json_array_size(f->list); i++) {
		json_t *failure = json_array_get(f->list, i), *value = take_value(failure);
		if (when)
			value = ast_new_case(bind_without_checks(when), value, ast_new_null());
		json_t *mirror = ast_new_case(ast_new_null(), ast_new_null(), value),
		       *earlier = json_object_get(mirror, "case_checks");
		for (size_t k = 0; k < n; k++) {
			json_t *test = bind_without_checks(
				data_get(json_array_get(branches, k), "when_expr"));
			json_array_append_new(earlier, ast_new_branch(test, ast_new_null()));
		}
		json_array_set_new(failure, 1, mirror);
	}
}

/* Returns a call of if() as the CASE that it stands for, and any other node as it is. */
static json_t *as_case(json_t *node)
{
	return data_is(node, "function_name", "if")
	               ? ast_new_case(ast_arg(node, 0), ast_arg(node, 1), ast_arg(node, 2))
	               : json_incref(node);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static int visit(void *failures, json_t *node, struct err *err)
{
	const struct failures *f = failures;
	const struct plan_function *function =
		ast_is(node, "FUNCTION") ? plan_function_of(node) : NULL;
	(void)err;
	if (!bind_has_check(node) || ast_is(node, "WINDOW") || json_object_get(node, "select_list"))
		return AST_SKIP;
	if (node != f->root &&
	    ((function && function->flags & PLAN_FN_AGGREGATE) || is_key(f->keys, node))) {
		const size_t first = json_array_size(f->list);
		(void)ast_walk(node, visit, &(struct failures){ f->list, NULL, node }, NULL);
		for (size_t i = first; i < json_array_size(f->list); i++)
			json_array_set_new(
				json_array_get(f->list, i), 1,
				ast_new_call1("min", take_value(json_array_get(f->list, i))));
		return AST_SKIP;
	}
	if (bind_is_check(node)) {
		json_array_append_new(f->list, json_pack("[O,o]", node, bind_failed_value(node)));
		find_failures(ast_argument(node, 0), f->keys, f->list);
		return AST_SKIP;
	}
	_cleanup_json_ json_t *choice = as_case(node);
	const json_t *branches = json_object_get(choice, "case_checks");
	if (!branches)
		return 0;
	DATA_EACH(branch, branches) {
		json_t *when = json_object_get(branch, "when_expr");
		find_in_branch(f, branches, branch_at, NULL, when);
		find_in_branch(f, branches, branch_at, when, json_object_get(branch, "then_expr"));
	}
	find_in_branch(f, branches, json_array_size(branches), NULL,
	               json_object_get(choice, "else_expr"));
	return AST_SKIP;
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static void find_failures(json_t *e, const json_t *keys, json_t *list)
{
	(void)ast_walk(e, visit, &(struct failures){ list, keys, NULL }, NULL);
}

static int stop_if_untestable(void *count, json_t *node, struct err *err)
{
	(void)err;
	if (json_object_get(node, "select_list"))
		return AST_SKIP;
	*(size_t *)count += bind_is_check(node);
	return -(*(size_t *)count > TESTED_MAX || (ast_is(node, "LAMBDA") && bind_has_check(node)));
}

json_t *bind_may_have_failed(json_t *e)
{
	if (ast_walk(e, stop_if_untestable, &(size_t){ 0 }, NULL) < 0)
		return ast_new_cast(ast_new_int(1), "BOOLEAN");
	_cleanup_json_ json_t *failures = json_array();
	json_t *value = NULL;
	find_failures(e, NULL, failures);
	DATA_EACH(failure, failures)
		value = value ? ast_new_coalesce(value, take_value(failure)) : take_value(failure);
	return value ? ast_new_not_null(value) : NULL;
}

/* == deferring ================================================================================================ */
/* Keys that have failed are all NULL, so their groups would merge without an error. */
static void group_by_failed_values(json_t *select)
{
	json_t *keys = json_object_get(select, "group_expressions");
	_cleanup_json_ json_t *failures = json_array();
	find_failures(keys, NULL, failures);
	DATA_EACH(key, keys)
		if (bind_has_check(key))
			plan_become(key, bind_without_checks(key));
	DATA_EACH(failure, failures) {
		json_array_append_new(data_get(select, "group_sets.0"),
		                      json_integer((json_int_t)json_array_size(keys)));
		json_array_append_new(keys, take_value(failure));
	}
}

static void defer_column(const json_t *branches, json_t *select, size_t at, json_t *aliases,
                         json_t *readers)
{
	_cleanup_json_ json_t *failures = json_array();
	json_t *item = json_array_get(json_object_get(select, "select_list"), at);
	autofree char *column = xasprintf("c%zu", at);
	find_failures(item, json_object_get(select, "group_expressions"), failures);
	DATA_EACH(failure, failures) {
		autofree char *name =
			xasprintf("c%zu", json_array_size(json_object_get(select, "select_list")));
		DATA_EACH(branch, branches)
			json_array_append_new(
				json_object_get(branch, "select_list"),
				ast_alias(branch == select
			                          ? take_value(failure)
			                          : ast_new_cast(ast_new_null(), "VARCHAR"),
			                  name));
		if (aliases)
			json_array_append_new(aliases, json_string(name));
		json_t *so_far = json_incref(json_object_get(readers, column));
		json_object_set_new(
			readers, column,
			bind_deferred_check(json_array_get(failure, 0),
		                            so_far ? so_far : ast_new_column("", column),
		                            ast_new_column("", name)));
	}
	if (json_array_size(failures))
		plan_become(item, bind_without_checks(item));
}

json_t *bind_defer_checks(json_t *query, json_t *aliases, const json_t *read)
{
	_cleanup_json_ json_t *branches = json_array();
	json_t *readers = json_object();
	size_t checks = 0;
	if (!list_branches(query, branches))
		return readers;
	DATA_EACH(select, branches)
		if (!may_defer(select, read, &checks) || checks > DEFERRED_MAX)
			return readers;
	const size_t n = json_array_size(data_get(branches, "0.select_list"));
	DATA_EACH(select, branches) {
		for (size_t i = 0; i < n; i++)
			defer_column(branches, select, i, aliases, readers);
		group_by_failed_values(select);
	}
	return readers;
}
