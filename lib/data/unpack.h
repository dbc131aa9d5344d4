/* Decompresses gzip, zlib, zstd, LZ4 frames and bzip2. Concatenated members form one file.
 *
 * Thread: one at a time for a file. Limits: a few hundred KB of memory, or up to 128 MB if a zstd frame requires it; `max` bytes
 * of output. */
#ifndef ROOST_DATA_UNPACK_H
#define ROOST_DATA_UNPACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"
#include "lib/base/str.h"

enum data_unpack {
	DATA_GZIP,
	DATA_DEFLATE,
	DATA_ZSTD,
	DATA_LZ4,
	DATA_BZIP2,
	DATA_RAW_DEFLATE /* only inside other formats */
};

/* By StarRocks' names, in any case: gzip, deflate, zstd, lz4_frame, bzip2 (also gz, zst, lz4, bz2). */
bool data_unpack_kind_of(const char *name, enum data_unpack *ret);

/* Takes what comes out, in pieces; what it fails with ends the file. */
typedef int (*data_unpack_to)(void *arg, const char *data, size_t len, struct err *err);

struct data_unpacker;
struct data_unpacker *data_unpack_new(enum data_unpack kind, int64_t max, data_unpack_to to,
                                      void *arg);
void data_unpack_free(struct data_unpacker *u);
/* The next bytes of the file. -EBADMSG: it is no such file; -E2BIG: more than max bytes come out. */
int data_unpack_add(struct data_unpacker *u, const char *data, size_t len, struct err *err);
/* There are no more; -EBADMSG: its end is missing. */
int data_unpack_end(struct data_unpacker *u, struct err *err);

DEFINE_CLEANUP(struct data_unpacker, data_unpack_free)

/* For a block of less than 4 GiB. Appends its contents; false if it is damaged, or they exceed max bytes or overflow `out`. */
bool data_unpack_block(enum data_unpack kind, struct str block, size_t max, struct buf *out);
/* The same for a known size above 0, which the contents must have. If `to` is NULL, it only checks that. */
bool data_unpack_exactly(enum data_unpack kind, struct str block, char *to, size_t bytes);

#endif
