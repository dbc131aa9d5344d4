#include "engine/cluster/backup/backup.h"

#include <errno.h>
#include <pthread.h>

#include "engine/cluster/backup/bucket.h"
#include "engine/catalog/meta/copy.h"
#include "engine/catalog/state/frontends.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { STEP_MS = 100, SHARE = 100, EARLY_MS = 3000 };

struct backup {
	struct meta *meta;
	struct backup_bucket bucket;
	struct backup_garbage garbage;
	int64_t copy_ms, garbage_ms;
	int64_t early_at;               /* from when a copy may be written ahead of time */
	_Atomic int64_t copied, wanted; /* indexes: of the last copy; that deletions wait for */
	pthread_t thread;
	atomic_bool stop;
	bool failed;
};

/* ---- the leader ---- */

static int write_copy(struct backup *b, int64_t *ret_index, struct err *err)
{
	_cleanup_buf_ struct buf copy = BUF_INIT(META_COPY_MAX);
	_cleanup_json_ json_t *old = NULL;
	uint64_t generation = 0;
	int rc = meta_copy(b->meta, &copy, ret_index, &generation, err);
	if (rc < 0)
		return rc;
	autofree char *folder =
		xasprintf("%scatalog/%lld/", b->bucket.prefix, (long long)meta_cluster_id(b->meta));
	autofree char *key = xasprintf("%s%010llu-%020lld", folder, (unsigned long long)generation,
	                               (long long)*ret_index);
	rc = backup_bucket_put(&b->bucket, key, buf_str(&copy), err);
	if (rc == 0)
		rc = backup_bucket_list(&b->bucket, folder, &old, err);
	const struct s3_wait wait = backup_bucket_wait(&b->bucket);
	for (size_t i = 0; rc == 0 && i + BACKUP_KEPT < json_array_size(old); i++)
		rc = s3_delete(b->bucket.client, &b->bucket.target,
		               json_string_value(json_array_get(old, i)), &wait, err);
	return rc;
}

/* Returns when the next is due. */
static int64_t copy_catalog(struct backup *b)
{
	struct err err = ERR_INIT;
	int64_t began = clock_mono_ms(), index = 0;
	int rc = write_copy(b, &index, &err);
	if (rc < 0 && !b->failed && !atomic_load(&b->stop))
		log_warn("the catalog is not copied to the bucket: %s", err.msg);
	else if (rc == 0 && b->failed)
		log_info("the catalog is copied to the bucket again");
	b->failed = rc < 0;
	b->copied = rc < 0 ? b->copied : index;
	int64_t now = clock_mono_ms(), rest = SHARE * (now - began);
	b->early_at = b->failed ? INT64_MAX : now + (rest > EARLY_MS ? rest : EARLY_MS);
	return now + (rest > b->copy_ms ? rest : b->copy_ms);
}

static void *run(void *arg)
{
	struct backup *b = arg;
	int64_t copy_at = clock_mono_ms() + b->copy_ms,
		collect_at = clock_mono_ms() + b->garbage_ms;
	while (!atomic_load(&b->stop)) {
		struct err err = ERR_INIT;
		clock_sleep_ms(STEP_MS);
		if (!meta_leads(b->meta))
			continue;
		if (b->wanted > b->copied && b->early_at < copy_at)
			copy_at = b->early_at;
		if (b->copy_ms && clock_mono_ms() >= copy_at &&
		    meta_last_applied(b->meta) != b->copied)
			copy_at = copy_catalog(b);
		/* What the newest copy names must stay. */
		if (!b->garbage_ms || clock_mono_ms() < collect_at ||
		    (b->copy_ms && b->copied < b->garbage.index))
			continue;
		if (backup_collect(&b->bucket, b->meta, &b->garbage, &err) < 0)
			log_warn("garbage stays in the bucket: %s", err.msg);
		collect_at = clock_mono_ms() + b->garbage_ms;
	}
	return NULL;
}

int backup_start(struct meta *m, const struct backup_place *place, int64_t copy_ms,
                 int64_t garbage_ms, struct backup **ret, struct err *err)
{
	struct backup *b = xcalloc(1, sizeof(*b));
	*b = (struct backup){ .meta = m, .copy_ms = copy_ms, .garbage_ms = garbage_ms };
	int rc = backup_bucket_open(place, &b->bucket, err);
	b->bucket.stop = &b->stop;
	if (rc == 0 && pthread_create(&b->thread, NULL, run, b) != 0)
		rc = err_set(err, -EAGAIN, "no thread to copy the catalog");
	if (rc == 0) {
		*ret = b;
		return 0;
	}
	backup_bucket_close(&b->bucket);
	free(b);
	return rc;
}

int64_t backup_copied(struct backup *b, int64_t wanted)
{
	if (!b || !b->copy_ms)
		return INT64_MAX;
	if (wanted > b->wanted)
		b->wanted = wanted;
	return b->copied;
}

void backup_stop(struct backup *b)
{
	if (!b)
		return;
	atomic_store(&b->stop, true);
	(void)pthread_join(b->thread, NULL);
	backup_bucket_close(&b->bucket);
	json_decref(b->garbage.unnamed);
	free(b);
}

/* ---- a new one ---- */

/* The newest key of that cluster, or of the only one. */
static int choose(const struct backup_bucket *b, const char *which, char **ret, struct err *err)
{
	_cleanup_json_ json_t *all = NULL;
	autofree char *folder = xasprintf("%scatalog/", b->prefix);
	const char *found = NULL;
	bool several = false, any = strcmp(which, "true") == 0;
	int rc = backup_bucket_list(b, folder, &all, err);
	size_t at = strlen(folder);
	DATA_EACH(one, all) {
		const char *key = json_string_value(one);
		size_t id = strcspn(key + at, "/");
		if (!any && (strlen(which) != id || strncmp(key + at, which, id) != 0))
			continue;
		several = several || (found && strncmp(found + at, key + at, id + 1) != 0);
		found = key;
	}
	if (rc == 0 && several)
		rc = err_set(err, -EEXIST,
		             "%s holds the catalogs of several clusters: say which with "
		             "roost_catalog_restore = CLUSTER_ID, the folder's name there",
		             folder);
	else if (rc == 0 && !found)
		rc = err_set(err, -ENOENT, "%s of the bucket holds no catalog%s%s", folder,
		             any ? "" : " of cluster ", any ? "" : which);
	else if (rc == 0)
		*ret = xstrdup(found);
	return rc;
}

int backup_restore(const struct backup_place *place, const struct meta_config *meta,
                   const char *which, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	autofree char *key = NULL;
	_cleanup_buf_ struct buf copy = BUF_INIT(META_COPY_MAX);
	if (meta_has_catalog(place->dir))
		return 0;
	if (!place->s3_json)
		return err_set(err, -EINVAL, "roost_catalog_restore needs aws_s3_path");
	int rc = fd_mkdir_p(place->dir, 0700, err);
	if (rc == 0)
		rc = backup_bucket_open(place, &b, err);
	if (rc < 0)
		return rc;
	rc = choose(&b, which, &key, err);
	if (rc == 0)
		rc = backup_bucket_get(&b, key, &copy, err);
	if (rc == 0)
		rc = meta_restore(meta, (struct str){ buf_cstr(&copy), copy.len }, err);
	if (rc == 0)
		log_warn("the catalog begins with the copy %s: what came after it is given up",
		         key);
	return rc < 0 ? err_wrap(err, "roost_catalog_restore") : 0;
}
