#include "engine/catalog/log/log.h"

#include <dirent.h>
#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/catalog/log/log_format.h"
#include "engine/catalog/log/stats.h"
#include "engine/common/level/lock.h"
#include "lib/base/buf.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/fd_space.h"
#include "lib/base/log.h"
#include "lib/base/mem.h"
#include "lib/base/vec.h"

struct meta_log {
	pthread_mutex_t lock; /* of the segments */
	char *dir;
	struct level_lock dir_lock;
	int fd; /* of the segment that is appended to */
	char *segment;
	uint32_t version; /* of its format */
	uint64_t size;
	_Atomic uint64_t last;  /* index of the last record */
	_Atomic uint64_t bytes; /* of records since the last snapshot */
	atomic_bool failing;    /* the last append of a single FE did */
	bool broken;    /* a sync failed: what is on disk is unknown until it is read again */
	uint64_t until; /* not 0: it only reads another's files, up to this index */
	bool other;     /* while loading: the records are not those that led to the snapshot */
};

/* One of log-%020llu and snapshot-%020llu in the folder. */
struct entry {
	uint64_t index;
};
typedef VEC(struct entry) entries;

static int by_index(const void *a, const void *b)
{
	const struct entry *x = a, *y = b;
	return x->index < y->index ? -1 : x->index > y->index;
}

static int list(const char *dir, const char *prefix, entries *out, struct err *err)
{
	DIR *d = opendir(dir);
	if (!d)
		return err_errno(err, "%s", dir);
	for (struct dirent *e = readdir(d); e; e = readdir(d)) {
		uint64_t index = 0;
		if (str_starts(str_of(e->d_name), prefix) &&
		    str_to_u64(str_of(e->d_name + strlen(prefix)), &index) == 0)
			vec_push(out, (struct entry){ index });
	}
	closedir(d);
	if (out->n)
		qsort(out->v, out->n, sizeof(*out->v), by_index);
	return 0;
}

static char *path_of(const char *dir, const char *prefix, uint64_t index)
{
	return xasprintf("%s/%s%020llu", dir, prefix, (unsigned long long)index);
}

/* Deletes the files of that kind with an index below the limit; a left-over is deleted at the next chance. */
static void delete_below(const char *dir, const char *prefix, uint64_t limit)
{
	entries found = { 0 };
	struct err err = ERR_INIT;
	if (list(dir, prefix, &found, &err) == 0) {
		for (size_t i = 0; i < found.n && found.v[i].index < limit; i++) {
			autofree char *path = path_of(dir, prefix, found.v[i].index);
			(void)unlink(path);
		}
	}
	vec_free(&found);
}

/* Deletes the segments of which all records are up to index. */
static void delete_segments(struct meta_log *l, uint64_t index)
{
	entries found = { 0 };
	struct err err = ERR_INIT;
	if (list(l->dir, META_LOG_SEGMENT, &found, &err) == 0) {
		for (size_t i = 0; i + 1 < found.n && found.v[i + 1].index <= index + 1; i++) {
			autofree char *path = path_of(l->dir, META_LOG_SEGMENT, found.v[i].index);
			(void)unlink(path);
		}
	}
	vec_free(&found);
}

/* Opens segment log-<first>; a new one gets its header and its name synced into the folder. */
static int open_segment(struct meta_log *l, uint64_t first, uint32_t version, struct err *err)
{
	autofree char *path = path_of(l->dir, META_LOG_SEGMENT, first);
	_cleanup_(fd_closep) int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
	struct stat st;
	char header[META_LOG_SEGMENT_HEADER];
	if (fd < 0 || fstat(fd, &st) < 0)
		return err_errno(err, "%s", path);
	if (st.st_size > META_LOG_SEGMENT_HEADER) { /* one with records stays what it is */
		if (pread(fd, header, sizeof(header), 0) != (ssize_t)sizeof(header))
			return err_errno(err, "%s", path);
		memcpy(&version, header + 4, 4);
		version = le32toh(version);
	} else {
		meta_log_segment_header(version, header);
		if (ftruncate(fd, 0) < 0 ||
		    pwrite(fd, header, sizeof(header), 0) != (ssize_t)sizeof(header) ||
		    fdatasync(fd) < 0)
			return err_errno(err, "%s", path);
		int rc = fd_sync_dir(l->dir, err);
		if (rc < 0)
			return rc;
		st.st_size = META_LOG_SEGMENT_HEADER;
	}
	fd_closep(&l->fd);
	free(l->segment);
	l->fd = TAKE_FD(fd);
	l->segment = TAKE_PTR(path);
	l->size = (uint64_t)st.st_size;
	l->version = version;
	return 0;
}

