#include "engine/parser/ast/blame.h"

#include <string.h>

#include "lib/base/mem.h"

static _Thread_local struct {
	struct err err;
	json_t *node;
} latest;

int ast_blame(const json_t *node, const struct err *err, int rc)
{
	if (rc >= 0 || !err || strcmp(latest.err.msg, err->msg) == 0)
		return rc;
	json_decref(latest.node);
	latest.err = *err;
	latest.node = json_object_get(node, AST_OFFSET) ? json_deep_copy(node) : NULL;
	return rc;
}

bool ast_blame_take(const struct err *err, json_t **ret_node)
{
	const bool matches = *latest.err.msg && strcmp(latest.err.msg, err->msg) == 0;
	*latest.err.msg = '\0';
	*ret_node = TAKE_PTR(latest.node);
	return matches;
}
