#include "engine/planner/bind/disjunction.h"

#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"

static int stop_at_second_relation(void *arg, json_t *node, struct err *err)
{
	const char **seen = arg, *relation, *column;
	(void)err;
	if (!ast_column(node, &relation, &column))
		return 0;
	*seen = *seen ? *seen : relation;
	return strcmp(*seen, relation) == 0 ? 0 : -1;
}

/* DuckDB's optimizer needs quadratic time for a long OR. COALESCE hides one that cannot contain a join condition. */
static int shield_disjunction(void *arg, json_t *node, struct err *err)
{
	enum { OPERANDS_MAX = 128 };
	const char *relation = NULL;
	(void)arg;
	if (json_array_size(json_object_get(node, "children")) <= OPERANDS_MAX ||
	    strcmp(ast_type(node), "CONJUNCTION_OR") != 0 ||
	    ast_walk(node, stop_at_second_relation, &relation, err) < 0)
		return 0;
	plan_become(node, ast_new_coalesce(ast_alias(json_copy(node), ""), ast_new_null()));
	return AST_SKIP;
}

void bind_shield_disjunctions(json_t *tree)
{
	(void)ast_walk(tree, shield_disjunction, NULL, NULL);
}
