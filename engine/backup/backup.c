#include "engine/backup/backup.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#include "engine/meta/copy.h"
#include "engine/meta/frontends.h"
#include "engine/s3/s3.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { CALL_MS = 300 * 1000, STEP_MS = 100, SHARE = 100, NAME_MAX_ = 48 };

struct bucket {
	struct s3_target target;
	struct s3_client *client;
	char *prefix; /* "…/catalog/" */
};

struct backup {
	struct meta *meta;
	struct bucket bucket;
	char *file;
	int64_t every_ms, copied; /* copied: the index of the last copy */
	pthread_t thread;
	atomic_bool stop;
	bool failed;
};

static bool should_stop(void *arg)
{
	return arg && atomic_load((atomic_bool *)arg);
}

static struct s3_wait wait_of(atomic_bool *stop)
{
	return (struct s3_wait){ .by = deadline_in(CALL_MS),
		                 .should_stop = should_stop,
		                 .arg = stop };
}

static void close_bucket(struct bucket *b)
{
	s3_client_free(b->client);
	s3_target_free(&b->target);
	free(b->prefix);
}

static int open_bucket(const struct backup_place *place, struct bucket *ret, struct err *err)
{
	_cleanup_json_ json_t *s3 = NULL;
	*ret = (struct bucket){ 0 };
	int rc = data_json_parse(str_of(place->s3_json), &s3, err);
	if (rc == 0)
		rc = s3_target_decode(s3, &ret->target, err);
	if (rc == 0)
		rc = s3_client_new(place->folder, &ret->client, err);
	const char *path = place->s3_path ? place->s3_path : "";
	ret->prefix = xasprintf("%s%scatalog/", path, *path ? "/" : "");
	if (rc < 0)
		close_bucket(ret);
	return rc;
}

/* ---- what is there ---- */

typedef VEC(char *) names;

static void free_names(names *n)
{
	for (size_t i = 0; i < n->n; i++)
		free(n->v[i]);
	vec_free(n);
}

static int on_entry(void *arg, const struct s3_xml_entry *entry)
{
	names *n = arg;
	vec_push(n, xstrdup(entry->key));
	return 0;
}

/* Numbers have leading zeros. */
static int by_name(const void *a, const void *b)
{
	return strcmp(*(char *const *)a, *(char *const *)b);
}

static int list(const struct bucket *b, const char *prefix, atomic_bool *stop, names *ret,
                struct err *err)
{
	const struct s3_wait wait = wait_of(stop);
	int rc = s3_list(b->client, &b->target, prefix, &wait, on_entry, ret, err);
	if (rc == 0 && ret->n)
		qsort(ret->v, ret->n, sizeof(*ret->v), by_name);
	return rc;
}

/* ---- the leader ---- */

static int write_copy(struct backup *b, int64_t *ret_index, struct err *err)
{
	_cleanup_buf_ struct buf copy = BUF_INIT(META_COPY_MAX);
	struct s3_object written;
	names old = { 0 };
	uint64_t generation = 0;
	int rc = meta_copy(b->meta, &copy, ret_index, &generation, err);
	if (rc == 0)
		rc = fd_write_file(b->file, copy.p, copy.len, 0600, err);
	if (rc < 0)
		return rc;
	autofree char *folder =
		xasprintf("%s%lld/", b->bucket.prefix, (long long)meta_cluster_id(b->meta));
	autofree char *key = xasprintf("%s%010llu-%020lld", folder, (unsigned long long)generation,
	                               (long long)*ret_index);
	const struct s3_wait wait = wait_of(&b->stop);
	rc = s3_put_file(b->bucket.client, &b->bucket.target, key, b->file, false, &wait, &written,
	                 err);
	(void)unlink(b->file);
	if (rc == 0)
		rc = list(&b->bucket, folder, &b->stop, &old, err);
	for (size_t i = 0; rc == 0 && i + BACKUP_KEPT < old.n; i++)
		rc = s3_delete(b->bucket.client, &b->bucket.target, old.v[i], &wait, err);
	free_names(&old);
	return rc;
}

static void *run(void *arg)
{
	struct backup *b = arg;
	int64_t next = clock_mono_ms() + b->every_ms;
	while (!atomic_load(&b->stop)) {
		clock_sleep_ms(STEP_MS);
		int64_t began = clock_mono_ms(), index = 0;
		if (began < next || !meta_leads(b->meta) || meta_last_applied(b->meta) == b->copied)
			continue;
		struct err err = ERR_INIT;
		int rc = write_copy(b, &index, &err);
		if (rc < 0 && !b->failed && !atomic_load(&b->stop))
			log_warn("the catalog is not copied to the bucket: %s", err.msg);
		else if (rc == 0 && b->failed)
			log_info("the catalog is copied to the bucket again");
		b->failed = rc < 0;
		b->copied = rc < 0 ? b->copied : index;
		int64_t now = clock_mono_ms(), rest = SHARE * (now - began);
		next = now + (rest > b->every_ms ? rest : b->every_ms);
	}
	return NULL;
}

