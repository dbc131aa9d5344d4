/* How a rowset comes into being: written and synced under tmp/, its sum put in place, then renamed. */
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/worker/store/store_priv.h"
#include "lib/base/clock.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/thread.h"

struct store_writer {
	struct store *store;
	struct store_volume *volume;
	struct store_rowset rowset; /* bytes and crc of what was written so far */
	char *path;
	int fd;
};

static int check_names(int64_t tablet, const char *rowset, struct err *err)
{
	if (tablet <= 0)
		return err_set(err, -EINVAL, "tablet id: must be positive");
	if (!store_id_valid(rowset))
		return err_set(err, -EINVAL, "rowset id: must be %d hexadecimal digits",
		               RPC_ID_LEN);
	return 0;
}

int store_writer_new(struct store *s, int64_t tablet, const char *rowset, struct store_writer **ret,
                     struct err *err)
{
	int rc = check_names(tablet, rowset, err);
	if (rc < 0)
		return rc;
	_cleanup_(store_writer_freep) struct store_writer *w = xcalloc(1, sizeof(*w));
	w->store = s;
	w->volume = store_volume_for(s, tablet, rowset);
	w->rowset.tablet = tablet;
	(void)snprintf(w->rowset.id, sizeof(w->rowset.id), "%s", rowset);
	(void)pthread_mutex_lock(&s->lock);
	w->path = xasprintf("%s/tmp/%s-%" PRIu64, w->volume->root, rowset, s->next_tmp++);
	(void)pthread_mutex_unlock(&s->lock);
	w->fd = open(w->path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (w->fd < 0)
		return err_errno(err, "%s", w->path);
	*ret = TAKE_PTR(w);
	return 0;
}

int store_writer_add(struct store_writer *w, const void *data, size_t len, struct err *err)
{
	int rc = fd_write_all(w->fd, data, len, err);
	if (rc < 0)
		return err_wrap(err, "%s", w->path);
	w->rowset.crc = crc32c(w->rowset.crc, data, len);
	w->rowset.bytes += (int64_t)len;
	return 0;
}

void store_writer_free(struct store_writer *w)
{
	if (!w)
		return;
	if (w->path && w->fd >= 0)
		(void)unlink(w->path);
	fd_closep(&w->fd);
	free(w->path);
	free(w);
}

/* STORE_PRESENT, -EEXIST, or 0 when it is not there. */
static int already(struct store *s, const struct store_rowset *r, struct err *err)
{
	autofree char *key = store_key(r->tablet, r->id);
	(void)pthread_mutex_lock(&s->lock);
	const struct store_entry *e = map_get(s->rowsets, key);
	int rc = !e || e->damaged                                         ? 0
	         : e->rowset.bytes == r->bytes && e->rowset.crc == r->crc ? STORE_PRESENT
	                                                                  : -EEXIST;
	(void)pthread_mutex_unlock(&s->lock);
	if (rc == -EEXIST)
		return err_set(err, rc, "rowset %s of tablet %" PRId64 " is here with other bytes",
		               r->id, r->tablet);
	return rc;
}

/* A synced file on its way into a tablet's directory. */
struct staged {
	struct store_new_file *file;
	char *sum; /* its synced checksum file; NULL: nothing is staged */
};

static void staged_clear(struct staged *one)
{
	if (one->sum)
		(void)unlink(one->sum);
	free(TAKE_PTR(one->sum));
}

static int stage_sum(struct staged *one, struct err *err)
{
	const struct store_rowset *r = &one->file->rowset;
	char line[64], crc[STORE_CRC_MAX];
	store_crc_text(r->crc, crc);
	int len = snprintf(line, sizeof(line), "%" PRId64 " %s\n", r->bytes, crc);
	autofree char *path = xasprintf("%s.XXXXXX", one->file->path);
	_cleanup_(fd_closep) int fd = mkostemp(path, O_CLOEXEC);
	if (fd < 0)
		return err_errno(err, "%s", path);
	one->sum = TAKE_PTR(path);
	int rc = fd_write_all(fd, line, (size_t)len, err);
	if (rc == 0 && fsync(fd) < 0)
		rc = err_errno(err, "%s", one->sum);
	if (rc < 0)
		staged_clear(one);
	return rc;
}

static int move_sum(const struct store_volume *v, const char *dir, struct staged *one,
                    struct err *err)
{
	const struct store_rowset *r = &one->file->rowset;
	autofree char *data_dir = xasprintf("%s/data", v->root);
	autofree char *sum = store_file(v, r->tablet, r->id, STORE_SUM);
	/* Deleting a tablet's last rowset removes the directory, until the checksum file is in it. */
	enum { TRIES = 8 };
	for (int i = 0; rename(one->sum, sum) < 0; i++) {
		/* rename() reports a read-only bind mount as another device. */
		if (errno == EXDEV && access(data_dir, W_OK) < 0)
			return err_errno(err, "%s", data_dir);
		if (errno != ENOENT || i == TRIES)
			return err_errno(err, "%s", sum);
		int rc = fd_mkdir_p(dir, 0700, err);
		if (rc < 0 || (rc = fd_sync_dir(data_dir, err)) < 0)
			return rc;
	}
	free(TAKE_PTR(one->sum));
	return 0;
}

static void add_to_index(struct store *s, struct store_volume *v, const struct store_rowset *r)
{
	autofree char *key = store_key(r->tablet, r->id);
	(void)pthread_mutex_lock(&s->lock);
	if (!map_get(s->rowsets, key))
		store_index_add(s, v, r, clock_real_ms());
	struct store_entry *e = map_get(s->rowsets, key);
	if (e->volume != v) /* a concurrent writer chose another */
		(void)store_remove_files(v, r);
	e->damaged = e->retired = false;
	e->verified_ms = clock_real_ms();
	(void)pthread_mutex_unlock(&s->lock);
}

/* Renames files of one tablet into place. Two that install the same rowset at once both succeed: their
 * bytes are the same, checked by crc, so that either may be the last to rename. */
static int place_all(struct store *s, struct store_volume *v, struct staged *all, size_t n,
                     struct err *err)
{
	autofree char *dir = xasprintf("%s/data/%" PRId64, v->root, all->file->rowset.tablet);
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++)
		rc = move_sum(v, dir, &all[i], err);
	if (rc == 0)
		rc = fd_sync_dir(dir, err);
	for (size_t i = 0; rc == 0 && i < n; i++) {
		const struct store_rowset *r = &all[i].file->rowset;
		autofree char *data = store_file(v, r->tablet, r->id, STORE_DATA(r->id));
		if (rename(all[i].file->path, data) < 0)
			rc = err_errno(err, "%s", data);
	}
	if (rc == 0)
		rc = fd_sync_dir(dir, err);
	for (size_t i = 0; rc == 0 && i < n; i++)
		add_to_index(s, v, &all[i].file->rowset);
	return rc;
}