static int load_snapshot(struct meta_log *l, uint64_t index, const struct meta_log_replay *replay,
                         struct err *err)
{
	autofree char *path = path_of(l->dir, META_LOG_SNAPSHOT, index);
	_cleanup_buf_ struct buf file = BUF_INIT(META_LOG_SNAPSHOT_MAX);
	int rc = fd_read_file(path, &file, err);
	if (rc < 0)
		return rc;
	struct str bytes;
	rc = meta_log_snapshot_check((struct str){ buf_cstr(&file), file.len }, index, &bytes, err);
	if (rc == 0)
		rc = replay->snapshot(replay->arg, index, bytes, err);
	if (rc < 0)
		return err_wrap(err, "%s", path);
	l->last = index;
	return 0;
}

/* A crash between a snapshot that came from elsewhere and the end of the records that it replaces leaves both. */
static bool is_passed(struct meta_log *l, const struct meta_log_record *r,
                      const struct meta_log_replay *replay)
{
	if (r->index == l->last && replay->term && r->term != replay->term(replay->arg))
		l->other = true;
	return l->other || r->index <= l->last;
}

static bool has_read_enough(const struct meta_log *l)
{
	return l->until && l->last >= l->until;
}

static int load_records(struct meta_log *l, struct meta_log_reader *r, const char *path,
                        const struct meta_log_replay *replay, struct err *err)
{
	struct meta_log_record record;
	int rc = 0;
	while (!has_read_enough(l) &&
	       (rc = meta_log_reader_next(r, &record, err)) == META_LOG_RECORD) {
		if (is_passed(l, &record, replay))
			continue;
		if (record.index != l->last + 1)
			return err_set(err, -EBADMSG, "%s: record %llu follows %llu", path,
			               (unsigned long long)record.index,
			               (unsigned long long)l->last);
		rc = replay->entry ? replay->entry(replay->arg, &record, err)
		                   : replay->record(replay->arg, record.index, record.bytes, err);
		if (rc < 0)
			break;
		l->last = record.index;
		l->bytes += record.bytes.len;
	}
	return rc < 0 ? err_wrap(err, "%s", path) : 0;
}

/* Replays one segment; the last one may end in a torn record, which is cut off. */
static int load_segment(struct meta_log *l, uint64_t first, bool is_last,
                        const struct meta_log_replay *replay, struct err *err)
{
	autofree char *path = path_of(l->dir, META_LOG_SEGMENT, first);
	_cleanup_buf_ struct buf file = BUF_INIT(META_LOG_SEGMENT_MAX);
	int rc = fd_read_file(path, &file, err);
	if (rc < 0)
		return rc;
	struct meta_log_reader r;
	meta_log_reader_init(&r, (struct str){ buf_cstr(&file), file.len }, is_last);
	rc = load_records(l, &r, path, replay, err);
	if (rc < 0)
		return rc;
	if (r.at < file.len && !l->until) {
		log_warn("file=%s cut off a record that a crash left unfinished, bytes=%zu", path,
		         file.len - r.at);
		if (truncate(path, (off_t)r.at) < 0)
			return err_errno(err, "%s", path);
	}
	return 0;
}

