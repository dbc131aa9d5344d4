/* Objects in object storage, as a scan reads them (engine/common/exec/stream.h).
 *
 * An object's path is the same in every task and identifies its bytes. open(), fstat() and pread() work on it from any thread, and
 * return verified bytes or EIO; read() and mmap() do not work. The worker reports the cause of EIO.
 * Thread: safe. Each function accepts the path of an ordinary file too, which has no cached columns. */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_OBJECT_H
#define ROOST_ENGINE_EXECUTOR_SCAN_OBJECT_H

#include <stdbool.h>
#include <stdint.h>

/* Announces a range that will be read, without waiting. Announce ranges in the order of their use: the worker downloads them
 * a bounded distance ahead of the reads. */
void scan_object_prefetch(const char *path, int64_t at, int64_t end);

/* One file of a cached column. Its bytes are opaque to the worker, and need checksums of their own. */
struct scan_piece {
	const char *path; /* of the object */
	const char *
		column; /* a top-level column's name; "": a small record, which any object may have */
	uint64_t
		id; /* unique in the object: covers the leaf, the rows, the type and the format's version */
	bool replaces;    /* a new piece displaces one with the same id */
	bool speculative; /* True if a crowded data cache should reject the piece. */
};
/* A descriptor, or -1 if the piece is not cached. Between two calls it may be evicted, or replaced by a peer's copy. */
int scan_piece_open(const struct scan_piece *p);
/* Removes a damaged piece from the data cache. */
void scan_piece_discard(const struct scan_piece *p);
/* Returns the malloc'd path at which to write a new piece, without a sync, or NULL if the piece is not to be cached. */
char *scan_piece_begin(const struct scan_piece *p);
/* Moves that file into the data cache if it is complete and there is room, and deletes it otherwise. Call it before the task ends. */
void scan_piece_end(const struct scan_piece *p, const char *written, bool complete);

#endif
