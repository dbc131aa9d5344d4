#include "engine/parser/ast/nearest.h"

#include <ctype.h>
#include <string.h>

#include "lib/base/str.h"

static size_t least(size_t a, size_t b)
{
	return a < b ? a : b;
}

static bool same(char a, char b)
{
	return tolower((unsigned char)a) == tolower((unsigned char)b);
}

/* Counts insertions, deletions, substitutions and transpositions. */
static size_t distance(struct str a, struct str b)
{
	size_t d[AST_NEAREST_MAX + 1][AST_NEAREST_MAX + 1];
	for (size_t i = 0; i <= a.len; i++)
		for (size_t k = 0; k <= b.len; k++) {
			d[i][k] = i + k;
			if (i && k)
				d[i][k] = least(least(d[i - 1][k], d[i][k - 1]) + 1,
				                d[i - 1][k - 1] + !same(a.p[i - 1], b.p[k - 1]));
			if (i > 1 && k > 1 && same(a.p[i - 1], b.p[k - 2]) &&
			    same(a.p[i - 2], b.p[k - 1]))
				d[i][k] = least(d[i][k], d[i - 2][k - 2] + 1);
		}
	return d[a.len][b.len];
}

void ast_nearest_offer(struct ast_nearest *n, const char *candidate)
{
	const struct str a = str_of(n->given), b = str_of(candidate);
	const size_t bound = *n->best ? n->edits : least(a.len / 3, 2) + 1;
	if (a.len > AST_NEAREST_MAX || b.len > AST_NEAREST_MAX || a.len >= b.len + bound ||
	    b.len >= a.len + bound)
		return;
	const size_t edits = distance(a, b);
	if (edits < bound) {
		n->edits = edits;
		memcpy(n->best, b.p, b.len + 1);
	}
}
