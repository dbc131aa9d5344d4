/* Rewrites a regular expression of Joni, which is Trino's engine, for RE2.
 *
 * RE2 can look ahead only for any newline, but Joni's $ needs the final one. So a pattern with $ expects a subject in which
 * TRINO_INNER_NEWLINE replaces the others. Thread: any. Limits: groups and classes nest up to 64 deep. */
#ifndef ROOST_ENGINE_TRINO_PATTERN_H
#define ROOST_ENGINE_TRINO_PATTERN_H

#include "lib/base/buf.h"
#include "lib/base/str.h"

/* This code point is a Unicode noncharacter. */
enum { TRINO_INNER_NEWLINE = 0xfdd3 };
/* An RE2 replacement can refer to at most this many groups. */
enum { TRINO_GROUPS_MAX = 9 };

/* Where a pattern can match the empty string. */
enum trino_empty {
	TRINO_EMPTY_NOWHERE,
	TRINO_EMPTY_AT_START,
	TRINO_EMPTY_SOMEWHERE,
	TRINO_EMPTY_EVERYWHERE,
};

struct trino_pattern {
	enum trino_empty empty;
	bool consumes; /* True if a match can be non-empty. */
	bool hides_newlines;
	size_t groups;
	bool has_names;
	/* The group names, indexed by group number. They point into the pattern. */
	struct str names[TRINO_GROUPS_MAX + 1];
};

/* Appends the RE2 form of a pattern to `out`, or returns false if there is none. If only_tests is true, the caller only tests for a
 * match, so the match may be longer than Joni's. */
bool trino_pattern_rewrite(struct str joni, bool only_tests, struct buf *out,
                           struct trino_pattern *ret);

#endif
