#include "engine/catalog/lake/iceberg_orphans.h"

#include "engine/catalog/lake/iceberg_purge.h"
#include "engine/catalog/lake/iceberg_twins.h"
#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/lake/snapshots.h"

#define ACTION "remove orphan files"

enum { METADATA_BATCH = 16 };

/* Both sets map the result of lake_path_key() to the listed path. */
struct search {
	const struct lake_table *t;
	const struct lake_orphans *asked;
	int64_t older_than_ms;
	json_t *orphans;
	json_t *versions;   /* The metadata files of any age that the table does not name. */
	json_t *manifests;  /* The manifests that have been read. */
	json_t *snapshots;  /* The snapshots that have been read. */
	char *other_scheme; /* The scheme of a needed file that cannot be compared, or NULL. */
};

static void search_clear(struct search *s)
{
	json_decref(s->orphans);
	json_decref(s->versions);
	json_decref(s->manifests);
	json_decref(s->snapshots);
	free(s->other_scheme);
}

/* == the listing ============================================================================================= */
static bool is_version(struct str path)
{
	return str_ends(path, ".metadata.json") || str_ends(path, ".metadata.json.gz");
}

/* Without a metastore, creating these names is the lock of a commit. A stale writer could create a deleted one again. */
static bool is_lock(const struct lake_table *t, const char *path)
{
	const char *name = strrchr(path, '/') + 1;
	autofree char *directory = metastore_metadata_path(t->metadata, "");
	return strcmp(name, "version-hint.text") == 0 ||
	       (!t->m->kind->rename && *name == 'v' && is_version(str_of(name)) &&
	        lake_path_is_inside(path, directory));
}

/* Other directories in the location may belong to other applications. */
static bool is_searched(const struct search *s, const char *path)
{
	autofree char *data = metastore_join(s->t->location, "data"),
		      *metadata = metastore_metadata_path(s->t->metadata, "");
	if (s->asked->location)
		return lake_path_is_inside(path, s->asked->location);
	return lake_path_is_inside(path, data) || lake_path_is_inside(path, metadata) ||
	       lake_path_is_inside(path, lake_property(s->t, "write.data.path"));
}

static int on_listed(void *search, const char *path, int64_t modified_ms)
{
	struct search *s = search;
	autofree char *key = lake_path_key(str_of(path));
	s->t->m->wait.by = deadline_in(LAKE_REQUEST_MS);
	if (is_lock(s->t, path))
		return 0;
	if (is_version(str_of(path)))
		json_object_set_new_nocheck(s->versions, key, json_string_nocheck(path));
	if (modified_ms > 0 && modified_ms < s->older_than_ms && is_searched(s, path))
		json_object_set_new_nocheck(s->orphans, key, json_string_nocheck(path));
	if (json_object_size(s->orphans) + json_object_size(s->versions) > METASTORE_NAMES_MAX)
		return err_set(s->t->m->err, -E2BIG,
		               "cannot " ACTION ": it has more than %d old files; name one "
		               "directory at a time with the argument location",
		               METASTORE_NAMES_MAX);
	return 0;
}

/* == needed files ============================================================================================ */
static struct str scheme_of(struct str path)
{
	const char *end = memmem(path.p, path.len, "://", 3);
	return (struct str){ path.p, end ? (size_t)(end - path.p) : 0 };
}

static void spare(void *search, struct str path)
{
	struct search *s = search;
	autofree char *key = lake_path_key(path), *home = lake_path_key(str_of(s->t->location));
	const struct str scheme = scheme_of(path);
	const bool comparable = str_eq(scheme, scheme_of(str_of(s->t->location))) ||
	                        (scheme.len && !str_starts(str_of(key), home));
	(void)json_object_del(s->orphans, key);
	if (!comparable && !s->other_scheme)
		s->other_scheme = str_dup(scheme);
}

/* The catalog spells these paths, so their scheme may differ from the location's. */
static void spare_version(struct search *s, const char *path)
{
	autofree char *key = lake_path_key(str_of(path));
	(void)json_object_del(s->orphans, key);
	(void)json_object_del(s->versions, key);
}

static int spare_snapshots(struct search *s, const json_t *metadata, bool may_be_gone)
{
	_cleanup_json_ json_t *unread = json_array();
	DATA_EACH(snapshot, json_object_get(metadata, "snapshots"))
		if (!json_equal(snapshot,
		                lake_snapshots_find(s->snapshots, snapshot, "snapshot-id")))
			json_array_append(unread, snapshot);
	DATA_EACH(snapshot, may_be_gone ? NULL : unread)
		lake_snapshots_add(s->snapshots, snapshot);
	const struct lake_visitor visitor = { spare, s, s->manifests, may_be_gone };
	return lake_visit_files(s->t, metadata, unread, &visitor);
}

