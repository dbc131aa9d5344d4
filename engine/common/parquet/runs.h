/* Parquet's two encodings of integer sequences (Encodings.md): the RLE and bit-packing hybrid, and DELTA_BINARY_PACKED.
 *
 * Inputs are followed by SEGMENT_PADDING readable bytes. Thread: plain values. Errors: false for malformed or exhausted input. */
#ifndef ROOST_ENGINE_PARQUET_RUNS_H
#define ROOST_ENGINE_PARQUET_RUNS_H

#include "engine/common/formats/bytes.h"

enum {
	PARQUET_STEP = 2048
}; /* values that are decoded at once, so that they stay in the CPU's cache */

struct parquet_runs {
	struct bytes in;
	unsigned bits; /* at most 32 */
	/* The current run. */
	const uint8_t *packed; /* NULL: it repeats `value` */
	uint32_t value;
	size_t at, end;
};

bool parquet_runs_read(struct parquet_runs *r, size_t n, uint32_t *out /* NULL: skips them */);
/* Marks the values that equal `max` in a cleared bitmap with a spare word, from bit `first` on, and counts them.
 * max needs all of r->bits. A greater value is malformed. */
bool parquet_runs_bitmap(struct parquet_runs *r, uint32_t max, size_t n, uint64_t *bitmap,
                         size_t first, size_t *ret_ones);

struct parquet_deltas {
	struct bytes in, widths; /* widths: of the block's remaining miniblocks */
	uint64_t left, last, min;
	size_t miniblocks, size;
	bool started;
	/* The current miniblock. */
	const uint8_t *packed;
	unsigned bits;
	size_t at, end;
};

bool parquet_deltas_init(struct parquet_deltas *d, struct bytes in);
/* At most PARQUET_STEP values. Of an INT32 only the low 32 bits count. */
bool parquet_deltas_read(struct parquet_deltas *d, size_t n, uint64_t *out);
/* What follows a sequence of which nothing has been read. */
struct bytes parquet_deltas_rest(struct parquet_deltas d);

#endif
