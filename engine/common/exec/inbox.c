#include "engine/common/exec/inbox.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/resource.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/log.h"

enum { CHUNK = 1 << 20 };

static struct {
	int writer, reader;
	_Atomic uint32_t last_slot;
	_Atomic int64_t used;
} inbox = { -1, -1, 0, 0 };

static void create(void)
{
	struct rlimit size;
	if (getrlimit(RLIMIT_FSIZE, &size) < 0 || size.rlim_cur != RLIM_INFINITY)
		return; /* the offsets are far beyond any limit */
	_cleanup_(fd_closep) int writer = memfd_create("roost-inbox", MFD_CLOEXEC);
	autofree char *path = xasprintf("/proc/self/fd/%d", writer);
	_cleanup_(fd_closep) int reader = open(path, O_RDONLY | O_CLOEXEC);
	/* Above the numbers that a child's descriptors get. */
	inbox.reader = reader < 0 ? -1 : fcntl(reader, F_DUPFD_CLOEXEC, EXEC_INBOX_FD + 1);
	if (inbox.reader < 0)
		log_warn("no shared memory for exchange input; it is written to disk instead");
	else
		inbox.writer = TAKE_FD(writer);
}

int exec_inbox_fd(void)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;
	(void)pthread_once(&once, create);
	return inbox.reader;
}

/* Each part has a range of its own, which comes round again only after 2^32 others. */
bool exec_inbox_add(struct exec_inbox_part *p, const void *data, size_t len, int64_t capacity)
{
	if (exec_inbox_fd() < 0 || len > (size_t)(EXEC_INBOX_PART_BYTES - p->bytes))
		return false;
	if (!p->bytes)
		p->at = (1 + (int64_t)inbox.last_slot++) * EXEC_INBOX_PART_BYTES;
	if ((inbox.used += (int64_t)len) <= capacity &&
	    pwrite(inbox.writer, data, len, p->at + p->bytes) == (ssize_t)len) {
		p->bytes += (int64_t)len;
		return true;
	}
	inbox.used -= (int64_t)len;
	return false;
}

static int read_part(void *arg, uint64_t offset, void *to, size_t len, struct err *err)
{
	const struct exec_inbox_part *p = arg;
	if (offset > (uint64_t)p->bytes || len > (uint64_t)p->bytes - offset)
		return err_set(err, -EBADMSG, "exchange input is cut short");
	ssize_t n = pread64(inbox.reader < 0 ? EXEC_INBOX_FD : inbox.reader, to, len,
	                    p->at + (int64_t)offset);
	return n == (ssize_t)len ? 0 : err_set(err, -EBADMSG, "cannot read exchange input");
}

int exec_inbox_save(const struct exec_inbox_part *p, const char *path, struct err *err)
{
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	autofree char *chunk = p->bytes ? xmalloc(CHUNK) : NULL;
	int rc = fd < 0 ? err_errno(err, "%s", path) : 0;
	for (int64_t at = 0; rc == 0 && at < p->bytes; at += CHUNK) {
		size_t len = (size_t)MIN(p->bytes - at, CHUNK);
		rc = read_part((void *)(uintptr_t)p, (uint64_t)at, chunk, len, err);
		if (rc == 0)
			rc = fd_write_all(fd, chunk, len, err);
	}
	return rc < 0 ? rc : TAKE_FD(fd);
}

void exec_inbox_free(struct exec_inbox_part *p)
{
	if (p->at)
		(void)fallocate(inbox.writer, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, p->at,
		                EXEC_INBOX_PART_BYTES);
	inbox.used -= p->bytes;
	*p = (struct exec_inbox_part){ 0 };
}

int exec_inbox_open(const struct exec_inbox_part *p, struct xchg_reader **ret, struct err *err)
{
	const struct xchg_source source = { read_part, (void *)(uintptr_t)p, (uint64_t)p->bytes };
	return xchg_reader_new(&source, NULL, ret, err);
}