static int load_segments(struct meta_log *l, const struct meta_log_replay *replay, struct err *err)
{
	entries segments = { 0 };
	int rc = list(l->dir, META_LOG_SEGMENT, &segments, err);
	for (size_t i = 0; rc == 0 && i < segments.n && !has_read_enough(l); i++)
		rc = load_segment(l, segments.v[i].index, i + 1 == segments.n, replay, err);
	if (rc == 0 && l->other && !l->until)
		rc = meta_log_rebase(l, l->last, false, err);
	else if (rc == 0 && !l->until)
		rc = open_segment(l, segments.n ? segments.v[segments.n - 1].index : l->last + 1,
		                  META_LOG_ALONE, err);
	vec_free(&segments);
	return rc;
}

static int lock_dir(struct meta_log *l, struct err *err)
{
	int rc = level_lock_take(&l->dir_lock, l->dir, "LOCK", err);
	return rc == -EBUSY ? err_set(err, rc, "%s is in use by another roost-fe", l->dir) : rc;
}

void meta_log_seal(struct meta_log *l, int level)
{
	level_lock_seal(&l->dir_lock, level);
}

static int load(struct meta_log *l, const struct meta_log_replay *replay, struct err *err)
{
	entries snapshots = { 0 };
	int rc = list(l->dir, META_LOG_SNAPSHOT, &snapshots, err);
	if (rc == 0 && snapshots.n)
		rc = load_snapshot(l, snapshots.v[snapshots.n - 1].index, replay, err);
	vec_free(&snapshots);
	return rc < 0 ? rc : load_segments(l, replay, err);
}

int meta_log_open(const char *dir, const struct meta_log_replay *replay, struct meta_log **ret,
                  struct err *err)
{
	struct meta_log *l = xcalloc(1, sizeof(*l));
	l->dir = xstrdup(dir);
	l->fd = -1;
	pthread_mutex_init(&l->lock, NULL);
	int rc = fd_mkdir_p(l->dir, 0700, err);
	if (rc == 0)
		rc = lock_dir(l, err);
	if (rc == 0)
		rc = load(l, replay, err);
	if (rc < 0)
		meta_log_close(l);
	else
		*ret = l;
	return rc;
}

static int check_end(const struct meta_log *reader, struct err *err)
{
	if (reader->last >= reader->until)
		return 0;
	return err_set(err, -EAGAIN, "%s: the log ends before record %llu", reader->dir,
	               (unsigned long long)reader->until);
}

int meta_log_read(const struct meta_log *l, uint64_t index, const struct meta_log_replay *replay,
                  struct err *err)
{
	struct meta_log reader = { .dir = l->dir, .until = index };
	int rc = index ? load(&reader, replay, err) : 0;
	return rc < 0 ? rc : check_end(&reader, err);
}

int meta_log_read_after(const struct meta_log *l, uint64_t after, uint64_t index,
                        const struct meta_log_replay *replay, struct err *err)
{
	struct meta_log reader = { .dir = l->dir, .last = after, .until = index };
	int rc = index ? load_segments(&reader, replay, err) : 0;
	return rc < 0 ? rc : check_end(&reader, err);
}

void meta_log_close(struct meta_log *l)
{
	if (!l)
		return;
	fd_closep(&l->fd);
	level_lock_release(&l->dir_lock);
	pthread_mutex_destroy(&l->lock);
	free(l->segment);
	free(l->dir);
	free(l);
}

/* Appends what is encoded, whole or not at all. */
static int write_records(struct meta_log *l, const struct buf *encoded, struct err *err)
{
	if (l->broken)
		return err_set(err, -EIO, "%s: an earlier write failed; restart to recover",
		               l->segment);
	int64_t began = clock_mono_ms();
	if (lseek(l->fd, (off_t)l->size, SEEK_SET) < 0)
		return err_errno(err, "%s", l->segment);
	if (fd_write_all(l->fd, encoded->p, encoded->len, err) < 0) {
		/* Nothing was promised: take the piece back and stay usable (a full disk is freed again). */
		l->broken = ftruncate(l->fd, (off_t)l->size) < 0;
		(void)err_wrap(err, "%s", l->segment);
		return fd_space_explain(l->dir, err);
	}
	if (fdatasync(l->fd) < 0) {
		l->broken = true;
		return err_errno(err, "%s", l->segment);
	}
	l->size += encoded->len;
	meta_stat_write(clock_mono_ms() - began);
	return 0;
}

