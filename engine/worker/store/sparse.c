#include "engine/worker/store/sparse.h"

#include <errno.h>
#include <fcntl.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/fd.h"

/* The mode says whether a file can be trusted after a crash. */
enum { MODE = 0600, MODE_FILLING = 0700, MODE_DAMAGED = 0610, COPY_BYTES = 256 * 1024 };
/* The bytes that are locked. Every running fill shares LOCK_FILLS; the last two are followed by the file's offsets. */
enum { LOCK_MODE, LOCK_FILLS, LOCK_CLAIMS };
#define LOCK_CONTENT ((int64_t)1 << 61)

static bool lock_bytes(int fd, int command, short type, int64_t at, int64_t len)
{
	struct flock bytes = { .l_type = type, .l_whence = SEEK_SET, .l_start = at, .l_len = len };
	return TEMP_FAILURE_RETRY(fcntl(fd, command, &bytes)) == 0;
}

static bool lock_content(int fd, short type, struct s3_range r)
{
	return lock_bytes(fd, F_OFD_SETLKW, type, LOCK_CONTENT + r.at, MAX(r.end - r.at, 1));
}

bool store_sparse_claim(int fd, int64_t at, int64_t len)
{
	return lock_bytes(fd, F_OFD_SETLK, F_WRLCK, LOCK_CLAIMS + at, len) || errno != EAGAIN;
}

bool store_sparse_torn(const struct stat *st)
{
	return (st->st_mode & 0777) == MODE_FILLING || store_sparse_damaged(st);
}

bool store_sparse_damaged(const struct stat *st)
{
	return (st->st_mode & 0777) == MODE_DAMAGED;
}

static bool is_sound(int fd)
{
	struct stat st;
	return fstat(fd, &st) == 0 && !store_sparse_damaged(&st);
}

bool store_sparse_works(const char *dir)
{
	enum { AT = 64 * STORE_SPARSE_BLOCK };
	autofree char *path = xasprintf("%s/holes", dir);
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, MODE);
	bool works = fd >= 0 && ftruncate(fd, 2 * (off_t)AT) == 0 && pwrite(fd, "x", 1, AT) == 1 &&
	             lseek(fd, 0, SEEK_DATA) == AT &&
	             lseek(fd, AT, SEEK_HOLE) == AT + STORE_SPARSE_BLOCK &&
	             lock_content(fd, F_WRLCK, (struct s3_range){ 0, 1 });
	(void)unlink(path);
	return works;
}

void store_holes_release(struct store_holes *h)
{
	vec_free(&h->ranges);
	h->bytes = 0;
}

static void add_hole(struct store_holes *h, struct s3_range hole)
{
	if (hole.at >= hole.end)
		return;
	vec_push(&h->ranges, hole);
	h->bytes += hole.end - hole.at;
}

static void find_holes(int fd, struct s3_range r, struct store_holes *out)
{
	while (r.at < r.end) {
		off_t hole = lseek(fd, r.at, SEEK_HOLE);
		if (hole >= r.end)
			return;
		off_t data = hole < 0 ? -1 : lseek(fd, hole, SEEK_DATA);
		int64_t end = data <= hole ? r.end : MIN(data, r.end);
		add_hole(out, (struct s3_range){ MAX(hole, r.at), end });
		r.at = end;
	}
}

void store_sparse_holes(int fd, struct s3_range range, struct store_holes *out)
{
	if (lock_content(fd, F_RDLCK, range) && is_sound(fd))
		find_holes(fd, range, out);
	else
		add_hole(out, range);
	(void)lock_content(fd, F_UNLCK, range);
}

bool store_sparse_has(int fd, int64_t at, int64_t end)
{
	struct store_holes holes = { 0 };
	store_sparse_holes(fd, (struct s3_range){ at, end }, &holes);
	bool has = !holes.bytes;
	store_holes_release(&holes);
	return has;
}

static bool copy(int fd, int from, const struct store_holes *holes)
{
	char *bytes = xmalloc(COPY_BYTES);
	bool ok = true;
	for (size_t i = 0; i < holes->ranges.n; i++) {
		for (struct s3_range r = holes->ranges.v[i]; ok && r.at < r.end;
		     r.at += COPY_BYTES) {
			ssize_t n = MIN(r.end - r.at, COPY_BYTES);
			errno = ENOSPC; /* a short write sets none */
			ok = pread(from, bytes, (size_t)n, r.at) == n &&
			     pwrite(fd, bytes, (size_t)n, r.at) == n;
		}
	}
	free(bytes);
	return ok;
}

static bool punch(int fd, const struct store_holes *holes)
{
	for (size_t i = 0; i < holes->ranges.n; i++) {
		struct s3_range r = holes->ranges.v[i];
		if (fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, r.at,
		              roundup(r.end, STORE_SPARSE_BLOCK) - r.at) < 0)
			return false;
	}
	return true;
}

static bool begin_fill(int fd)
{
	bool ok = lock_bytes(fd, F_OFD_SETLKW, F_WRLCK, LOCK_MODE, 1) && is_sound(fd) &&
	          fchmod(fd, MODE_FILLING) == 0 &&
	          lock_bytes(fd, F_OFD_SETLKW, F_RDLCK, LOCK_FILLS, 1);
	(void)lock_bytes(fd, F_OFD_SETLK, F_UNLCK, LOCK_MODE, 1);
	return ok;
}

/* Each fill syncs before it ends, so the last one finds the whole file durable. */
static void end_fill(int fd, bool intact)
{
	bool locked = lock_bytes(fd, F_OFD_SETLKW, F_WRLCK, LOCK_MODE, 1);
	if (!intact)
		(void)fchmod(fd, MODE_DAMAGED);
	else if (locked && lock_bytes(fd, F_OFD_SETLK, F_WRLCK, LOCK_FILLS, 1) && is_sound(fd))
		(void)fchmod(fd, MODE);
	(void)lock_bytes(fd, F_OFD_SETLK, F_UNLCK, LOCK_MODE, LOCK_FILLS + 1);
}

static struct s3_range span_of(const struct store_holes *holes)
{
	struct s3_range span = holes->ranges.n ? holes->ranges.v[0] : (struct s3_range){ 0 };
	for (size_t i = 1; i < holes->ranges.n; i++)
		span = (struct s3_range){ MIN(span.at, holes->ranges.v[i].at),
			                  MAX(span.end, holes->ranges.v[i].end) };
	return span;
}

int store_sparse_fill(int fd, int from, const struct store_holes *holes, struct err *err)
{
	static const char failed[] = "could not write to the data cache";
	struct store_holes left = { 0 }; /* what others have filled meanwhile may be in use */
	const struct s3_range span = span_of(holes);
	if (!begin_fill(fd))
		return err_set(err, -EIO, "%s", failed);
	bool locked = lock_content(fd, F_WRLCK, span);
	for (size_t i = 0; locked && i < holes->ranges.n; i++)
		find_holes(fd, holes->ranges.v[i], &left);
	int rc = locked && copy(fd, from, &left) ? 0 : err_errno(err, "%s", failed);
	bool intact = rc == 0 || punch(fd, &left);
	if (intact) /* readers do not wait for the disk */
		(void)lock_content(fd, F_UNLCK, span);
	if (intact && fdatasync(fd) < 0) {
		intact = false;
		rc = err_errno(err, "%s", failed);
	}
	end_fill(fd, intact);
	(void)lock_content(fd, F_UNLCK, span);
	store_holes_release(&left);
	return rc;
}
