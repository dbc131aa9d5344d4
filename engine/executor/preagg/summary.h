/* The stored forms of a summary and of its groupings; docs/design/summaries.md has the design.
 *
 * A grouping divides the values of one column into classes. A summary has a row for each combination of classes that occurs in one
 * file, with the states of some measures as 64-bit words. It names its groupings by their digests, so files share them.
 * Thread: read-only once parsed. Ownership: a parsed summary is one allocation. */
#ifndef ROOST_ENGINE_PREAGG_SUMMARY_H
#define ROOST_ENGINE_PREAGG_SUMMARY_H

#include "engine/common/segment/dictionary.h"
#include "engine/executor/preagg/packed.h"

enum {
	/* Raise it when a form, a name or the meaning of a word changes: data caches outlive a release. */
	PREAGG_SUMMARY_VERSION = 1,
	PREAGG_DIMENSIONS_MAX = 16,
	PREAGG_SUMMARY_WORDS_MAX = 128,
	PREAGG_SUMMARY_BYTES_MAX = 64 << 20, /* of either form */
	PREAGG_GROUPING_CODES_MAX = 1 << 21,
	PREAGG_NO_CLASS = UINT16_MAX, /* also the most classes of a grouping */
};

struct segment_digest preagg_digest(struct str bytes);

/* A grouping is this head, a class (u16) for each code, and then the values of the codes from 1 on, unless unit is set: each is a length
 * (u32) and a member of a table dictionary. Code 0 is NULL. Its digest is its checksum. */
struct preagg_grouping_head {
	int64_t min, unit; /* code n stands for min + (n - 1) * unit */
	uint32_t n_codes, n_classes;
};

/* Checks all of it but the digest. The results point into bytes. */
bool preagg_grouping_parse(struct str bytes, struct preagg_grouping_head *ret,
                           struct str *ret_classes, struct str *ret_values);
bool preagg_grouping_next(struct str *values, struct str *ret);
/* The bytes must be a valid grouping. */
struct preagg_grouping_head preagg_grouping_head_of(struct str bytes);

struct preagg_summary_head {
	struct segment_digest name;
	uint32_t rows, n_dimensions, n_words;
	uint32_t first; /* the dimension by which the rows are sorted */
	struct segment_digest groupings[PREAGG_DIMENSIONS_MAX];
	uint32_t n_classes[PREAGG_DIMENSIONS_MAX];
	uint8_t widths
		[PREAGG_SUMMARY_WORDS_MAX]; /* of signed values: 1, 2, 4 or 8 bytes; 0 if all are 0 */
};

struct preagg_summary {
	uint64_t owner; /* its user's */
	struct preagg_summary_head head;
	size_t bytes; /* of this allocation */
	const struct preagg_packed
		*classes[PREAGG_DIMENSIONS_MAX]; /* A class is a value's low 16 bits. */
	const struct preagg_packed *words[PREAGG_SUMMARY_WORDS_MAX];
	const uint32_t *starts; /* by class of the first dimension, and one more: its first row */
};

struct preagg_summary_rows {     /* The rows of a summary, in any order. */
	const uint16_t *classes; /* Each row has n_dimensions classes. */
	const uint64_t *const *cells;
	/* The position of each word in a cell, or SIZE_MAX if the word is always 0. */
	const size_t *places;
};
/* Writes the summary into an empty buffer, and computes the widths in `head` itself. */
void preagg_summary_write(struct preagg_summary_head head, struct preagg_summary_rows rows,
                          struct buf *out);
/* For free(); NULL if it is damaged. */
struct preagg_summary *preagg_summary_parse(struct str bytes);

#endif
