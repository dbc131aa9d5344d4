#include "engine/parser/ast/trino_mark.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "lib/base/str.h"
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

static bool is_call(const json_t *e, const char *name)
{
	return str_caseeqs(str_of(ast_str(e, "function_name")), name);
}

/* Returns the value of an integer literal, or else a number beyond the length of any timestamp. */
static uint64_t count_of(const json_t *e)
{
	uint64_t n = 0;
	return str_to_u64(str_of(plan_constant(e, "INTEGER")), &n) == 0 && n < UINT8_MAX
	               ? n
	               : UINT8_MAX;
}

/* Marks the cast in the translations of substr(CAST(x AS varchar), 1, 7) and CAST(x AS varchar(10)) as a prefix. */
static void mark_prefix(json_t *e)
{
	enum { SECONDS_END = sizeof("2024-02-29 01:02:03") - 1 };
	json_t *text = ast_argument(e, 0);
	uint64_t end = count_of(ast_argument(e, 1));
	if (is_call(e, "substr") && is_call(text, "trino_characters")) {
		text = ast_argument(text, 0);
		end = end + count_of(ast_argument(e, 2)) - 1;
	} else if (!is_call(e, "trino_cut")) {
		return;
	}
	json_t *cast = ast_argument(text, 0);
	if (end <= SECONDS_END && is_call(text, "trino_text") && is_call(cast, "trino_for"))
		json_object_set_new(cast, AST_TRINO, json_integer(AST_TRINO_PREFIX));
}

static int mark(void *but_sums, json_t *node, struct err *err)
{
	(void)err;
	if (*(bool *)but_sums && (is_call(node, "sum") || is_call(node, "avg")))
		return 0;
	mark_prefix(node);
	mark_filters(json_object_get(node, "where_clause"));
	mark_filters(json_object_get(node, "condition"));
	if (!json_object_get(node, AST_TRINO) &&
	    (ast_is(node, "FUNCTION") || ast_is(node, "WINDOW") || ast_is(node, "COMPARISON") ||
	     ast_is(node, "OPERATOR") || ast_is(node, "CASE") || ast_is(node, "SUBQUERY")))
		json_object_set_new(node, AST_TRINO, json_integer(AST_TRINO_VALUE));
	return 0;
}

void ast_mark_trino(json_t *tree, bool but_sums)
{
	(void)ast_walk(tree, mark, &but_sums, NULL);
}

enum ast_trino ast_take_trino_mark(json_t *e)
{
	const json_int_t mark = json_integer_value(json_object_get(e, AST_TRINO));
	(void)json_object_del(e, AST_TRINO);
	return (enum ast_trino)mark;
}
