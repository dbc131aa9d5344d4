/* The checksums that Roost adds to the Parquet files it writes. They lie before the footer, where other readers ignore them:
 *
 *   row groups | a CRC-32C for each whole block of those | trailer | footer
 *
 * The trailer's own checksum covers the tail: everything after the last such block.
 * Thread: plain values. Errors: -EBADMSG for a damaged file; callers add its name. */
#ifndef ROOST_ENGINE_FORMATS_PARQUET_SUMS_H
#define ROOST_ENGINE_FORMATS_PARQUET_SUMS_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/err.h"

enum { PARQUET_BLOCK = 4096, PARQUET_SUMS_TRAILER = 20, PARQUET_NO_SUMS = 1 };

struct parquet_sums {
	int64_t tail_at, table_at, trailer_at; /* all 0: the file has none */
};

/* Never 0. It includes the block's number, so a misplaced block is detected too. */
uint32_t parquet_block_sum(int64_t block, const void *bytes, size_t len);
/* Rewrites the end of a complete Parquet file. */
int parquet_sums_add(const char *path, struct err *err);
/* Reads only the PARQUET_SUMS_TRAILER bytes before the footer. 0 or PARQUET_NO_SUMS. */
int parquet_sums_find(int fd, int64_t footer_at, struct parquet_sums *ret, struct err *err);
int parquet_sums_verify_tail(int fd, int64_t size, const struct parquet_sums *s, struct err *err);

#endif
