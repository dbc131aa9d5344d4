/* Rewrites a regular expression of Joni, which is Trino's engine, for RE2.
 *
 * RE2 can look ahead only for any newline, but Joni's $ needs the final one. So a pattern with $ expects a subject in which
 * TRINO_INNER_NEWLINE replaces the others. Thread: any. Limits: groups and classes nest up to 64 deep. */
#ifndef ROOST_ENGINE_TRINO_PATTERN_H
#define ROOST_ENGINE_TRINO_PATTERN_H

#include "lib/base/buf.h"
#include "lib/base/str.h"

enum { TRINO_INNER_NEWLINE = 0xfdd3 }; /* a noncharacter */
enum { TRINO_GROUPS_MAX = 9 };         /* that a replacement of RE2 can name */

/* Where a pattern can match the empty string. */
enum trino_empty {
	TRINO_EMPTY_NOWHERE,
	TRINO_EMPTY_AT_START,
	TRINO_EMPTY_SOMEWHERE,
	TRINO_EMPTY_EVERYWHERE,
};

struct trino_pattern {
	enum trino_empty empty;
	bool consumes; /* a match can have characters */
	bool hides_newlines;
	size_t groups;
	bool has_names;
	struct str names[TRINO_GROUPS_MAX + 1]; /* by group; borrowed from the pattern */
};

/* only_tests: the caller asks whether there is a match, so it may be longer than Joni's. False: RE2 has no equivalent. */
bool trino_pattern_rewrite(struct str joni, bool only_tests, struct buf *out,
                           struct trino_pattern *ret);

#endif