int meta_log_append(struct meta_log *l, struct str bytes, uint64_t *ret_index, struct err *err)
{
	if (bytes.len > META_LOG_RECORD_MAX)
		return err_set(err, -E2BIG, "a change of %zu bytes; at most %d", bytes.len,
		               META_LOG_RECORD_MAX);
	_cleanup_buf_ struct buf encoded = BUF_INIT(META_LOG_RECORD_MAX + 64);
	pthread_mutex_lock(&l->lock);
	const struct meta_log_record r = { .index = l->last + 1, .bytes = bytes };
	meta_log_encode(l->version, &r, &encoded);
	int rc = write_records(l, &encoded, err);
	l->failing = rc < 0;
	if (rc == 0) {
		l->bytes += bytes.len;
		*ret_index = ++l->last;
	}
	pthread_mutex_unlock(&l->lock);
	return rc;
}

/* ---- where several FEs have the log ---- */

/* Where the record stands in the open segment, which has it. */
static int find_record(struct meta_log *l, uint64_t index, uint64_t *ret_at, struct err *err)
{
	_cleanup_buf_ struct buf file = BUF_INIT(META_LOG_SEGMENT_MAX);
	int rc = fd_read_file(l->segment, &file, err);
	if (rc < 0)
		return rc;
	struct meta_log_reader r;
	struct meta_log_record record;
	meta_log_reader_init(&r, (struct str){ buf_cstr(&file), file.len }, true);
	*ret_at = META_LOG_SEGMENT_HEADER;
	while ((rc = meta_log_reader_next(&r, &record, err)) == META_LOG_RECORD &&
	       record.index < index)
		*ret_at = r.at;
	return rc < 0 ? err_wrap(err, "%s", l->segment) : 0;
}

/* Takes back all records from that one on: later segments first, so that a crash leaves a log without a hole. */
static int cut(struct meta_log *l, uint64_t from, struct err *err)
{
	entries segments = { 0 };
	uint64_t at = 0;
	int rc = list(l->dir, META_LOG_SEGMENT, &segments, err);
	while (rc == 0 && segments.n > 1 && segments.v[segments.n - 1].index >= from) {
		autofree char *path =
			path_of(l->dir, META_LOG_SEGMENT, segments.v[--segments.n].index);
		if (unlink(path) < 0)
			rc = err_errno(err, "%s", path);
	}
	if (rc == 0)
		rc = open_segment(l, segments.n ? segments.v[segments.n - 1].index : from,
		                  META_LOG_TERMS, err);
	vec_free(&segments);
	if (rc == 0)
		rc = find_record(l, from, &at, err);
	if (rc == 0 && (ftruncate(l->fd, (off_t)at) < 0 || fdatasync(l->fd) < 0))
		rc = err_errno(err, "%s", l->segment);
	if (rc == 0)
		rc = fd_sync_dir(l->dir, err);
	if (rc < 0) {
		l->broken = true;
		return rc;
	}
	l->size = at;
	l->last = from - 1;
	return 0;
}

static int store(struct meta_log *l, const struct meta_log_record *records, size_t n,
                 struct err *err)
{
	_cleanup_buf_ struct buf encoded = BUF_INIT(META_LOG_SEGMENT_MAX);
	int rc = records[0].index <= l->last ? cut(l, records[0].index, err) : 0;
	if (rc == 0 && l->version != META_LOG_TERMS)
		rc = open_segment(l, l->last + 1, META_LOG_TERMS, err);
	if (rc < 0)
		return rc;
	for (size_t i = 0; i < n; i++)
		meta_log_encode(META_LOG_TERMS, &records[i], &encoded);
	if (encoded.overflow || records[0].index != l->last + 1)
		return err_set(err, -EINVAL, "%s: %zu records from %llu do not follow %llu",
		               l->segment, n, (unsigned long long)records[0].index,
		               (unsigned long long)l->last);
	rc = write_records(l, &encoded, err);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		l->last = records[i].index;
		l->bytes += records[i].bytes.len;
	}
	return rc;
}