/* Spares the files that the table needs now, and stores its current TABLE in *table. */
static int spare_current(struct search *s, json_t **table)
{
	struct lake_table now;
	if (lake_reload_view(s->t, table, &now) < 0 || lake_check_gc(&now, ACTION) < 0)
		return s->t->m->err->code;
	spare_version(s, data_text(*table, "metadata_location"));
	DATA_EACH(entry, json_object_get(now.metadata, "metadata-log"))
		spare_version(s, data_text(entry, "metadata-file"));
	if (spare_snapshots(s, now.metadata, false) < 0)
		return s->t->m->err->code;
	if (s->other_scheme)
		return err_set(s->t->m->err, -EINVAL,
		               "cannot " ACTION
		               ": its metadata names files with the scheme '%.20s', "
		               "but its location is %s; rewrite those files and expire their "
		               "snapshots first",
		               s->other_scheme, s->t->location);
	return 0;
}

/* == other metadata files ==================================================================================== */
static bool is_same_file(const char *a, const char *b)
{
	autofree char *of_a = lake_path_key(str_of(a)), *of_b = lake_path_key(str_of(b));
	return *a && strcmp(of_a, of_b) == 0;
}

/* Returns the log's entry for the file that the TABLE's metadata file follows, or NULL. */
static const json_t *previous_of(const json_t *table)
{
	const json_t *log = data_get(table, "metadata.metadata-log");
	return json_array_get(log, json_array_size(log) - 1);
}

/* A lost, running or older commit follows the current file, one of its log, or one that has left the log. Any other continues another
 * catalog's history. */
static bool is_fork(const json_t *table, const json_t *previous)
{
	const json_t *log = data_get(table, "metadata.metadata-log");
	if (is_same_file(data_text(table, "metadata_location"),
	                 data_text(previous, "metadata-file")))
		return false;
	DATA_EACH(entry, log)
		if (is_same_file(data_text(entry, "metadata-file"),
		                 data_text(previous, "metadata-file")))
			return false;
	return data_get_int(previous, "timestamp-ms", 0) >
	       data_get_int(log, "0.timestamp-ms",
	                    data_get_int(table, "metadata.last-updated-ms", 0));
}

/* The file that `other` follows is not a head. */
static void drop_previous(struct search *s, const json_t *other)
{
	autofree char *key = lake_path_key(str_of(data_text(previous_of(other), "metadata-file")));
	(void)json_object_del(s->versions, key);
}

/* `other` is a TABLE with a metadata file that `table` does not name. */
typedef int version_fn(struct search *s, const json_t *table, const json_t *other);

static int check_version(struct search *s, const json_t *table, const json_t *other)
{
	if (!data_is(other, "metadata.table-uuid", data_text(table, "metadata.table-uuid")) ||
	    is_fork(table, previous_of(other)))
		return err_set(s->t->m->err, -EINVAL,
		               "cannot " ACTION
		               ": its location also has the metadata of another table, %s",
		               data_text(other, "metadata_location"));
	drop_previous(s, other);
	return 0;
}

/* A file that no other follows may be a lost commit, but also a commit in progress or the head in another catalog. */
static int spare_head(struct search *s, const json_t *table, const json_t *other)
{
	(void)table;
	spare_version(s, data_text(other, "metadata_location"));
	return spare_snapshots(s, json_object_get(other, "metadata"), true);
}

static int load_version(struct metastore *m, const json_t *job, struct lake_item *to)
{
	_cleanup_json_ json_t *table =
		json_pack("{s:O}", "metadata_location", json_object_get(job, "path"));
	const int rc = lake_iceberg_load(m, table);
	if (rc == 0)
		to->json = TAKE_PTR(table);
	return rc == -ENOENT ? 0 : rc; /* A lost commit deletes its file. */
}

static int visit_batch(struct search *s, const json_t *table, const json_t *jobs, version_fn *fn)
{
	_cleanup_lake_items_ lake_items read = { 0 };
	struct lake_table few_threads = *s->t;
	few_threads.metadata = NULL; /* Parsed metadata is large. */
	s->t->m->wait.by = deadline_in(LAKE_REQUEST_MS);
	if (lake_get_all(&few_threads, jobs, load_version, &read) < 0)
		return err_wrap(s->t->m->err, "could not check for other tables in its location");
	for (size_t i = 0; i < read.n; i++)
		if (read.v[i]->json && fn(s, table, read.v[i]->json) < 0)
			return s->t->m->err->code;
	return 0;
}

