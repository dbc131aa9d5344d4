#include "engine/executor/output/handover.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/common/formats/parquet.h"
#include "engine/executor/scan/stream.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

enum { LEAST_BYTES = 64 * 1024 };

struct duck_handover {
	struct duck_session *task;
	const char *target;
	char *resolved; /* as the kernel names it, and a slash */
	bool parquet;
	/* Under the lock. */
	json_t *uploads;
	struct err err;
	unsigned busy;
	struct duck_handover *next;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t idle = PTHREAD_COND_INITIALIZER;
static struct duck_handover *running;
static atomic_int n_running;

int duck_handover_object(struct duck_session *task, json_t *object, struct err *err)
{
	int64_t upload = 0;
	if (data_get_int(object, "bytes", 0) < LEAST_BYTES)
		return 0;
	int rc = scan_stream_upload(&task->cancelled, data_text(object, "path"), STR_LIT(""),
	                            &upload, err);
	if (rc == 0)
		json_object_set_new(object, "upload", json_integer(upload));
	return rc < 0 ? rc : 0;
}

struct duck_handover *duck_handover_begin(struct duck_session *task, const char *target,
                                          bool parquet)
{
	autofree char *copy = xstrdup(target), *parent = realpath(dirname(copy), NULL);
	struct duck_handover *h = xmalloc(sizeof(*h));
	*h = (struct duck_handover){
		task,
		target,
		xasprintf("%s%s/", parent ? parent : copy, strrchr(target, '/')),
		parquet,
		json_object(),
		.err = ERR_INIT
	};
	pthread_mutex_lock(&lock);
	h->next = running;
	running = h;
	n_running++;
	pthread_mutex_unlock(&lock);
	return h;
}

json_t *duck_handover_end(struct duck_handover *h, struct err *err)
{
	pthread_mutex_lock(&lock);
	struct duck_handover **at = &running;
	while (*at != h)
		at = &(*at)->next;
	*at = h->next;
	n_running--;
	while (h->busy)
		pthread_cond_wait(&idle, &lock);
	pthread_mutex_unlock(&lock);
	json_t *uploads = h->uploads;
	if (h->err.code) {
		*err = h->err;
		json_decref(TAKE_PTR(uploads));
	}
	free(h->resolved);
	free(h);
	return uploads;
}

/* A statement that fails closes files without a footer. */
static int hand_over(const struct duck_handover *h, const char *path, int64_t size,
                     int64_t *ret_upload, struct err *err)
{
	_cleanup_buf_ struct buf footer = { 0 };
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || (h->parquet && parquet_footer_read(fd, size, &footer, NULL) < 0))
		return SCAN_STREAM_KEPT;
	const char *below = path + strlen(h->target) + 1;
	const struct str directory = { below, (size_t)(strrchr(path, '/') + 1 - below) };
	int rc = scan_stream_upload(&h->task->cancelled, path, directory, ret_upload, err);
	if (rc != 0)
		return rc;
	const uint32_t length = (uint32_t)footer.len;
	_cleanup_(fd_closep) int rest = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (rest < 0 || lseek(rest, size - PARQUET_TAIL - length, SEEK_SET) < 0)
		return err_errno(err, "%s", path);
	rc = fd_write_all(rest, footer.p, footer.len, err);
	if (rc == 0)
		rc = fd_write_all(rest, &length, sizeof(length), err);
	return rc < 0 ? rc : fd_write_all(rest, "PAR1", 4, err);
}

/* Only DuckDB opens these files with O_WRONLY. */
void duck_handover_closing(int fd)
{
	struct stat st;
	if (!n_running || (fcntl(fd, F_GETFL) & O_ACCMODE) != O_WRONLY || fstat(fd, &st) < 0 ||
	    st.st_size < LEAST_BYTES || !st.st_nlink)
		return;
	autofree char *link = xasprintf("/proc/self/fd/%d", fd), *name = xcalloc(PATH_MAX, 1);
	if (readlink(link, name, PATH_MAX - 1) < 0)
		return;
	pthread_mutex_lock(&lock);
	struct duck_handover *h = running;
	while (h && !str_starts(str_of(name), h->resolved))
		h = h->next;
	if (h)
		h->busy++;
	pthread_mutex_unlock(&lock);
	if (!h)
		return;
	autofree char *path = xasprintf("%s/%s", h->target, name + strlen(h->resolved));
	struct err err = ERR_INIT;
	int64_t upload = 0;
	int rc = hand_over(h, path, st.st_size, &upload, &err);
	if (rc < 0 && h->task->open)
		duckdb_interrupt(h->task->con);
	pthread_mutex_lock(&lock);
	if (rc == 0)
		json_object_set_new_nocheck(h->uploads, path, json_integer(upload));
	else if (rc < 0 && !h->err.code)
		h->err = err;
	h->busy--;
	pthread_cond_broadcast(&idle);
	pthread_mutex_unlock(&lock);
}
