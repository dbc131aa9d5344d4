/* Finds the name that a misspelled one most likely means. Thread: plain values. */
#ifndef ROOST_ENGINE_PARSER_AST_NEAREST_H
#define ROOST_ENGINE_PARSER_AST_NEAREST_H

#include <stddef.h>

enum { AST_NEAREST_MAX = 64 }; /* bytes; longer names are not compared */

struct ast_nearest {
	const char *given;
	char best[AST_NEAREST_MAX + 1]; /* "" until a candidate is near enough */
	size_t edits;
};
/* Ignores case. The first of equally near candidates wins. */
void ast_nearest_offer(struct ast_nearest *n, const char *candidate);

#endif
