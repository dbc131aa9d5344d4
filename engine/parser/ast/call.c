#include "engine/parser/ast/call.h"

#include <assert.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/copy.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"
#include "lib/data/shared_copy.h"

json_t *ast_new_defined_call(const char *name, const json_t *written)
{
	return json_pack("{s:s, s:s, s:s, s:s, s:O}", "class", "CALL", "type", "CALL", "alias", "",
	                 "call", name, "arguments", json_object_get(written, "arguments"));
}

const char *ast_call_name(const json_t *node)
{
	return ast_str(node, "call");
}

json_t *ast_new_call_argument(size_t index, int weight, json_t *value)
{
	return json_pack("{s:s, s:s, s:s, s:I, s:i, s:O}", "class", "ARGUMENT", "type", "ARGUMENT",
	                 "alias", "", "index", (json_int_t)index, "weight", weight, "value", value);
}

const json_t *ast_call_value(const json_t *node)
{
	return ast_is(node, "ARGUMENT") ? json_object_get(node, "value") : node;
}

static int drop_value(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	if (ast_is(node, "ARGUMENT"))
		(void)json_object_del(node, "value");
	return 0;
}

void ast_call_set_body(json_t *call, json_t *body)
{
	(void)ast_walk(body, drop_value, NULL, NULL);
	json_object_set_new(call, AST_CALL_BODY, body);
}

/* == lowering ================================================================================================ */
struct lowering {
	ast_implementation choose;
	int level;
	const json_t *arguments; /* in a body: those of its call, lowered */
};

static json_t *lowered(const void *lowering, json_t *node);

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static json_t *lowered_or_same(const struct lowering *l, json_t *node)
{
	json_t *fresh = lowered(l, node);
	return fresh ? fresh : json_incref(node);
}

/* e, which is stolen and may be shared, under the alias of the node that it replaces. */
static json_t *in_place_of(const json_t *node, json_t *e)
{
	_cleanup_json_ json_t *given = e;
	const char *alias = ast_str(node, "alias");
	return strcmp(ast_str(e, "alias"), alias) == 0 ? TAKE_PTR(given)
	                                               : ast_alias(json_copy(e), alias);
}

/* NOLINTNEXTLINE(misc-no-recursion) */
static json_t *lowered_call(const struct lowering *l, const json_t *call)
{
	_cleanup_json_ json_t *arguments = json_array();
	json_t *body = json_object_get(call, AST_CALL_BODY);
	assert(body);
	DATA_EACH(entry, json_object_get(call, "arguments"))
		json_array_append_new(
			arguments,
			json_object_get(entry, AST_CALL_LITERAL)
				? json_null()
				: lowered_or_same(l, json_object_get(entry, "expression")));
	return lowered_or_same(&(struct lowering){ l->choose, l->level, arguments }, body);
}

/* NULL: nothing in the node changes. */
/* NOLINTNEXTLINE(misc-no-recursion) */
static json_t *lowered(const void *lowering, json_t *node)
{
	const struct lowering *l = lowering;
	if (!json_is_object(node))
		return json_is_array(node) ? data_copy_changed(node, lowered, l) : NULL;
	const struct str class = str_of(ast_class(node));
	if (str_eqs(class, "COLUMN_REF") || str_eqs(class, "CONSTANT"))
		return NULL;
	if (str_eqs(class, "CALL"))
		return in_place_of(node, lowered_call(l, node));
	if (str_eqs(class, "ARGUMENT")) {
		json_t *value =
			json_array_get(l->arguments, (size_t)data_get_int(node, "index", 0));
		return value ? in_place_of(node, json_incref(value)) : NULL;
	}
	json_t *copy = data_copy_changed(node, lowered, l);
	json_t *chosen = l->choose && (str_eqs(class, "FUNCTION") || str_eqs(class, "CAST") ||
	                               str_eqs(class, "SUBQUERY"))
	                         ? l->choose(copy ? copy : node, l->level)
	                         : NULL;
	if (!chosen)
		return copy;
	json_decref(copy);
	return in_place_of(node, chosen);
}

json_t *ast_lower(json_t *tree, ast_implementation choose, int level)
{
	return lowered_or_same(&(struct lowering){ choose, level, NULL }, tree);
}

json_t *ast_expanded(const json_t *tree)
{
	_cleanup_json_ json_t *shared = ast_lower((json_t *)(uintptr_t)tree, NULL, 0);
	return ast_copy(shared);
}
