/* Predicates that a scan evaluates on zone maps and encoded pages.
 *
 * Negation is only in the leaves, so a row for which a leaf is NULL simply does not pass it.
 * Thread: read-only once built. Ownership: a predicate owns its children, strings and keys. */
#ifndef ROOST_ENGINE_SCAN_PREDICATE_H
#define ROOST_ENGINE_SCAN_PREDICATE_H

#include "engine/executor/scan/keys.h"
#include "lib/base/vec.h"

enum scan_op {
	SCAN_AND,
	SCAN_OR,
	SCAN_IS_NULL,
	SCAN_RANGE,   /* low <= column <= high */
	SCAN_COLUMNS, /* column against `other`, by orders */
	SCAN_IN,      /* numbers */
	SCAN_RUNTIME, /* keys; may pass rows that have no match */
	SCAN_STRING,  /* column against strings[0], by orders */
	SCAN_STRING_IN,
	SCAN_LIKE,    /* strings: the parts before, between and after the % signs; at least two */
	SCAN_ELEMENT, /* the array has strings[0], as elements.h has it; low: the width of its type */
};

struct scan_predicate {
	enum scan_op op;
	bool negate;
	char recased; /* of a SCAN_LIKE on lower() or upper(): 'A' or 'a'. It passes all strings that are not ASCII */
	bool ascii_only; /* it passes none of those instead */
	size_t column, other;
	unsigned orders;
	__int128 low, high;
	VEC(int64_t) numbers;
	VEC(struct str) strings;
	struct scan_keys *keys;
	struct scan_matches *matches;
	VEC(struct scan_predicate *) children;
};

struct scan_predicate *scan_predicate_new(enum scan_op op, size_t column);
void scan_predicate_free(struct scan_predicate *p);
DEFINE_CLEANUP(struct scan_predicate, scan_predicate_free)
void scan_predicate_add_string(struct scan_predicate *p, struct str s); /* copied */
void scan_predicate_finish_list(struct scan_predicate *p); /* of SCAN_IN and SCAN_STRING_IN */
/* Makes a SCAN_RANGE that holds a constant, as its string or as the range of equal values, a comparison with that. */
void scan_predicate_finish_comparison(struct scan_predicate *p, unsigned orders);
bool scan_predicate_intersect(
	struct scan_predicate *p,
	const struct scan_predicate *with); /* false: they are not ranges of one column */
size_t scan_predicate_seek(const struct scan_predicate *p,
                           int64_t number); /* in such a list: the first that is not less */
bool scan_predicate_equal(const struct scan_predicate *a, const struct scan_predicate *b);
unsigned scan_predicate_cost(const struct scan_predicate *p); /* per row, relative */
/* The values that a row must have one of to pass; 0: it is no such predicate. */
size_t scan_predicate_probes(const struct scan_predicate *p);
uint64_t scan_predicate_hash(const struct scan_predicate *p, size_t probe);

/* For the cursor's row group. */
struct scan_cursor;
enum scan_verdict { SCAN_NO_ROW, SCAN_SOME_ROWS, SCAN_ALL_ROWS };
enum scan_verdict scan_predicate_classify(const struct scan_predicate *p,
                                          const struct scan_cursor *c);
/* False if a Bloom filter index rules out every row. */
bool scan_predicate_may_match(const struct scan_predicate *p, struct scan_cursor *c);
/* Clears the rows that do not pass. A page that cannot be read fails the cursor. */
void scan_predicate_apply(const struct scan_predicate *p, struct scan_cursor *c, uint64_t *mask);

#endif
