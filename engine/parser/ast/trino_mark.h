/* Marks the expressions of a text that was translated from Trino's dialect. Thread: values of one thread. */
#ifndef ROOST_ENGINE_PARSER_AST_TRINO_MARK_H
#define ROOST_ENGINE_PARSER_AST_TRINO_MARK_H

#include <jansson.h>
#include <stdbool.h>

/* The parser sets this key to an enum ast_trino, and the binder removes it. */
#define AST_TRINO "trino"

enum ast_trino {
	AST_TRINO_NONE,
	AST_TRINO_VALUE,
	AST_TRINO_FILTER, /* a conjunct of WHERE or ON, for which NULL and FALSE are the same */
	AST_TRINO_PREFIX, /* a cast to text, of which too little is used to reach a fraction of a second */
};

/* Sets AST_TRINO on the tree's expressions. If but_sums is true, sum() and avg() get no mark. */
void ast_mark_trino(json_t *tree, bool but_sums);
/* Removes the mark of e, and returns it. */
enum ast_trino ast_take_trino_mark(json_t *e);

#endif
