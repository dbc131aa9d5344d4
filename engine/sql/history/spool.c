#include "engine/sql/history/spool.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/mem.h"
#include "lib/base/vec.h"

/* A name is the time, the class and random digits. */
enum { TIME_DIGITS = 13, RANDOM_DIGITS = 8, NAME_LEN = TIME_DIGITS + 1 + RANDOM_DIGITS };
enum { VOLUME_PERCENT = 2, BATCHES_MIN = 4, ROW_BYTES = 16 * SQL_HISTORY_TEXT };

struct pending {
	struct sql_spool_batch batch; /* that takes new rows; no name: none */
	struct buf rows;
};

struct sql_spool {
	char *dir;
	int64_t quota, batch_bytes;
	atomic_bool disabled;
	_Atomic int64_t lost;
	pthread_mutex_t files_lock;        /* taken first */
	VEC(struct sql_spool_batch) files; /* the oldest first */
	pthread_mutex_t pending_lock;
	struct pending pending[SQL_HISTORY_CLASSES];
};

static char *path_of(const struct sql_spool *s, const struct sql_spool_batch *b)
{
	return xasprintf("%s/%s", s->dir, b->name);
}

static void adopt(struct sql_spool *s, const char *name)
{
	struct sql_spool_batch b = { 0 };
	struct stat st;
	if (strlen(name) != NAME_LEN || strspn(name, "0123456789abcdef") != NAME_LEN ||
	    str_to_i64((struct str){ name, TIME_DIGITS }, &b.ts) < 0)
		return;
	memcpy(b.name, name, NAME_LEN);
	b.class = name[TIME_DIGITS] == '0' ? SQL_HISTORY_ACTIVITY : SQL_HISTORY_DEFINITIONS;
	autofree char *path = path_of(s, &b);
	b.bytes = stat(path, &st) == 0 ? st.st_size : 0;
	vec_push(&s->files, b);
}

struct sql_spool *sql_spool_open(const char *dir)
{
	struct sql_spool *s = xcalloc(1, sizeof(*s));
	struct statvfs fs;
	autofree struct dirent **entries = NULL;
	s->dir = xstrdup(dir);
	pthread_mutex_init(&s->files_lock, NULL);
	pthread_mutex_init(&s->pending_lock, NULL);
	for (size_t i = 0; i < SQL_HISTORY_CLASSES; i++)
		s->pending[i].rows.max = SQL_SPOOL_BATCH_BYTES;
	(void)fd_mkdir_p(dir, 0750, &(struct err)ERR_INIT);
	s->quota = SQL_SPOOL_BYTES;
	if (statvfs(dir, &fs) == 0 && fs.f_blocks)
		s->quota =
			MIN(s->quota, (int64_t)(fs.f_blocks * fs.f_frsize) / 100 * VOLUME_PERCENT);
	s->batch_bytes = MIN(s->quota / BATCHES_MIN, SQL_SPOOL_BATCH_BYTES);
	const int n = scandir(dir, &entries, NULL, alphasort);
	for (int i = 0; i < n; i++) {
		adopt(s, entries[i]->d_name);
		free(entries[i]);
	}
	return s;
}

void sql_spool_close(struct sql_spool *s)
{
	if (!s)
		return;
	sql_spool_write(s);
	pthread_mutex_destroy(&s->files_lock);
	pthread_mutex_destroy(&s->pending_lock);
	vec_free(&s->files);
	free(s->dir);
	free(s);
}

void sql_spool_add(struct sql_spool *s, const struct sql_history_row *row)
{
	_cleanup_buf_ struct buf text = BUF_INIT(ROW_BYTES);
	if (s->disabled || !buf_reserve(&text, 500))
		return;
	sql_history_encode(row, &text);
	pthread_mutex_lock(&s->pending_lock);
	struct pending *p = &s->pending[row->class];
	if (!*p->batch.name) {
		p->batch = (struct sql_spool_batch){ .ts = row->end_ts, .class = row->class };
		(void)snprintf(p->batch.name, sizeof(p->batch.name), "%013lld%c",
		               (long long)row->end_ts, '0' + row->class);
		fd_random_hex(p->batch.name + TIME_DIGITS + 1, RANDOM_DIGITS / 2);
	}
	if (p->rows.len + NAME_LEN + text.len < p->rows.max) {
		(void)buf_add(&p->rows, p->batch.name, NAME_LEN);
		(void)buf_add(&p->rows, text.p, text.len);
	} else {
		s->lost += (int64_t)text.len;
	}
	pthread_mutex_unlock(&s->pending_lock);
}

/* == under files_lock ======================================================================================== */
static size_t find(const struct sql_spool *s, const struct sql_spool_batch *b)
{
	size_t at = 0;
	while (at < s->files.n && strcmp(s->files.v[at].name, b->name) != 0)
		at++;
	return at;
}

static void remove_at(struct sql_spool *s, size_t at)
{
	autofree char *path = path_of(s, &s->files.v[at]);
	(void)unlink(path);
	memmove(&s->files.v[at], &s->files.v[at + 1], (--s->files.n - at) * sizeof(*s->files.v));
}

static void evict(struct sql_spool *s, enum sql_history_class class)
{
	int64_t bytes = 0;
	for (size_t i = s->files.n; i--;) {
		if (s->files.v[i].class != class)
			continue;
		bytes += s->files.v[i].bytes;
		if (bytes > s->quota) {
			s->lost += s->files.v[i].bytes;
			remove_at(s, i);
		}
	}
}