int backup_start(struct meta *m, const struct backup_place *place, int64_t every_ms,
                 struct backup **ret, struct err *err)
{
	struct backup *b = xcalloc(1, sizeof(*b));
	int rc = open_bucket(place, &b->bucket, err);
	if (rc < 0) {
		free(b);
		return rc;
	}
	b->meta = m;
	b->every_ms = every_ms ? every_ms : BACKUP_EVERY_MS;
	b->file = xasprintf("%s/copy", place->dir);
	rc = -pthread_create(&b->thread, NULL, run, b);
	if (rc == 0) {
		*ret = b;
		return 0;
	}
	close_bucket(&b->bucket);
	free(b->file);
	free(b);
	return err_set(err, rc, "no thread to copy the catalog");
}

void backup_stop(struct backup *b)
{
	if (!b)
		return;
	atomic_store(&b->stop, true);
	(void)pthread_join(b->thread, NULL);
	close_bucket(&b->bucket);
	free(b->file);
	free(b);
}

/* ---- a new one ---- */

/* The newest key of that cluster, or of the only one. */
static int choose(const struct bucket *b, const char *which, char **ret, struct err *err)
{
	names all = { 0 };
	const char *found = NULL;
	bool several = false, any = strcmp(which, "true") == 0;
	int rc = list(b, b->prefix, NULL, &all, err);
	size_t at = strlen(b->prefix);
	for (size_t i = 0; rc == 0 && i < all.n; i++) {
		size_t id = strcspn(all.v[i] + at, "/");
		if (!any && (strlen(which) != id || strncmp(all.v[i] + at, which, id) != 0))
			continue;
		several = several || (found && strncmp(found + at, all.v[i] + at, id + 1) != 0);
		found = all.v[i];
	}
	if (rc == 0 && several)
		rc = err_set(err, -EEXIST,
		             "%s holds the catalogs of several clusters: say which with "
		             "roost_catalog_restore = CLUSTER_ID, the folder's name there",
		             b->prefix);
	else if (rc == 0 && !found)
		rc = err_set(err, -ENOENT, "%s of the bucket holds no catalog%s%s", b->prefix,
		             any ? "" : " of cluster ", any ? "" : which);
	else if (rc == 0)
		*ret = xstrdup(found);
	free_names(&all);
	return rc;
}

static int fetch(const struct bucket *b, const char *key, const char *path, struct buf *out,
                 struct err *err)
{
	const struct s3_wait wait = wait_of(NULL);
	struct s3_object object;
	int rc = s3_head(b->client, &b->target, key, &wait, &object, err);
	if (rc == S3_NOT_FOUND)
		return err_set(err, -ENOENT, "%s is gone", key);
	_cleanup_(fd_closep) int fd =
		rc < 0 ? -1 : open(path, O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
	if (rc == 0 && fd < 0)
		rc = err_errno(err, "%s", path);
	if (rc == 0)
		rc = s3_get_file(b->client, &b->target, key, &object, fd, &wait, err);
	if (rc == 0)
		rc = fd_read_file(path, out, err);
	(void)unlink(path);
	return rc;
}

int backup_restore(const struct backup_place *place, const struct meta_config *meta,
                   const char *which, struct err *err)
{
	struct bucket b;
	autofree char *key = NULL, *path = xasprintf("%s/copy", place->dir);
	_cleanup_buf_ struct buf copy = BUF_INIT(META_COPY_MAX);
	if (meta_has_catalog(place->dir))
		return 0;
	if (!place->s3_json)
		return err_set(err, -EINVAL, "roost_catalog_restore needs aws_s3_path");
	int rc = fd_mkdir_p(place->dir, 0700, err);
	if (rc == 0)
		rc = open_bucket(place, &b, err);
	if (rc < 0)
		return rc;
	rc = choose(&b, which, &key, err);
	if (rc == 0)
		rc = fetch(&b, key, path, &copy, err);
	if (rc == 0)
		rc = meta_restore(meta, (struct str){ buf_cstr(&copy), copy.len }, err);
	if (rc == 0)
		log_warn("the catalog begins with the copy %s: what came after it is given up",
		         key);
	close_bucket(&b);
	return rc < 0 ? err_wrap(err, "roost_catalog_restore") : 0;
}
