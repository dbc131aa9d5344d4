#include "engine/cluster/backup/backup.h"

#include <errno.h>
#include <pthread.h>

#include "engine/cluster/backup/owner.h"
#include "engine/catalog/meta/copy.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/volume.h"
#include "engine/catalog/state/access/secret.h"
#include "engine/common/background/background.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { STEP_MS = 100, SHARE = 100, EARLY_MS = 3000, RENEW_MS = 30 * 1000 };
enum { LARGE_BYTES = 256 << 10, LARGE_EVERY_MS = 60 * 1000 };

#define INCREMENT ".log"

struct volume {
	int64_t id;
	struct backup_garbage garbage;
};

struct backup {
	struct meta *meta;
	struct backup_bucket bucket;
	struct backup_place builtin;
	VEC(struct volume) volumes; /* the others */
	struct backup_garbage garbage;
	int64_t copy_ms, garbage_ms;
	struct {              /* the last full copy of this FE, and the increments after it */
		char *folder; /* NULL: none */
		uint64_t term, generation;
		int64_t last;    /* the index that they reach */
		int64_t next_at; /* from when another full copy is affordable */
	} full;
	int64_t early_at;               /* from when a copy may be written ahead of time */
	_Atomic int64_t copied, wanted; /* indexes: of the last copy; that deletions wait for */
	_Atomic int64_t owned;          /* the index before the last proof of ownership */
	pthread_t thread;
	atomic_bool stop;
	bool failed;
	struct backup_owner owner;
	int64_t copy_at, collect_at; /* monotonic */
	_Atomic int64_t current_ms;
	atomic_bool unowned, uncollected;
};

/* ---- the leader ---- */

int backup_list_copies(const struct backup_bucket *b, const char *lineage, json_t **ret,
                       struct err *err)
{
	autofree char *folder = xasprintf("%scatalog/%s/", b->prefix, lineage);
	return backup_bucket_list(b, folder, ret, err);
}

static int64_t thread_cpu_ms(void)
{
	struct timespec t = { 0 };
	(void)clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
	return t.tv_sec * 1000 + t.tv_nsec / 1000000;
}

static bool is_increment(const json_t *key)
{
	return str_ends(data_str(key), INCREMENT);
}

/* The position of the nth newest full copy, or 0 if there are fewer. */
static size_t full_copy_at(const json_t *keys, size_t nth)
{
	size_t at = json_array_size(keys);
	while (at && nth)
		nth -= !is_increment(json_array_get(keys, --at));
	return at;
}

static int put_copy(struct backup *b, const char *folder, uint64_t generation, int64_t index,
                    const char *ending, struct str bytes, struct err *err)
{
	autofree char *key = xasprintf("%s%010llu-%020lld%s", folder,
	                               (unsigned long long)generation, (long long)index, ending);
	return backup_bucket_put(&b->bucket, key, bytes, err);
}

static bool may_increment(const struct backup *b, const char *folder)
{
	return b->full.folder && strcmp(b->full.folder, folder) == 0 &&
	       b->full.term == meta_term(b->meta);
}

static int write_full(struct backup *b, const char *folder, struct err *err)
{
	_cleanup_buf_ struct buf copy = BUF_INIT(META_COPY_MAX);
	_cleanup_json_ json_t *old = NULL;
	uint64_t generation = 0, term = meta_term(b->meta);
	int64_t began = clock_mono_ms(), cpu = thread_cpu_ms(), index = 0;
	int rc = meta_copy(b->meta, &copy, &index, &generation, err);
	/* Neither a starved CPU nor slow storage may postpone the next copy, and deletions with it. */
	b->full.next_at = began + SHARE * (thread_cpu_ms() - cpu);
	free(TAKE_PTR(b->full.folder));
	if (rc < 0 || (rc = put_copy(b, folder, generation, index, "", buf_str(&copy), err)) < 0)
		return rc;
	b->full.folder = xstrdup(folder);
	b->full.term = term;
	b->full.generation = generation;
	b->full.last = index;
	/* A fast CPU alone would upload a large catalog again for every replaced file. */
	if (copy.len >= LARGE_BYTES && may_increment(b, folder) &&
	    b->full.next_at < began + LARGE_EVERY_MS)
		b->full.next_at = began + LARGE_EVERY_MS;
	rc = backup_bucket_list(&b->bucket, folder, &old, err);
	const struct s3_wait wait = backup_bucket_wait(&b->bucket);
	for (size_t i = 0, end = full_copy_at(old, BACKUP_RETAINED); rc == 0 && i < end; i++)
		rc = s3_delete(b->bucket.client, &b->bucket.target,
		               json_string_value(json_array_get(old, i)), &wait, err);
	return rc;
}

