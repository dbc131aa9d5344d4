#include "engine/common/formats/parquet_sums.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "engine/common/formats/parquet.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"

#define MAGIC "RoostCRC"

enum { BATCH_BLOCKS = 16, BATCH_BYTES = BATCH_BLOCKS * PARQUET_BLOCK };

struct trailer {
	uint32_t crc; /* of the tail, without these four bytes */
	int64_t table_at;
	char magic[sizeof(MAGIC) - 1];
} __attribute__((packed));
_Static_assert(sizeof(struct trailer) == PARQUET_SUMS_TRAILER, "stored format");

uint32_t parquet_block_sum(int64_t block, const void *bytes, size_t len)
{
	const uint32_t crc = crc32c((uint32_t)block, bytes, len);
	return crc ? crc : 1;
}

static struct parquet_sums layout_of(int64_t table_at)
{
	const int64_t blocks = table_at / PARQUET_BLOCK;
	return (struct parquet_sums){ blocks * PARQUET_BLOCK, table_at,
		                      table_at + blocks * (int64_t)sizeof(uint32_t) };
}

static bool read_at(int fd, void *to, int64_t len, int64_t at)
{
	errno = EIO; /* a short read sets none */
	return pread(fd, to, (size_t)len, at) == len;
}

static bool write_at(int fd, const void *from, int64_t len, int64_t at)
{
	errno = ENOSPC;
	return pwrite(fd, from, (size_t)len, at) == len;
}

static bool add_crc(int fd, int64_t at, int64_t end, uint32_t *crc)
{
	char bytes[BATCH_BYTES];
	for (; at < end; at += BATCH_BYTES) {
		const int64_t n = MIN(end - at, BATCH_BYTES);
		if (!read_at(fd, bytes, n, at))
			return false;
		*crc = crc32c(*crc, bytes, (size_t)n);
	}
	return true;
}

static bool tail_crc(int fd, int64_t size, const struct parquet_sums *s, uint32_t *ret)
{
	*ret = 0;
	return add_crc(fd, s->tail_at, s->trailer_at, ret) &&
	       add_crc(fd, s->trailer_at + (int64_t)sizeof(*ret), size, ret);
}

static bool write_table(int fd, const struct parquet_sums *s)
{
	const int64_t blocks = s->tail_at / PARQUET_BLOCK;
	autofree uint32_t *table = xcalloc((size_t)blocks + 1, sizeof(*table));
	char bytes[BATCH_BLOCKS][PARQUET_BLOCK];
	for (int64_t i = 0; i < blocks; i++) {
		const int64_t at = i * PARQUET_BLOCK;
		if (i % BATCH_BLOCKS == 0 &&
		    !read_at(fd, bytes, MIN(s->tail_at - at, BATCH_BYTES), at))
			return false;
		table[i] = parquet_block_sum(i, bytes[i % BATCH_BLOCKS], PARQUET_BLOCK);
	}
	return write_at(fd, table, s->trailer_at - s->table_at, s->table_at);
}

int parquet_sums_add(const char *path, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_NOFOLLOW | O_CLOEXEC);
	int64_t size = fd < 0 ? -1 : lseek(fd, 0, SEEK_END), footer_bytes = 0;
	if (size < 0)
		return err_errno(err, "open");
	int rc = parquet_footer_bytes(fd, size, &footer_bytes, err);
	if (rc < 0)
		return rc;
	const struct parquet_sums s = layout_of(size - footer_bytes);
	const int64_t footer_at = s.trailer_at + PARQUET_SUMS_TRAILER;
	struct trailer trailer = { .table_at = s.table_at };
	autofree char *footer = xmalloc((size_t)footer_bytes);
	uint32_t crc;
	memcpy(trailer.magic, MAGIC, sizeof(trailer.magic));
	bool ok = read_at(fd, footer, footer_bytes, s.table_at) && write_table(fd, &s) &&
	          write_at(fd, &trailer, sizeof(trailer), s.trailer_at) &&
	          write_at(fd, footer, footer_bytes, footer_at) &&
	          tail_crc(fd, footer_at + footer_bytes, &s, &crc) &&
	          write_at(fd, &crc, sizeof(crc), s.trailer_at);
	return ok ? 0 : err_errno(err, "could not add checksums");
}

int parquet_sums_find(int fd, int64_t footer_at, struct parquet_sums *ret, struct err *err)
{
	const int64_t at = footer_at - PARQUET_SUMS_TRAILER;
	struct trailer t;
	if (at < 0)
		return PARQUET_NO_SUMS;
	if (!read_at(fd, &t, sizeof(t), at))
		return err_errno(err, "read");
	/* Another writer's last value may end like a trailer, but hardly with the right offset. */
	if (memcmp(t.magic, MAGIC, sizeof(t.magic)) != 0 || t.table_at <= 0 || t.table_at > at ||
	    layout_of(t.table_at).trailer_at != at)
		return PARQUET_NO_SUMS;
	*ret = layout_of(t.table_at);
	return 0;
}

int parquet_sums_verify_tail(int fd, int64_t size, const struct parquet_sums *s, struct err *err)
{
	uint32_t stored, computed;
	if (!read_at(fd, &stored, sizeof(stored), s->trailer_at) ||
	    !tail_crc(fd, size, s, &computed))
		return err_errno(err, "read");
	return stored == computed ? 0 : err_set(err, -EBADMSG, "its footer has a wrong checksum");
}