/* Readers stop at b->bytes, and the next write replaces what a failed one has left. */
static void append(struct sql_spool *s, struct sql_spool_batch *b, struct str rows)
{
	autofree char *path = path_of(s, b);
	_cleanup_(fd_closep) int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0640);
	if (fd >= 0 && pwrite(fd, rows.p, rows.len, b->bytes) == (ssize_t)rows.len) {
		b->bytes += (int64_t)rows.len;
		return;
	}
	s->lost += (int64_t)rows.len;
	if (fd < 0 || ftruncate(fd, b->bytes) < 0)
		(void)fd_mkdir_p(s->dir, 0750, &(struct err)ERR_INIT);
}

/* Closes the current batch if it is full or began by that time. Returns the one that stays open. */
static struct sql_spool_batch write_class(struct sql_spool *s, enum sql_history_class class,
                                          int64_t close_ts)
{
	pthread_mutex_lock(&s->pending_lock);
	struct pending *p = &s->pending[class], taken = *p;
	p->rows = (struct buf)BUF_INIT(SQL_SPOOL_BATCH_BYTES);
	p->batch.bytes += (int64_t)taken.rows.len;
	if (p->batch.bytes >= s->batch_bytes || p->batch.ts <= close_ts)
		*p->batch.name = '\0';
	const struct sql_spool_batch current = p->batch;
	pthread_mutex_unlock(&s->pending_lock);
	if (taken.rows.len) {
		const size_t at = find(s, &taken.batch);
		taken.batch.bytes = 0;
		if (at == s->files.n)
			vec_push(&s->files, taken.batch);
		append(s, &s->files.v[at], buf_str(&taken.rows));
		evict(s, class);
	}
	buf_free(&taken.rows);
	return current;
}

/* == any thread ============================================================================================== */
void sql_spool_write(struct sql_spool *s)
{
	const int64_t yesterday = clock_real_ms() - SQL_HISTORY_DAY_MS;
	pthread_mutex_lock(&s->files_lock);
	(void)write_class(s, SQL_HISTORY_DEFINITIONS, yesterday);
	(void)write_class(s, SQL_HISTORY_ACTIVITY, yesterday);
	pthread_mutex_unlock(&s->files_lock);
}

void sql_spool_retain(struct sql_spool *s, int64_t days)
{
	const int64_t oldest = clock_real_ms() - (days + 1) * SQL_HISTORY_DAY_MS;
	s->disabled = !days;
	pthread_mutex_lock(&s->files_lock);
	for (size_t i = s->files.n; i--;)
		if (!days || s->files.v[i].ts < oldest)
			remove_at(s, i);
	pthread_mutex_unlock(&s->files_lock);
}

int64_t sql_spool_take_lost(struct sql_spool *s)
{
	return atomic_exchange(&s->lost, 0);
}

bool sql_spool_is_filling(struct sql_spool *s)
{
	int64_t bytes = 0;
	pthread_mutex_lock(&s->files_lock);
	for (size_t i = 0; i < s->files.n; i++)
		bytes += s->files.v[i].bytes;
	pthread_mutex_unlock(&s->files_lock);
	return bytes >= SQL_SPOOL_BATCH_BYTES;
}

static bool find_closed(struct sql_spool *s, int64_t close_ts, struct sql_spool_batch *ret)
{
	const struct sql_spool_batch current[] = { write_class(s, SQL_HISTORY_ACTIVITY, close_ts),
		                                   write_class(s, SQL_HISTORY_DEFINITIONS,
		                                               close_ts) };
	for (size_t i = 0; i < s->files.n; i++) {
		*ret = s->files.v[i];
		if (strcmp(ret->name, current[ret->class].name) != 0)
			return true;
	}
	return false;
}

bool sql_spool_next(struct sql_spool *s, int64_t age_ms, struct sql_spool_batch *ret)
{
	pthread_mutex_lock(&s->files_lock);
	/* While loads fail, batches grow instead of multiplying. */
	const bool found = find_closed(s, 0, ret) || find_closed(s, clock_real_ms() - age_ms, ret);
	pthread_mutex_unlock(&s->files_lock);
	return found;
}

int sql_spool_read(const struct sql_spool *s, const struct sql_spool_batch *b, struct buf *out,
                   struct err *err)
{
	autofree char *path = path_of(s, b);
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? 0 : err_errno(err, "%s", path);
	const size_t most = MIN((size_t)b->bytes, out->max - out->len);
	char *to = buf_reserve(out, most);
	const ssize_t n = to ? read(fd, to, most) : -1;
	if (n < 0)
		return err_errno(err, "%s", path);
	const char *last = memrchr(to, *SQL_HISTORY_ROW_END, (size_t)n);
	out->len += last ? (size_t)(last + 1 - to) : 0;
	out->p[out->len] = '\0';
	return 0;
}

void sql_spool_remove(struct sql_spool *s, const struct sql_spool_batch *b)
{
	pthread_mutex_lock(&s->files_lock);
	const size_t at = find(s, b);
	if (at < s->files.n)
		remove_at(s, at);
	pthread_mutex_unlock(&s->files_lock);
}

bool sql_spool_recent(struct sql_spool *s, struct buf *out)
{
	bool complete = true;
	sql_spool_write(s);
	pthread_mutex_lock(&s->files_lock);
	for (unsigned class = SQL_HISTORY_CLASSES; class --;) {
		for (size_t i = s->files.n; i--;) {
			const struct sql_spool_batch *b = &s->files.v[i];
			if (b->class == class)
				complete &= out->len + (size_t)b->bytes <= out->max &&
				            sql_spool_read(s, b, out, &(struct err)ERR_INIT) == 0;
		}
	}
	pthread_mutex_unlock(&s->files_lock);
	return complete;
}