static int place(struct store *s, struct store_volume *v, const char *path,
                 const struct store_rowset *r, struct err *err)
{
	struct store_new_file file = { .path = path, .rowset = *r };
	_cleanup_(staged_clear) struct staged one = { .file = &file };
	int rc = stage_sum(&one, err);
	return rc < 0 ? rc : place_all(s, v, &one, 1, err);
}

int store_writer_commit(struct store_writer *w, uint32_t crc, struct store_rowset *ret,
                        struct err *err)
{
	if (w->rowset.crc != crc) {
		char is[STORE_CRC_MAX], want[STORE_CRC_MAX];
		store_crc_text(w->rowset.crc, is);
		store_crc_text(crc, want);
		return err_set(err, -EBADMSG, "rowset %s: checksum %s, not %s", w->rowset.id, is,
		               want);
	}
	int rc = already(w->store, &w->rowset, err);
	if (rc == 0) {
		if (fsync(w->fd) < 0)
			return err_errno(err, "%s", w->path);
		rc = place(w->store, w->volume, w->path, &w->rowset, err);
		if (rc == 0)
			fd_closep(&w->fd);
	}
	if (rc >= 0)
		*ret = w->rowset;
	return rc;
}

int store_link(struct store *s, const struct store_rowset *source,
               const struct store_rowset *rowset, struct err *err)
{
	autofree char *path = NULL;
	if (check_names(rowset->tablet, rowset->id, err) < 0)
		return -EINVAL;
	struct store_entry *e = store_has(s, source) ? store_pin(s, source, &path) : NULL;
	if (!e)
		return STORE_ABSENT;
	autofree char *linked = xasprintf("%s/tmp/%s-link", e->volume->root, rowset->id);
	/* After a restart, garbage collection takes a rowset's age from its modification time. */
	int rc = link(path, linked) < 0 || utimensat(AT_FDCWD, linked, NULL, 0) < 0
	                 ? STORE_ABSENT
	                 : place(s, e->volume, linked, rowset, err);
	(void)unlink(linked);
	store_unpin(s, e);
	return rc;
}

