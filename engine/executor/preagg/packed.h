/* Columns of integers in little memory, with access by row. Each frame of 128 rows has the differences from its least value, in as many
 * bytes as the greatest needs. So a few large sums do not widen the others, and sorted classes take almost nothing.
 *
 * Thread: read-only once packed. Ownership: a column lies in its caller's memory. */
#ifndef ROOST_ENGINE_PREAGG_PACKED_H
#define ROOST_ENGINE_PREAGG_PACKED_H

#include <stddef.h>
#include <stdint.h>

struct preagg_plain { /* The values are signed, and need not be aligned. */
	const char *values;
	unsigned width; /* The bytes of a value: 1, 2, 4 or 8, or 0 if all values are 0. */
	size_t rows;    /* The row count, which is below 2^28. */
};

struct preagg_packed;

/* Returns the packed size, a multiple of 8. */
size_t preagg_packed_bytes(struct preagg_plain from);
/* Packs the column at *at, which is aligned to 8 bytes, and advances that by preagg_packed_bytes(). Width 0 gives NULL. */
const struct preagg_packed *preagg_pack(struct preagg_plain from, char **at);
/* The rows are in strictly ascending order. A column that is NULL has only zeros. */
void preagg_packed_gather(const struct preagg_packed *column, const uint32_t *rows, size_t n,
                          int64_t *restrict out);

#endif
