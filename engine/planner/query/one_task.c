#include "engine/planner/query/one_task.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/parameter.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

/* == distinct counts ========================================================================================= */
static bool is_distinct_count(const json_t *e)
{
	return data_is(e, "function_name", "count") && ast_is(e, "FUNCTION") &&
	       data_get_bool(e, "distinct", false) && ast_arg_count(e) == 1 &&
	       !json_is_object(json_object_get(e, "filter"));
}

static int count_distinct_counts(void *n, json_t *node, struct err *err)
{
	(void)err;
	*(size_t *)n += is_distinct_count(node);
	return 0;
}

static size_t distinct_counts_in(json_t *tree)
{
	size_t n = 0;
	(void)ast_walk(tree, count_distinct_counts, &n, NULL);
	return n;
}

/* Returns the comparison of min and max that tests whether a group has several values, or NULL if e is another condition.
 * NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static json_t *by_extremes(const void *arg, json_t *e)
{
	static const struct {
		const char *asked, *extremes;
		int64_t count;
	} forms[] = {
		{ "COMPARE_GREATERTHAN", "COMPARE_DISTINCT_FROM", 1 },
		{ "COMPARE_GREATERTHANOREQUALTO", "COMPARE_DISTINCT_FROM", 2 },
		{ "COMPARE_LESSTHAN", "COMPARE_NOT_DISTINCT_FROM", 2 },
		{ "COMPARE_LESSTHANOREQUALTO", "COMPARE_NOT_DISTINCT_FROM", 1 },
	};
	if (json_is_array(e) || ast_is(e, "CONJUNCTION"))
		return data_copy_changed(e, by_extremes, arg);
	const json_t *call = json_object_get(e, "left"), *bound = json_object_get(e, "right");
	int64_t count = 0;
	if (!is_distinct_count(call) || !ast_is(ast_argument(call, 0), "COLUMN_REF") ||
	    !ast_int(bound, &count) || json_object_get(bound, AST_PARAMETER))
		return NULL;
	for (size_t i = 0; i < ARRAY_LEN(forms); i++)
		if (data_is(e, "type", forms[i].asked) && count == forms[i].count)
			return ast_new_compare(forms[i].extremes,
			                       ast_new_call1("min", ast_arg(call, 0)),
			                       ast_new_call1("max", ast_arg(call, 0)));
	return NULL;
}

/* A search for duplicates, HAVING count(DISTINCT x) > 1, needs no second hash table. Returns NULL if the SELECT keeps its HAVING. */
static json_t *cheaper_having(json_t *select)
{
	json_t *having = json_object_get(select, "having");
	_cleanup_json_ json_t *cheaper = json_is_object(having) ? by_extremes(NULL, having) : NULL;
	const bool counts_anyway =
		cheaper && (distinct_counts_in(cheaper) ||
	                    distinct_counts_in(json_object_get(select, "select_list")));
	return counts_anyway ? NULL : TAKE_PTR(cheaper);
}

/* == the pass ================================================================================================ */
struct task {
	json_t *output;
};

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static json_t *rewritten(const void *task, json_t *node)
{
	if ((!json_is_object(node) && !json_is_array(node)) || ast_is(node, "COLUMN_REF") ||
	    ast_is(node, "CONSTANT"))
		return NULL;
	json_t *copy = data_copy_changed(node, rewritten, task);
	if (!data_is(node, "type", "SELECT_NODE"))
		return copy;
	json_t *output = ((const struct task *)task)->output,
	       *having = cheaper_having(copy ? copy : node),
	       *message = data_is(output, "marks", "rows") ? json_object_get(node, PLAN_MARKS_ONCE)
	                                                   : NULL;
	if (!copy && (having || message))
		copy = json_copy(node);
	if (having)
		json_object_set_new(copy, "having", having);
	if (message) {
		json_object_set_new(copy, "qualify", json_null());
		json_object_set(output, "marked_twice", message);
	}
	return copy;
}

json_t *plan_for_one_task(json_t *tree, json_t *output)
{
	json_t *changed = rewritten(&(struct task){ output }, tree);
	return changed ? changed : json_incref(tree);
}
