#include "engine/parser/ast/copy.h"

/* NOLINTNEXTLINE(misc-no-recursion): AST_DEPTH_MAX */
json_t *ast_copy(const json_t *tree)
{
	json_t *from = (json_t *)tree;
	if (json_is_array(from)) {
		json_t *copy = json_array();
		for (size_t i = 0, n = json_array_size(from); i < n; i++)
			json_array_append_new(copy, ast_copy(json_array_get(from, i)));
		return copy;
	}
	if (!json_is_object(from))
		return json_incref(from);
	json_t *copy = json_object();
	for (void *at = json_object_iter(from); at; at = json_object_iter_next(from, at))
		json_object_setn_new_nocheck(copy, json_object_iter_key(at),
		                             json_object_iter_key_len(at),
		                             ast_copy(json_object_iter_value(at)));
	return copy;
}
