/* A batch collects a leaf's values that are not NULL, in the form of a segment. A decoder adds those of one data page to it.
 *
 * Inputs are followed by SEGMENT_PADDING readable bytes. Thread: one.
 * Errors: false for malformed input, or if the batch's `bytes` overflows. */
#ifndef ROOST_ENGINE_PARQUET_VALUES_H
#define ROOST_ENGINE_PARQUET_VALUES_H

#include "engine/common/parquet/file_priv.h"
#include "engine/common/parquet/runs.h"

#define PARQUET_NO_TIME INT64_MIN /* an INT96 beyond PARQUET_TIME_MIN and PARQUET_TIME_MAX */

SEGMENT_INLINE int64_t parquet_nan(unsigned width)
{
	return width == 4 ? 0x7fc00000 : 0x7ff8000000000000;
}

/* From the sign-extended bits of a float to an integer of the same order, and back. */
SEGMENT_INLINE int64_t parquet_real_order(unsigned width, int64_t bits)
{
	return bits ^ (bits >> 63 & (width == 4 ? INT32_MAX : INT64_MAX));
}

/* A footer does not tell how unevenly long values are spread, nor what a dictionary expands to. */
enum { PARQUET_BATCH_BYTES = 48 << 20 };

struct parquet_dictionary {
	uint32_t entries;
	int64_t *ints; /* one of these two, if it has entries */
	struct segment_dictionary *strings;
};

struct parquet_batch {
	const struct parquet_leaf *leaf;
	/* Codes become strings when a value is not in the dictionary, and integers when one needs 128 bits. */
	enum { PARQUET_INTS, PARQUET_CODES, PARQUET_STRINGS } form;
	size_t n, capacity;
	int64_t *ints;
	uint32_t *codes, *offsets;             /* offsets: n + 1, into bytes */
	struct segment_dictionary *dictionary; /* of the codes; borrowed */
	struct buf bytes;
};

/* batch.c */
void parquet_batch_reset(struct parquet_batch *b); /* at first only `leaf` is set */
void parquet_batch_release(struct parquet_batch *b);
/* Makes room for n more values, which the functions that add them require. */
void parquet_batch_reserve(struct parquet_batch *b, size_t n);
/* These add PLAIN values, strings that are stored back to back, and entries of a dictionary. */
bool parquet_batch_plain(struct parquet_batch *b, struct bytes *in, size_t n);
bool parquet_batch_strings(struct parquet_batch *b, struct bytes *in, const uint64_t *lengths,
                           size_t n);
bool parquet_batch_codes(struct parquet_batch *b, const struct parquet_dictionary *d,
                         struct parquet_runs *codes, size_t n);
struct str parquet_batch_string(const struct parquet_batch *b,
                                size_t i); /* unless it has integers */
/* After adding values with this outcome: reports a failure, or text that is not UTF-8. */
int parquet_batch_check(const struct parquet_batch *b, bool decoded, struct err *err);
/* One PLAIN value, without padding, of a leaf that has no strings. */
bool parquet_number(const struct parquet_leaf *l, struct str plain, __int128 *ret);

/* page.c. The values become the rows that `valid` marks. Both are changed. The batch has room for all rows. */
struct segment_page *parquet_batch_page(struct parquet_batch *b, uint64_t *valid, uint32_t rows,
                                        struct segment_page_info *ret_zone);

/* decoder.c */
struct parquet_decoder {
	int64_t encoding;
	struct bytes in;
	const struct parquet_dictionary *dictionary; /* for PARQUET_DICTIONARY */
	/* Zero at first. */
	bool started;
	struct parquet_runs runs;
	struct parquet_deltas deltas, prefixes;
	size_t position;
	struct buf scratch; /* the owner frees it */
};
bool parquet_decoder_read(struct parquet_decoder *d, size_t n, struct parquet_batch *b);
bool parquet_decoder_skip(struct parquet_decoder *d, size_t n, struct parquet_batch *scratch);

#endif