int meta_log_store(struct meta_log *l, const struct meta_log_record *records, size_t n,
                   struct err *err)
{
	pthread_mutex_lock(&l->lock);
	int rc = store(l, records, n, err);
	pthread_mutex_unlock(&l->lock);
	return rc;
}

/* ---- snapshots ---- */

int meta_log_rotate(struct meta_log *l, struct err *err)
{
	pthread_mutex_lock(&l->lock);
	/* Only the last segment may end in a torn record. */
	int rc = l->broken ? err_set(err, -EIO, "%s: an earlier write failed", l->segment)
	                   : open_segment(l, l->last + 1, l->version, err);
	pthread_mutex_unlock(&l->lock);
	return rc;
}

int meta_log_snapshot_at(struct meta_log *l, uint64_t index, struct str bytes, struct err *err)
{
	autofree char *path = path_of(l->dir, META_LOG_SNAPSHOT, index);
	_cleanup_buf_ struct buf file = BUF_INIT(META_LOG_SNAPSHOT_MAX);
	int rc = meta_log_snapshot_encode(index, bytes, &file, err);
	if (rc == 0)
		rc = fd_write_file(path, file.p, file.len, 0600, err);
	if (rc < 0 || (rc = meta_log_rotate(l, err)) < 0)
		return rc;
	pthread_mutex_lock(&l->lock);
	l->bytes = 0;
	delete_segments(l, index);
	pthread_mutex_unlock(&l->lock);
	delete_below(l->dir, META_LOG_SNAPSHOT, index);
	meta_stat_add(META_STAT_SNAPSHOTS_WRITTEN, 1);
	return 0;
}

int meta_log_snapshot(struct meta_log *l, struct str bytes, struct err *err)
{
	return meta_log_snapshot_at(l, l->last, bytes, err);
}

int meta_log_open_snapshot(struct meta_log *l, int *ret_fd, uint64_t *ret_len, struct err *err)
{
	entries found = { 0 };
	int rc = list(l->dir, META_LOG_SNAPSHOT, &found, err);
	autofree char *path =
		path_of(l->dir, META_LOG_SNAPSHOT, found.n ? found.v[found.n - 1].index : 0);
	vec_free(&found);
	struct stat st;
	_cleanup_(fd_closep) int fd = rc < 0 ? -1 : open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return rc < 0 ? rc : err_errno(err, "%s", path);
	*ret_fd = TAKE_FD(fd);
	*ret_len = (uint64_t)st.st_size;
	meta_stat_add(META_STAT_SNAPSHOTS_SENT, 1);
	return 0;
}

int meta_log_receive(struct meta_log *l, struct str file, uint64_t index, struct err *err)
{
	autofree char *path = path_of(l->dir, META_LOG_SNAPSHOT, index);
	return fd_write_file(path, file.p, file.len, 0600, err);
}

int meta_log_rebase(struct meta_log *l, uint64_t index, bool keep, struct err *err)
{
	pthread_mutex_lock(&l->lock);
	int rc = keep ? 0 : cut(l, 0, err);
	if (!keep && rc == 0) {
		autofree char *old = xstrdup(l->segment);
		l->last = index;
		rc = open_segment(l, index + 1, META_LOG_TERMS, err);
		if (rc == 0 && strcmp(old, l->segment) != 0)
			(void)unlink(old);
	}
	if (rc == 0) {
		delete_segments(l, index);
		delete_below(l->dir, META_LOG_SNAPSHOT, index);
	}
	pthread_mutex_unlock(&l->lock);
	return rc;
}

uint64_t meta_log_bytes(const struct meta_log *l)
{
	return l->bytes;
}

uint64_t meta_log_last(const struct meta_log *l)
{
	return l->last;
}

bool meta_log_is_failing(const struct meta_log *l)
{
	return l->failing;
}