/* Full copies take at most one part in SHARE of a core. Increments keep the interval between them. */
static int write_copy(struct backup *b, int64_t *ret_index, struct err *err)
{
	_cleanup_buf_ struct buf log = BUF_INIT(META_COPY_MAX);
	autofree char *lineage = meta_lineage(b->meta),
		      *folder = xasprintf("%scatalog/%s/", b->bucket.prefix, lineage);
	int64_t began = clock_mono_ms(), index = 0;
	bool increment = began < b->full.next_at && may_increment(b, folder) &&
	                 meta_copy_log(b->meta, b->full.last, &log, &index, err) == 0;
	int rc = increment ? put_copy(b, folder, b->full.generation, index, INCREMENT,
	                              buf_str(&log), err)
	                   : write_full(b, folder, err);
	if (rc == 0 && increment)
		b->full.last = index;
	b->early_at = may_increment(b, folder) ? began : b->full.next_at;
	b->copy_at = b->early_at > began + b->copy_ms ? b->early_at : began + b->copy_ms;
	*ret_index = b->full.last;
	return rc;
}

static void copy_catalog(struct backup *b)
{
	struct err err = ERR_INIT;
	int64_t began = clock_mono_ms(), index = 0;
	int rc = write_copy(b, &index, &err);
	if (!atomic_load(&b->stop))
		background_report(BACKGROUND_CATALOG_COPY, rc < 0 ? &err : NULL, "catalog");
	b->failed = rc < 0;
	b->copied = rc < 0 ? b->copied : index;
	if (rc == 0)
		atomic_store(&b->current_ms, began);
}

static bool check_owner(struct backup *b, bool renew)
{
	struct err err = ERR_INIT;
	int64_t before = meta_last_applied(b->meta);
	uint64_t published = b->owner.published;
	bool failed = backup_owner_check(&b->bucket, b->meta, renew, &b->owner, &err) < 0;
	atomic_store(&b->unowned, failed);
	if (!atomic_load(&b->stop))
		background_report(BACKGROUND_CATALOG_COPY, failed ? &err : NULL,
		                  "ownership of object storage");
	/* The record alone is no reason for another copy. */
	if (!failed && renew && published == b->owner.published && b->copied == before &&
	    meta_last_applied(b->meta) == before + 1)
		b->copied++;
	if (!failed && renew)
		b->owned = before;
	return !failed && renew;
}

static int open_volume(struct backup *b, const json_t *definition, struct backup_bucket *ret,
                       struct err *err)
{
	const struct backup_place place = { meta_secret_opened_text(data_text(definition, "is.s3")),
		                            data_text(definition, "is.prefix"), b->builtin.folder,
		                            b->builtin.dir, NULL };
	int rc = backup_bucket_open(&place, ret, err);
	ret->stop = &b->stop;
	return rc;
}

/* Without a built-in volume, the oldest one holds the ownership records. Either is reopened because its credentials can change. */
static bool has_home(struct backup *b)
{
	if (b->builtin.s3_json) {
		backup_bucket_close(&b->bucket);
		int rc = backup_bucket_open(&b->builtin, &b->bucket, &(struct err)ERR_INIT);
		b->bucket.stop = &b->stop;
		return rc == 0;
	}
	_cleanup_json_ json_t *all = meta_definitions(b->meta, META_VOLUME);
	const json_t *oldest = NULL;
	DATA_EACH(d, all)
		if (data_get_int(d, "id", 0) < data_get_int(oldest, "id", INT64_MAX))
			oldest = d;
	if (!oldest)
		return false;
	backup_bucket_close(&b->bucket);
	return open_volume(b, oldest, &b->bucket, &(struct err)ERR_INIT) == 0;
}

static struct backup_garbage *garbage_of(struct backup *b, int64_t id)
{
	for (size_t i = 0; i < b->volumes.n; i++)
		if (b->volumes.v[i].id == id)
			return &b->volumes.v[i].garbage;
	vec_push(&b->volumes, (struct volume){ .id = id });
	return &b->volumes.v[b->volumes.n - 1].garbage;
}

