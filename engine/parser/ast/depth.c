#include "engine/parser/ast/depth.h"

#include "engine/common/sqlerr.h"
#include "engine/parser/ast/ast.h"
#include "lib/base/stack.h"
#include "lib/data/json.h"

/* Objects and arrays. Nested calls that each use an argument twice share it, so a small tree may take exponential time to walk. */
enum { VISITS_MAX = 16 * 1024 * 1024 };

static int too_deep(struct err *err)
{
	return err_set(err, SQL_ERR(1064),
	               "The statement is nested too deeply: with its views and functions "
	               "expanded, the maximum is about %d levels",
	               AST_DEPTH_MAX / 3);
}

int ast_check_stack(struct err *err)
{
	return stack_is_low() ? too_deep(err) : 0;
}

struct walk {
	size_t visits;
	int lambdas; /* whose bodies enclose the node */
};

/* NOLINTNEXTLINE(misc-no-recursion): `levels` limits the depth */
static bool fits(json_t *node, int levels, struct walk *w)
{
	if (!json_is_object(node) && !json_is_array(node))
		return true;
	const int lambda = ast_is(node, "LAMBDA");
	w->lambdas += lambda;
	bool all = levels > 0 && ++w->visits <= VISITS_MAX && w->lambdas <= AST_LAMBDAS_MAX;
	for (size_t i = 0; all && i < json_array_size(node); i++)
		all = fits(json_array_get(node, i), levels - 1, w);
	for (void *at = json_object_iter(node); all && at; at = json_object_iter_next(node, at))
		all = fits(json_object_iter_value(at), levels - 1, w);
	w->lambdas -= all && lambda;
	return all;
}

int ast_check_depth(json_t *tree, struct err *err)
{
	struct walk w = { 0 };
	if (fits(tree, AST_DEPTH_MAX, &w))
		return 0;
	if (w.lambdas > AST_LAMBDAS_MAX)
		return err_set(err, SQL_ERR(1064),
		               "The statement nests too many lambda functions: with its functions "
		               "expanded, the maximum is %d; compute nested calls in a subquery",
		               AST_LAMBDAS_MAX);
	return w.visits > VISITS_MAX ? err_set(err, SQL_ERR(1064),
	                                       "The statement is too large with its functions "
	                                       "expanded; compute nested calls in a subquery")
	                             : too_deep(err);
}

static int count_operands(void *arg, json_t *node, struct err *err)
{
	size_t *total = arg;
	*total += json_object_get(node, "class") != NULL;
	for (void *at = json_object_iter(node); at; at = json_object_iter_next(node, at)) {
		const json_t *value = json_object_iter_value(at);
		*total += json_string_length(value) / AST_OPERAND_BYTES;
		DATA_EACH(item, value)
			*total += json_string_length(item) / AST_OPERAND_BYTES;
	}
	if (*total <= AST_EXPANDED_MAX)
		return 0;
	return err_set(err, SQL_ERR(1064),
	               "The statement is too large: with its aliases, stars, pivots and views "
	               "expanded, the maximum is %d operands",
	               AST_EXPANDED_MAX);
}

int ast_count_copy(json_t *tree, size_t *total, struct err *err)
{
	return ast_walk(tree, count_operands, total, err);
}
