/* How an executor, which has no network, reads objects on demand through its worker.
 *
 * A "run" request may have stream:{dir, token}. Some of its Parquet files are then stubs: sparse files of the object's size and of
 * mode EXEC_STUB_MODE that hold only a struct exec_stub. To read one, the executor opens a free lane, writes a struct exec_read
 * to the request FIFO, and receives exactly those bytes on the lane. The worker ends all reads by deleting the request FIFO. */
#ifndef ROOST_ENGINE_EXEC_STREAM_H
#define ROOST_ENGINE_EXEC_STREAM_H

#include <fcntl.h>
#include <stdint.h>

#define EXEC_REQUEST_FIFO "%s/reads"
#define EXEC_LANE_FIFO "%s/lane-%u"

enum {
	EXEC_LANES = 32,
	EXEC_READ_MAX = 64 * 1024 * 1024,
	EXEC_STUB_MODE = 0400,
	EXEC_TOKEN_LEN = 32,
	EXEC_POLL_MS = 20,
	/* With O_RDWR, open() does not wait for the peer and write() raises no SIGPIPE. */
	EXEC_FIFO_FLAGS = O_RDWR | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC,
};

struct exec_stub {
	char token[EXEC_TOKEN_LEN];
	uint32_t file;
};

struct exec_read {
	uint32_t file, lane;
	int64_t at, end;
};

#endif