static int collect(struct backup *b, struct err *err)
{
	_cleanup_json_ json_t *all = meta_definitions(b->meta, META_VOLUME);
	int rc = b->builtin.s3_json
	                 ? backup_collect(&b->bucket, &b->bucket, b->meta, &b->garbage, err)
	                 : 0;
	DATA_EACH(d, all) {
		_cleanup_(backup_bucket_close) struct backup_bucket volume = { 0 };
		struct backup_garbage *g = garbage_of(b, data_get_int(d, "id", 0));
		if (b->copy_ms && b->copied < g->index)
			continue;
		if (open_volume(b, d, &volume, err) < 0 ||
		    backup_collect(&b->bucket, &volume, b->meta, g, err) < 0)
			rc = err_wrap(err, "storage volume %s", data_text(d, "name"));
	}
	return rc;
}

static void act_as_owner(struct backup *b)
{
	struct err err = ERR_INIT;
	if (meta_last_applied(b->meta) == b->copied)
		atomic_store(&b->current_ms, clock_mono_ms());
	else if (b->copy_ms && clock_mono_ms() >= b->copy_at)
		copy_catalog(b);
	/* What the newest copy names must stay. */
	if (!b->garbage_ms || clock_mono_ms() < b->collect_at ||
	    (b->copy_ms && b->copied < b->garbage.index))
		return;
	int rc = collect(b, &err);
	background_report(BACKGROUND_GARBAGE, rc < 0 ? &err : NULL, "object storage");
	atomic_store(&b->uncollected, rc < 0);
	b->collect_at = clock_mono_ms() + b->garbage_ms;
}

static bool deletions_wait(const struct backup *b)
{
	return b->wanted > (b->copy_ms && b->copied < b->owned ? b->copied : b->owned) &&
	       !b->failed && !b->unowned;
}

static void *run(void *arg)
{
	struct backup *b = arg;
	int64_t start = clock_mono_ms(),
		every = b->copy_ms && b->copy_ms < RENEW_MS ? b->copy_ms : RENEW_MS;
	/* A fork publishes its objects well within one round of its parent's garbage collection. */
	if (b->garbage_ms && b->garbage_ms / 4 < every)
		every = b->garbage_ms / 4;
	bool founded = meta_last_applied(b->meta) == 1;
	int64_t check_at = founded ? start + every : start;
	/* This may be a clone: a running original renews first. */
	int64_t renew_at = founded ? start : start + 2 * every;
	b->copy_at = start + b->copy_ms;
	b->collect_at = start + b->garbage_ms;
	for (; !atomic_load(&b->stop); clock_sleep_ms(STEP_MS)) {
		struct meta_frontend leader;
		if (meta_leader(b->meta, &leader) && !leader.self)
			atomic_store(&b->current_ms, clock_mono_ms());
		int64_t now = clock_mono_ms();
		if (deletions_wait(b) && now >= b->early_at && now >= renew_at)
			check_at = b->copy_at = now;
		if (now < check_at || !meta_leads(b->meta))
			continue;
		if (has_home(b) && check_owner(b, now >= renew_at))
			act_as_owner(b);
		check_at = clock_mono_ms() + every;
		if (b->early_at < now + EARLY_MS)
			b->early_at = now + EARLY_MS;
	}
	return NULL;
}

struct backup_status backup_status(struct backup *b)
{
	return (struct backup_status){ b->copy_ms ? clock_mono_ms() - atomic_load(&b->current_ms)
		                                  : 0,
		                       atomic_load(&b->unowned) || atomic_load(&b->uncollected) };
}

