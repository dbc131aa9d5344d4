/* Finds the byte ranges of columns from a Parquet file's footer.
 *
 * Thread: plain values. Limits: PARQUET_FOOTER_MAX bytes of footer, PARQUET_RANGES_MAX ranges.
 * Format: parquet.thrift of github.com/apache/parquet-format, in Thrift's compact protocol. */
#ifndef ROOST_ENGINE_FORMATS_PARQUET_H
#define ROOST_ENGINE_FORMATS_PARQUET_H

#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

enum {
	PARQUET_TAIL = 8, /* length of the footer and "PAR1" */
	PARQUET_ALIGN = 4096,
	PARQUET_NEAR = 64 * 1024, /* ranges that lie no further apart are one */
	PARQUET_FOOTER_MAX = 64 * 1024 * 1024,
	PARQUET_RANGES_MAX = 1 << 20,
};

/* In microseconds: the years 0 to 9999 in any time zone. An INT96 beyond them may have wrapped around, and is read as NULL. */
#define PARQUET_TIME_MIN INT64_C(-62167305600000000)
#define PARQUET_TIME_MAX INT64_C(253402387199999999)

struct parquet_range {
	int64_t at, end; /* aligned, but for the end of the file */
};

/* Footer and tail together, from the last PARQUET_TAIL bytes of a file; -EBADMSG when it is none of Parquet's. */
int parquet_footer(const char tail[PARQUET_TAIL], int64_t file_bytes, int64_t *ret,
                   struct err *err);

/* The same of an open file; and its footer without the tail, into an empty buffer. */
int parquet_footer_bytes(int fd, int64_t size, int64_t *ret, struct err *err);
int parquet_footer_read(int fd, int64_t size, struct buf *out, struct err *err);
/* Its columns, as field.h has them. Every reader takes types, conversions and the trust in statistics from this description. */
int parquet_fields(struct str footer, json_t **ret, struct err *err);
/* The same for a decoder. Each field also has `level`, the definition level from which it is not NULL, `millis`, and the numbers of
 * its SchemaElement, or -1: `physical`, `bytes` (type_length), `converted` and `logical`. */
int parquet_schema(struct str footer, json_t **ret, struct err *err);

enum { PARQUET_ALL = 1 };
/* What is read of the named columns, sorted and apart from each other; *ret is malloc'd. footer: without the tail.
 * PARQUET_ALL: that cannot be told (a column that is not there, or encrypted); -EBADMSG: broken. */
int parquet_ranges(struct str footer, int64_t file_bytes, const char *const *columns, size_t n,
                   struct parquet_range **ret, size_t *ret_n, struct err *err);

#endif
