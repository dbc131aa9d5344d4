#include "engine/parser/ast/trino_mark.h"

#include "engine/parser/ast/ast.h"
#include "lib/data/json.h"

static void mark_filters(json_t *condition)
{
	_cleanup_json_ json_t *conjuncts = json_array();
	if (json_is_object(condition))
		ast_conjuncts(condition, conjuncts);
	DATA_EACH(e, conjuncts)
		if (ast_is(e, "COMPARISON"))
			json_object_set_new(e, AST_TRINO, json_integer(AST_TRINO_FILTER));
}

static int mark(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	mark_filters(json_object_get(node, "where_clause"));
	mark_filters(json_object_get(node, "condition"));
	if (!json_object_get(node, AST_TRINO) &&
	    (ast_is(node, "FUNCTION") || ast_is(node, "WINDOW") || ast_is(node, "COMPARISON") ||
	     ast_is(node, "OPERATOR") || ast_is(node, "CASE") || ast_is(node, "SUBQUERY")))
		json_object_set_new(node, AST_TRINO, json_integer(AST_TRINO_VALUE));
	return 0;
}

void ast_mark_trino(json_t *tree)
{
	(void)ast_walk(tree, mark, NULL, NULL);
}

enum ast_trino ast_take_trino_mark(json_t *e)
{
	const json_int_t mark = json_integer_value(json_object_get(e, AST_TRINO));
	(void)json_object_del(e, AST_TRINO);
	return (enum ast_trino)mark;
}
