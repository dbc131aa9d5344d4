#include "engine/planner/query/substitute.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/translate/macro.h"
#include "lib/data/json.h"

enum { VARIABLES = 3 };

void plan_substitutions_parse(struct plan_substitution *rules)
{
	for (; rules->pattern; rules++)
		rules->parsed = sql_macro(rules->pattern, json_pack("[i,i,i]", 0, 1, 2));
}

static bool matches(json_t *pattern, json_t *node, json_t *values[VARIABLES])
{
	const char *key;
	json_t *part;
	if (json_is_integer(pattern))
		return (values[json_integer_value(pattern)] = node) != NULL;
	if (!json_is_object(pattern) && !json_is_array(pattern))
		return json_equal(pattern, node);
	DATA_EACH(item, pattern)
		if (!matches(item, json_array_get(node, item_at), values))
			return false;
	json_object_foreach(pattern, key, part)
	{
		if (strcmp(key, "alias") != 0 && !matches(part, json_object_get(node, key), values))
			return false;
	}
	return json_array_size(pattern) == json_array_size(node);
}

json_t *plan_substitutions_apply(const struct plan_substitution *rules, json_t *node,
                                 plan_substitute_fn *fn)
{
	const char *name = ast_str(node, "function_name");
	for (; rules->pattern; rules++) {
		json_t *values[VARIABLES] = { 0 };
		if (strcmp(name, ast_str(rules->parsed, "function_name")) != 0 ||
		    !matches(rules->parsed, node, values))
			continue;
		json_t *arguments = json_array();
		for (size_t k = 0; k < VARIABLES; k++)
			json_array_append_new(arguments, values[k] ? plan_substitute(values[k], fn)
			                                           : json_null());
		return sql_macro(rules->replacement, arguments);
	}
	return NULL;
}

/* NULL: nothing in the node changes. */
static json_t *rewritten(json_t *node, plan_substitute_fn *fn)
{
	const char *key;
	json_t *part, *copy = ast_is(node, "FUNCTION") || ast_is(node, "CAST") ? fn(node) : NULL;
	if (copy)
		return ast_alias(copy, ast_str(node, "alias"));
	DATA_EACH(item, node) {
		json_t *fresh = rewritten(item, fn);
		if (fresh) {
			copy = copy ? copy : json_copy(node);
			json_array_set_new(copy, item_at, fresh);
		}
	}
	json_object_foreach(node, key, part)
	{
		json_t *fresh =
			json_is_object(part) || json_is_array(part) ? rewritten(part, fn) : NULL;
		if (fresh) {
			copy = copy ? copy : json_copy(node);
			json_object_set_new(copy, key, fresh);
		}
	}
	return copy;
}

json_t *plan_substitute(json_t *node, plan_substitute_fn *fn)
{
	json_t *fresh = rewritten(node, fn);
	return fresh ? fresh : json_incref(node);
}
