/* Limits on the nesting and the size of a statement once views, aliases and functions are expanded. Errors: SQL_ERR 1064. Thread: any. */
#ifndef ROOST_ENGINE_PARSER_AST_DEPTH_H
#define ROOST_ENGINE_PARSER_AST_DEPTH_H

#include <jansson.h>

#include "lib/base/err.h"

/* Levels of JSON. The passes over a bound tree recurse without checks of their own. */
enum { AST_DEPTH_MAX = 1024 };
/* Each level of lambda functions doubles the time that DuckDB takes to bind their bodies. */
enum { AST_LAMBDAS_MAX = 12 };

/* For each level of a recursion that makes a tree deeper (lib/base/stack.h). */
int ast_check_stack(struct err *err);
/* For its result. */
int ast_check_depth(json_t *tree, struct err *err);

enum {
	AST_EXPANDED_MAX = 500000,
	AST_OPERAND_BYTES = 256, /* a string of this length counts as an operand */
};

/* For each copy that an expansion makes of a tree: adds its operands to *total, the statement's count. */
int ast_count_copy(json_t *tree, size_t *total, struct err *err);

#endif
