/* How an executor, which has no network, reads and writes objects through its worker.
 *
 * An object's files in the data cache share a base name:
 *   BASE.stub            one hole of the object's size, with mode EXEC_STUB_MODE. Requests name the object by this path.
 *   BASE.parquet, .sums  the blocks that have been downloaded (blocks.h)
 *   BASE.HEX.column      a piece of a cached column
 * A task pins only its stubs. The executor reads the other files itself, and asks the worker for what is missing or damaged.
 *
 * A "run" request may have stream:{dir, objects:[stub…], uncached:[stub…], making, uploads, crowded}. The executor writes each struct exec_call
 * to the call FIFO in dir. The worker replies on the call's lane, which it creates on first use: one byte of enum exec_reply, and then
 * the bytes of a read. It ends the stream by deleting the call FIFO. */
#ifndef ROOST_ENGINE_EXEC_STREAM_H
#define ROOST_ENGINE_EXEC_STREAM_H

#include <fcntl.h>
#include <inttypes.h>

#define EXEC_STUB_SUFFIX ".stub"
#define EXEC_DATA_SUFFIX ".parquet"
#define EXEC_SUMS_SUFFIX ".sums"
#define EXEC_PIECE_SUFFIX ".column"

#define EXEC_CALL_FIFO "%s/calls"
#define EXEC_LANE_FIFO "%s/lane-%u"
#define EXEC_UPLOAD_FILE "%s/upload-%" PRIu64
#define EXEC_UPLOAD_DIRECTORY EXEC_UPLOAD_FILE ".directory" /* holds that of its key, if any */
#define EXEC_DRAFT_PREFIX "piece-"
#define EXEC_DRAFT_FILE "%s/" EXEC_DRAFT_PREFIX "%" PRIx64 /* in `making`; high 32 bits: a pid */

enum {
	EXEC_LANES = 32,
	EXEC_READ_MAX = 8 * 1024 * 1024,
	EXEC_STUB_MODE = 0400,
	/* This bit is set in the highest byte of the ID of a piece that belongs to a summary. */
	EXEC_SUMMARY_TAG = 0x80,
	EXEC_POLL_MS = 20,
	/* With O_RDWR, open() does not wait for the peer and write() raises no SIGPIPE. */
	EXEC_FIFO_FLAGS = O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC,
};

enum exec_op {
	EXEC_READ,          /* a range; has a reply */
	EXEC_HAS_READ,      /* a range, from the data cache */
	EXEC_WILL_READ,     /* a range */
	EXEC_ADD_PIECE,     /* from the draft `file` */
	EXEC_DISCARD_PIECE, /* it is damaged */
	EXEC_UPLOAD,        /* `file`, counted from 0; the reply allows the next one */
	EXEC_REPLACE_PIECE, /* as EXEC_ADD_PIECE, also if the piece exists */
};

enum exec_reply { EXEC_REPLY_DONE, EXEC_REPLY_FAILED, EXEC_REPLY_ENDED };

struct exec_piece {
	uint64_t column; /* exec_column_hash() */
	uint64_t id;
};

struct exec_call {
	uint16_t op, lane;
	uint32_t object; /* counts through `objects` and then `uncached` */
	int64_t at, end;
	struct exec_piece piece;
	uint64_t file;
};

/* Ignores case. */
uint64_t exec_column_hash(const char *name);
/* From the path of an object's stub or data file, the malloc'd path of another of its files. */
char *exec_object_file(const char *path, const char *suffix);
char *exec_piece_file(const char *path, struct exec_piece piece);

#endif
