#include "lib/base/rolling.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/fd.h"
#include "lib/base/mem.h"

enum { DAY_MS = 86400 * 1000, FILES_PER_QUOTA = 8, DAYS_MAX = 10000 };

struct rolling {
	pthread_mutex_t lock;
	char *path;
	struct rolling_limits limits;
	int fd;
	int64_t quota; /* from volume_percent */
	int64_t written_ms;
	unsigned evicted;
};

static char *numbered(const struct rolling *r, int number)
{
	return number ? xasprintf("%s.%d", r->path, number) : xstrdup(r->path);
}

static int64_t file_bytes(const struct rolling *r)
{
	return MIN(r->limits.file_bytes, r->quota / FILES_PER_QUOTA);
}

/* The small files of daily rotation must not displace lines that are within the limits of age and size. */
static int most_files(const struct rolling *r)
{
	const int64_t days = r->limits.max_age_ms ? r->limits.max_age_ms / DAY_MS + 1 : 0;
	return r->limits.files + (int)MIN(days, DAYS_MAX);
}

static int open_current(struct rolling *r, struct err *err)
{
	struct stat st;
	struct statvfs fs;
	r->fd = open(r->path, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, r->limits.mode);
	if (r->fd < 0 || fstat(r->fd, &st) < 0)
		return err_errno(err, "%s", r->path);
	r->written_ms = (int64_t)st.st_mtime * 1000;
	if (r->limits.volume_percent && fstatvfs(r->fd, &fs) == 0 && fs.f_blocks)
		r->quota = (int64_t)(fs.f_blocks * fs.f_frsize) / 100 * r->limits.volume_percent;
	if (r->limits.is_stderr) {
		(void)dup2(r->fd, STDOUT_FILENO);
		(void)dup2(r->fd, STDERR_FILENO);
	}
	return 0;
}

static void prune(struct rolling *r)
{
	const int64_t oldest_ms = r->limits.max_age_ms ? clock_real_ms() - r->limits.max_age_ms : 0;
	int64_t bytes = file_bytes(r);
	for (int i = 1;; i++) {
		autofree char *path = numbered(r, i);
		struct stat st;
		if (stat(path, &st) < 0) {
			if (i >= most_files(r))
				return;
			continue;
		}
		bytes += st.st_size;
		const bool surplus =
			i >= most_files(r) ||
			(i >= r->limits.files && bytes / r->limits.files > r->limits.file_bytes);
		const bool expired = st.st_mtime < oldest_ms / 1000;
		if ((surplus || bytes > r->quota || expired) && unlink(path) == 0)
			r->evicted += oldest_ms && !expired;
	}
}

static bool exists(const struct rolling *r, int number)
{
	autofree char *path = numbered(r, number);
	return fd_exists(path);
}

/* Only files below the first gap move, so a rotation that fails and is repeated deletes nothing more. */
static void rotate(struct rolling *r)
{
	int gap = 0;
	while (gap < most_files(r) && exists(r, gap))
		gap++;
	for (int i = gap; i > 0; i--) {
		autofree char *from = numbered(r, i - 1), *to = numbered(r, i);
		if (rename(from, to) < 0)
			break;
	}
	fd_closep(&r->fd);
	prune(r);
}

/* Makes r->fd a file that takes so many more bytes. An administrator may have truncated or deleted it. */
static int prepare(struct rolling *r, int64_t more, struct err *err)
{
	struct stat st;
	const bool new_day =
		r->limits.max_age_ms && clock_real_ms() / DAY_MS > r->written_ms / DAY_MS;
	if (r->fd < 0 || fstat(r->fd, &st) < 0 || !st.st_nlink)
		fd_closep(&r->fd);
	else if (st.st_size && (new_day || st.st_size + more > file_bytes(r)))
		rotate(r);
	return r->fd < 0 ? open_current(r, err) : 0;
}

static int append(struct rolling *r, struct str line, struct err *err)
{
	const off_t end = lseek(r->fd, 0, SEEK_END);
	int rc = fd_write_all(r->fd, line.p, line.len, err);
	if (rc == 0)
		r->written_ms = clock_real_ms();
	else if (ftruncate(r->fd, end) < 0)
		fd_closep(&r->fd);
	return rc;
}

int rolling_write(struct rolling *r, struct str line, struct err *err)
{
	(void)pthread_mutex_lock(&r->lock);
	int rc = prepare(r, (int64_t)line.len, err);
	if (rc == 0)
		rc = append(r, line, err);
	(void)pthread_mutex_unlock(&r->lock);
	return rc;
}

void rolling_expire(struct rolling *r)
{
	(void)pthread_mutex_lock(&r->lock);
	(void)prepare(r, 0, &(struct err)ERR_INIT);
	prune(r);
	(void)pthread_mutex_unlock(&r->lock);
}

unsigned rolling_take_evicted(struct rolling *r)
{
	(void)pthread_mutex_lock(&r->lock);
	const unsigned evicted = r->evicted;
	r->evicted = 0;
	(void)pthread_mutex_unlock(&r->lock);
	return evicted;
}

void rolling_resize(struct rolling *r, int64_t file_bytes, int files)
{
	(void)pthread_mutex_lock(&r->lock);
	r->limits.file_bytes = file_bytes;
	r->limits.files = files;
	(void)pthread_mutex_unlock(&r->lock);
}

int rolling_open(const char *path, const struct rolling_limits *limits, struct rolling **ret,
                 struct err *err)
{
	struct rolling *r = xmalloc(sizeof(*r));
	*r = (struct rolling){ .path = xstrdup(path), .limits = *limits, .quota = INT64_MAX };
	(void)pthread_mutex_init(&r->lock, NULL);
	int rc = open_current(r, err);
	if (rc < 0)
		rolling_close(r);
	else
		*ret = r;
	return rc;
}

void rolling_close(struct rolling *r)
{
	if (!r)
		return;
	fd_closep(&r->fd);
	(void)pthread_mutex_destroy(&r->lock);
	free(r->path);
	free(r);
}
