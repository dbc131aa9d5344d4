/* The bytes of the catalog's log: segments of records, and snapshots.
 *
 * Thread: plain values over borrowed bytes. Layout (little-endian):
 *   segment   "RLOG" u32 version | records
 *   record    of version 1, of an FE that always was alone: u32 len, u32 crc32c (of index and bytes), u64 index | len bytes
 *             of version 2: u32 len, u32 crc32c (of index, term and bytes), u64 index, u64 term | len bytes
 *   snapshot  "RSNP" u32 1, u64 index, u64 len, u32 crc32c (of index and bytes) | len bytes
 * Hostile bytes give -EBADMSG. */
#ifndef ROOST_ENGINE_META_LOG_FORMAT_H
#define ROOST_ENGINE_META_LOG_FORMAT_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/str.h"

#define META_LOG_SEGMENT "log-"
#define META_LOG_SNAPSHOT "snapshot-"
enum {
	META_LOG_ALONE = 1, /* the versions of a segment */
	META_LOG_TERMS = 2,
	META_LOG_SEGMENT_HEADER = 8,
	META_LOG_RECORD_HEADER = 16, /* 8 more with terms */
	META_LOG_SNAPSHOT_HEADER = 28,
	META_LOG_SEGMENT_MAX = 1024 * 1024 * 1024,
	META_LOG_SNAPSHOT_MAX = 1024 * 1024 * 1024,
};

struct meta_log_record {
	uint64_t index, term; /* term: 0 in version 1 */
	struct str bytes;
};
void meta_log_segment_header(uint32_t version, char out[META_LOG_SEGMENT_HEADER]);
void meta_log_encode(uint32_t version, const struct meta_log_record *r, struct buf *out);

struct meta_log_reader {
	struct str file;
	uint32_t version;
	size_t at;     /* after the last whole record */
	uint64_t last; /* its index */
	bool may_be_torn;
};
enum { META_LOG_END = 0, META_LOG_RECORD = 1 };
/* may_be_torn: the segment that was being written when the process ended: an unfinished record at its end is no
 * error but its end. What cannot be a crash's doing (a bad record before a good one) always is an error. */
void meta_log_reader_init(struct meta_log_reader *r, struct str file, bool may_be_torn);
int meta_log_reader_next(struct meta_log_reader *r, struct meta_log_record *ret, struct err *err);

int meta_log_snapshot_encode(uint64_t index, struct str bytes, struct buf *out, struct err *err);
int meta_log_snapshot_index(struct str file, uint64_t *ret, struct err *err); /* as it says */
int meta_log_snapshot_check(struct str file, uint64_t index, struct str *ret_bytes,
                            struct err *err);

#endif