static int visit_versions(struct search *s, const json_t *table, version_fn *fn)
{
	_cleanup_json_ json_t *all = json_copy(s->versions), *jobs = json_array();
	for (void *at = json_object_iter(all); at;) {
		json_t *path = json_object_iter_value(at);
		autofree char *key = xasprintf("version %lld %s", (long long)s->t->catalog,
		                               json_string_value(path));
		json_array_append_new(jobs,
		                      json_pack("{s:o, s:b, s:O}", "key", json_string_nocheck(key),
		                                "once", 1, "path", path));
		at = json_object_iter_next(all, at);
		if (at && json_array_size(jobs) < METADATA_BATCH)
			continue;
		if (visit_batch(s, table, jobs, fn) < 0)
			return s->t->m->err->code;
		json_array_clear(jobs);
	}
	return 0;
}

/* The check leaves only heads in s->versions. The oldest file of the log follows the newest one that has left it. */
static int check_versions(struct search *s, const json_t *table)
{
	const char *oldest = data_get_str(table, "metadata.metadata-log.0.metadata-file");
	if (visit_versions(s, table, check_version) < 0)
		return s->t->m->err->code;
	if (oldest && json_object_size(s->versions)) {
		_cleanup_json_ json_t *then = json_pack("{s:s}", "metadata_location", oldest);
		s->t->m->wait.by = deadline_in(LAKE_REQUEST_MS);
		const int rc = lake_iceberg_load(s->t->m, then);
		if (rc < 0 && rc != -ENOENT)
			return rc;
		*s->t->m->err = (struct err)ERR_INIT;
		drop_previous(s, then);
	}
	return visit_versions(s, table, spare_head);
}

/* == the procedure =========================================================================================== */
static int check_arguments(const struct search *s)
{
	const struct lake_table *t = s->t;
	struct str bucket, key;
	if (s->older_than_ms > clock_real_ms() - LAKE_ORPHAN_AGE_MIN_MS)
		return err_set(t->m->err, -EINVAL,
		               "cannot " ACTION ": older_than must be at least 24 hours ago, "
		               "because newer files may belong to a running write");
	if (!s3_split_path(str_of(t->location), &bucket, &key) || !key.p[strspn(key.p, "/")])
		return err_set(t->m->err, -EINVAL,
		               "cannot " ACTION ": its location is not a directory of a bucket");
	autofree char *inner = s->asked->location ? metastore_join(s->asked->location, "") : NULL;
	if (inner && !lake_path_is_inside(inner, t->location))
		return err_set(t->m->err, -EINVAL,
		               "cannot " ACTION ": location must be inside the table's, %s",
		               t->location);
	return 0;
}

int lake_remove_orphans(struct lake_table *t, const struct lake_orphans *asked, json_t *paths)
{
	_cleanup_(search_clear) struct search s = {
		.t = t,
		.asked = asked,
		.older_than_ms = asked->older_than_ms
		                         ? asked->older_than_ms
		                         : clock_real_ms() - LAKE_ORPHAN_AGE_DEFAULT_MS,
		.orphans = json_object(),
		.versions = json_object(),
		.manifests = json_object(),
		.snapshots = json_object()
	};
	_cleanup_json_ json_t *table = NULL, *garbage = json_object();
	size_t deleted = 0;
	if (check_arguments(&s) < 0 || lake_check_gc(t, ACTION) < 0 ||
	    lake_take_write_keys(t) < 0 || lake_check_no_copy(t) < 0 || lake_check_alone(t) < 0 ||
	    metastore_walk(t->m, t->location, on_listed, &s) < 0)
		return t->m->err->code;
	/* The first round takes long, and a commit meanwhile may add old files. */
	if (spare_current(&s, &table) < 0 || check_versions(&s, table) < 0 ||
	    spare_current(&s, &table) < 0)
		return t->m->err->code;
	for (void *at = json_object_iter(s.orphans); at;
	     at = json_object_iter_next(s.orphans, at)) {
		json_t *path = json_object_iter_value(at);
		autofree char *name = lake_path_canonical(data_str(path));
		json_array_append(paths, path);
		json_object_set_nocheck(garbage, name, json_true());
	}
	return asked->dry_run ? 0 : lake_delete_own(t, garbage, &deleted);
}