static int copy_in(struct store *s, int fd, const struct store_rowset *rowset, struct err *err)
{
	enum { CHUNK = 1 << 20 };
	_cleanup_(store_writer_freep) struct store_writer *w = NULL;
	autofree char *chunk = xmalloc(CHUNK);
	struct store_rowset written;
	int rc = store_writer_new(s, rowset->tablet, rowset->id, &w, err);
	for (ssize_t n; rc == 0 && (n = read(fd, chunk, CHUNK)) != 0;)
		rc = n < 0 ? err_errno(err, "rowset %s", rowset->id)
		           : store_writer_add(w, chunk, (size_t)n, err);
	return rc < 0 ? rc : store_writer_commit(w, rowset->crc, &written, err);
}

/* Stages nothing if the rowset is present, or has been copied to another volume. */
static int stage(struct store *s, struct staged *one, struct err *err)
{
	const char *path = one->file->path;
	const struct store_rowset *rowset = &one->file->rowset;
	struct store_rowset is = { .tablet = rowset->tablet };
	int rc = check_names(rowset->tablet, rowset->id, err);
	if (rc < 0)
		return rc;

	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd < 0)
		return err_errno(err, "%s", path);
	rc = store_file_sum(path, &is, err);
	if (rc < 0)
		return rc;
	if (is.bytes != rowset->bytes || is.crc != rowset->crc)
		return err_set(err, -EBADMSG, "%s: not the bytes that its writer reported", path);
	rc = already(s, rowset, err);
	if (rc != 0)
		return rc;
	if (store_volume_for(s, rowset->tablet, rowset->id) != s->volumes) {
		rc = copy_in(s, fd, rowset, err);
		if (rc == 0)
			(void)unlink(path);
		return rc;
	}
	if (fsync(fd) < 0)
		return err_errno(err, "%s", path);
	return stage_sum(one, err);
}

int store_install(struct store *s, const char *path, const struct store_rowset *rowset,
                  struct err *err)
{
	struct store_new_file file = { .path = path, .rowset = *rowset };
	_cleanup_(staged_clear) struct staged one = { .file = &file };
	int rc = stage(s, &one, err);
	return one.sum ? place_all(s, s->volumes, &one, 1, err) : rc;
}

struct batch {
	struct store *store;
	struct staged *staged;
	size_t *first; /* of each tablet's files, and their end */
};

static void stage_file(void *arg, size_t i)
{
	struct batch *b = arg;
	struct store_new_file *file = b->staged[i].file;
	/* The choice of a volume depends on the files that are installed already. */
	file->rc = b->store->n_volumes > 1
	                   ? store_install(b->store, file->path, &file->rowset, &file->err)
	                   : stage(b->store, &b->staged[i], &file->err);
}

static void place_tablet(void *arg, size_t tablet)
{
	struct batch *b = arg;
	struct staged *all = &b->staged[b->first[tablet]];
	size_t n = b->first[tablet + 1] - b->first[tablet];
	struct err err = ERR_INIT;
	int rc = place_all(b->store, b->store->volumes, all, n, &err);
	for (size_t i = 0; i < n; i++) {
		all[i].file->rc = rc;
		all[i].file->err = err;
		staged_clear(&all[i]);
	}
}

static int by_tablet(const void *left, const void *right)
{
	int64_t a = ((const struct staged *)left)->file->rowset.tablet,
		b = ((const struct staged *)right)->file->rowset.tablet;
	return (a > b) - (a < b);
}

void store_install_all(struct store *s, struct store_new_file *files, size_t n)
{
	enum { THREADS = 8 }; /* so that the file system commits many fsyncs at once */
	autofree struct staged *staged = xcalloc(n + 1, sizeof(*staged));
	autofree size_t *first = xcalloc(n + 1, sizeof(*first));
	struct batch b = { s, staged, first };
	size_t kept = 0, tablets = 0;
	for (size_t i = 0; i < n; i++)
		staged[i].file = &files[i];
	qsort(staged, n, sizeof(*staged), by_tablet);
	thread_each(n, THREADS, stage_file, &b);
	for (size_t i = 0; i < n; i++) {
		if (!staged[i].sum)
			continue;
		if (!kept || by_tablet(&staged[kept - 1], &staged[i]) != 0)
			first[tablets++] = kept;
		staged[kept++] = staged[i];
	}
	first[tablets] = kept;
	thread_each(tablets, THREADS, place_tablet, &b);
}
