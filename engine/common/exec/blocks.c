/* Reads use pread64(), since roost-duck replaces pread(). */
#include "engine/common/exec/blocks.h"

#include <errno.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "engine/common/exec/stream.h"
#include "lib/base/fd.h"

/* A batch is verified while it is in the CPU's cache. */
enum { BATCH_BLOCKS = 64, BATCH_BYTES = BATCH_BLOCKS * EXEC_BLOCK };

struct header {
	struct parquet_sums layout;
	uint64_t crc;
};

void exec_holes_release(struct exec_holes *h)
{
	vec_free(&h->ranges);
	h->bytes = 0;
}

int exec_blocks_open(const char *path, int64_t size, bool writes, struct exec_blocks *ret,
                     struct err *err)
{
	const int flags = (writes ? O_RDWR | O_CREAT : O_RDONLY) | O_CLOEXEC;
	autofree char *data_path = exec_object_file(path, EXEC_DATA_SUFFIX),
		      *sums_path = exec_object_file(path, EXEC_SUMS_SUFFIX);
	_cleanup_(fd_closep) int data = open(data_path, flags, 0600);
	int sums = data < 0 ? -1 : open(sums_path, flags, 0600);
	if (sums < 0)
		return err_errno(err, "could not open %s", data < 0 ? data_path : sums_path);
	*ret = (struct exec_blocks){ TAKE_FD(data), sums, size };
	return 0;
}

void exec_blocks_close(struct exec_blocks *b)
{
	fd_closep(&b->data);
	fd_closep(&b->sums);
}

struct s3_range exec_blocks_around(const struct exec_blocks *b, int64_t at, int64_t end)
{
	return (struct s3_range){ MAX(at, 0) / EXEC_BLOCK * EXEC_BLOCK,
		                  MIN(roundup(end, EXEC_BLOCK), b->size) };
}

static off_t sum_offset(int64_t at)
{
	return (off_t)sizeof(struct header) + at / EXEC_BLOCK * (off_t)sizeof(uint32_t);
}

static void read_sums(const struct exec_blocks *b, int64_t at, uint32_t out[BATCH_BLOCKS])
{
	const size_t bytes = BATCH_BLOCKS * sizeof(*out);
	const ssize_t n = pread64(b->sums, out, bytes, sum_offset(at));
	memset((char *)out + MAX(n, 0), 0, bytes - (size_t)MAX(n, 0));
}

static enum exec_found read_batch(const struct exec_blocks *b, int64_t at, int64_t len, char *to)
{
	uint32_t sums[BATCH_BLOCKS];
	read_sums(b, at, sums);
	for (int64_t i = 0; i < len; i += EXEC_BLOCK)
		if (!sums[i / EXEC_BLOCK])
			return EXEC_MISSING;
	if (len <= 0 || pread64(b->data, to, (size_t)len, at) != len)
		return EXEC_DAMAGED;
	for (int64_t i = 0; i < len; i += EXEC_BLOCK)
		if (sums[i / EXEC_BLOCK] != parquet_block_sum((at + i) / EXEC_BLOCK, to + i,
		                                              (size_t)MIN(len - i, EXEC_BLOCK)))
			return EXEC_DAMAGED;
	return EXEC_INTACT;
}

enum exec_found exec_blocks_read(const struct exec_blocks *b, struct s3_range r, void *to)
{
	char edge[8 * EXEC_BLOCK];
	if (r.at < 0 || r.end > b->size)
		return EXEC_MISSING;
	for (int64_t at = r.at, n; at < r.end; at += n) {
		const struct s3_range rest = exec_blocks_around(b, at, r.end);
		char *out = to ? (char *)to + (at - r.at) : NULL;
		const bool direct = out && at == rest.at && r.end - at > (int64_t)sizeof(edge);
		const int64_t len =
			direct ? MIN((r.end - at) / EXEC_BLOCK * EXEC_BLOCK, BATCH_BYTES)
			       : MIN(rest.end - rest.at, (int64_t)sizeof(edge));
		const enum exec_found found = read_batch(b, rest.at, len, direct ? out : edge);
		if (found != EXEC_INTACT)
			return found;
		n = MIN(rest.at + len, r.end) - at;
		if (out && !direct)
			memcpy(out, edge + (at - rest.at), (size_t)n);
	}
	return EXEC_INTACT;
}

void exec_blocks_holes(const struct exec_blocks *b, struct s3_range r, struct exec_holes *out)
{
	uint32_t sums[BATCH_BLOCKS];
	r = exec_blocks_around(b, r.at, r.end);
	for (size_t i = 0; r.at < r.end; r.at += EXEC_BLOCK, i = (i + 1) % BATCH_BLOCKS) {
		if (i == 0)
			read_sums(b, r.at, sums);
		if (sums[i])
			continue;
		const struct s3_range hole = { r.at, MIN(r.at + EXEC_BLOCK, r.end) };
		if (out->ranges.n && out->ranges.v[out->ranges.n - 1].end == hole.at)
			out->ranges.v[out->ranges.n - 1].end = hole.end;
		else
			vec_push(&out->ranges, hole);
		out->bytes += hole.end - hole.at;
	}
}

static bool write_at(int fd, const void *from, size_t len, off_t at)
{
	errno = ENOSPC; /* a short write sets none */
	return pwrite(fd, from, len, at) == (ssize_t)len;
}

bool exec_blocks_mark(const struct exec_blocks *b, struct s3_range r, const uint32_t *sums)
{
	const size_t len = (size_t)(sum_offset(r.end + EXEC_BLOCK - 1) - sum_offset(r.at));
	autofree uint32_t *zeros = sums ? NULL : xcalloc(1, len + sizeof(*zeros));
	return write_at(b->sums, sums ? sums : zeros, len, sum_offset(r.at));
}

bool exec_blocks_get_layout(const struct exec_blocks *b, struct parquet_sums *ret)
{
	struct header h;
	if (pread64(b->sums, &h, sizeof(h), 0) != (ssize_t)sizeof(h) ||
	    h.crc != parquet_block_sum(0, &h.layout, sizeof(h.layout)))
		return false;
	*ret = h.layout;
	return true;
}

bool exec_blocks_set_layout(const struct exec_blocks *b, const struct parquet_sums *layout)
{
	const struct header h = { *layout, parquet_block_sum(0, layout, sizeof(*layout)) };
	return write_at(b->sums, &h, sizeof(h), 0);
}