int backup_start(struct meta *m, const struct backup_place *place, int64_t copy_ms,
                 int64_t garbage_ms, struct backup **ret, struct err *err)
{
	struct backup *b = xcalloc(1, sizeof(*b));
	*b = (struct backup){ .meta = m,
		              .builtin = *place,
		              .copy_ms = place->s3_json ? copy_ms : 0,
		              .garbage_ms = garbage_ms,
		              .current_ms = clock_mono_ms() };
	int rc = place->s3_json ? backup_bucket_open(place, &b->bucket, err) : 0;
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

int64_t backup_deletable(struct backup *b, enum meta_storage storage, int64_t wanted)
{
	int64_t copied = b && b->copy_ms ? b->copied : INT64_MAX;
	int64_t owned = b && storage == META_BUCKET ? b->owned : INT64_MAX;
	int64_t index = copied < owned ? copied : owned;
	if (b && wanted > index && wanted > b->wanted)
		b->wanted = wanted;
	return index;
}

void backup_stop(struct backup *b)
{
	if (!b)
		return;
	atomic_store(&b->stop, true);
	(void)pthread_join(b->thread, NULL);
	backup_bucket_close(&b->bucket);
	free(b->full.folder);
	json_decref(b->garbage.unnamed);
	for (size_t i = 0; i < b->volumes.n; i++)
		json_decref(b->volumes.v[i].garbage.unnamed);
	vec_free(&b->volumes);
	free(b);
}

/* ---- a new one ---- */

static int only_cluster(const struct backup_bucket *b, char **ret, struct err *err)
{
	_cleanup_json_ json_t *all = NULL;
	autofree char *folder = xasprintf("%scatalog/", b->prefix), *found = NULL;
	int rc = backup_bucket_list(b, folder, &all, err);
	DATA_EACH(one, all) {
		const char *name = json_string_value(one) + strlen(folder);
		struct str id = { name, strcspn(name, "-/") };
		if (found && !str_eqs(id, found))
			return err_set(
				err, -EEXIST,
				"%s holds the catalogs of several clusters: choose one with "
				"roost_catalog_restore = CLUSTER_ID, the name of its directory",
				folder);
		found = found ? found : str_dup(id);
	}
	if (rc == 0 && !found)
		return err_set(err, -ENOENT, "%s of the bucket holds no catalog", folder);
	*ret = TAKE_PTR(found);
	return rc;
}

/* The keys of the newest full copy and its increments: of that cluster, or of the only one. */
static int choose(const struct backup_bucket *b, const char *which, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *copies = NULL;
	bool any = strcmp(which, "true") == 0;
	autofree char *lineage = any ? NULL : xstrndup(which, strcspn(which, "/"));
	int rc = any ? only_cluster(b, &lineage, err) : 0;
	if (rc == 0 && !strchr(which, '/'))
		rc = backup_find_successor(b, &lineage, err);
	if (rc == 0)
		rc = backup_list_copies(b, lineage, &copies, err);
	if (rc < 0)
		return rc;
	if (!json_array_size(copies))
		return err_set(err, -ENOENT,
		               "%scatalog/ of the bucket holds no catalog of cluster %s", b->prefix,
		               lineage);
	*ret = json_array();
	for (size_t i = full_copy_at(copies, 1); i < json_array_size(copies); i++)
		json_array_append(*ret, json_array_get(copies, i));
	return 0;
}

static int restore_from(const struct backup_bucket *b, const struct meta_config *meta,
                        const json_t *keys, struct err *err)
{
	const size_t n = json_array_size(keys);
	autofree struct buf *files = xcalloc(n, sizeof(*files));
	autofree struct str *bytes = xcalloc(n, sizeof(*bytes));
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < n; i++) {
		files[i] = (struct buf)BUF_INIT(META_COPY_MAX);
		rc = backup_bucket_get(b, json_string_value(json_array_get(keys, i)), &files[i],
		                       err);
		bytes[i] = (struct str){ buf_cstr(&files[i]), files[i].len };
	}
	if (rc == 0)
		rc = meta_restore(meta, bytes[0], bytes + 1, n - 1, err);
	for (size_t i = 0; i < n; i++)
		buf_free(&files[i]);
	return rc;
}

int backup_restore(const struct backup_place *place, const struct meta_config *meta,
                   const char *which, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *keys = NULL;
	if (meta_has_catalog(place->dir))
		return 0;
	if (!place->s3_json)
		return err_set(err, -EINVAL, "roost_catalog_restore needs aws_s3_path");
	int rc = fd_mkdir_p(place->dir, 0700, err);
	if (rc == 0)
		rc = backup_bucket_open(place, &b, err);
	if (rc < 0)
		return rc;
	rc = choose(&b, which, &keys, err);
	if (rc == 0)
		rc = restore_from(&b, meta, keys, err);
	if (rc == 0)
		log_warn("the catalog begins with the copy %s: what came after it is given up",
		         json_string_value(json_array_get(keys, json_array_size(keys) - 1)));
	return rc < 0 ? err_wrap(err, "roost_catalog_restore") : 0;
}
