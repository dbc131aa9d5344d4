/* Manifests and manifest lists, read by the field ids of Iceberg's specification. */
#include "engine/catalog/lake/lake_priv.h"
#include "engine/catalog/lake/metrics.h"
#include "engine/catalog/lake/written.h"

enum { STATUS, SNAPSHOT, SEQUENCE, DATA_FILE, OF_ENTRY };
enum {
	CONTENT,
	PATH,
	FORMAT,
	PARTITION,
	ROWS,
	BYTES,
	NULLS, /* This field and the next two are in the order of enum lake_metric. */
	LOWER,
	UPPER,
	EQUALITY,
	REFERENCED,
	OFFSET,
	OF_FILE
};

static struct str bound_of(struct avro_value map, int64_t column)
{
	struct avro_items pairs = avro_items(map);
	struct avro_value v;
	for (int64_t id = 0; avro_next_pair(&pairs, &id, &v);)
		if (id == column)
			return avro_text(v);
	return (struct str){ 0 };
}

/* The only data file that position deletes name, or an empty text. */
static struct str only_target(const struct avro_value *f)
{
	enum { FILE_PATH_ID = 2147483546 };
	if (avro_text(f[REFERENCED]).len || avro_int(f[CONTENT], LAKE_DATA) != LAKE_POSITIONS)
		return avro_text(f[REFERENCED]);
	const struct str first = bound_of(f[LOWER], FILE_PATH_ID);
	return first.len && str_eq(first, bound_of(f[UPPER], FILE_PATH_ID)) ? first
	                                                                    : (struct str){ 0 };
}

static struct lake_entry entry_of(const struct avro_value *e, const struct avro_value *f)
{
	return (struct lake_entry){ .content = avro_int(f[CONTENT], LAKE_DATA),
		                    .sequence = avro_int(e[SEQUENCE], -1),
		                    .rows = avro_int(f[ROWS], 0),
		                    .bytes = avro_int(f[BYTES], 0),
		                    .snapshot = avro_int(e[SNAPSHOT], 0),
		                    .has_snapshot = e[SNAPSHOT].type != NULL,
		                    .path = avro_text(f[PATH]),
		                    .format = avro_text(f[FORMAT]),
		                    .partition = f[PARTITION],
		                    .equality = f[EQUALITY],
		                    .referenced = only_target(f),
		                    .offset = avro_int(f[OFFSET], -1) };
}

/* Returns the total size of the entry's strings, and moves them to `to` unless that is NULL. */
static size_t move_texts(struct lake_entry *e, char *to)
{
	struct str *const texts[] = { &e->path, &e->format, &e->partition.bytes, &e->equality.bytes,
		                      &e->referenced };
	size_t bytes = 0;
	for (size_t i = 0; i < ARRAY_LEN(texts); i++) {
		if (to && texts[i]->p)
			texts[i]->p = memcpy(to + bytes, texts[i]->p, texts[i]->len);
		bytes += texts[i]->len;
	}
	return bytes;
}

static void finish_index(struct lake_item *to)
{
	size_t bytes = 1;
	lake_metrics_finish(to->metrics);
	for (size_t i = 0; i < to->entries.n; i++)
		bytes += move_texts(&to->entries.v[i], NULL);
	to->texts = (struct buf){ .p = xcalloc(bytes, 1), .cap = bytes, .max = bytes };
	for (size_t i = 0; i < to->entries.n; i++)
		to->texts.len += move_texts(&to->entries.v[i], to->texts.p + to->texts.len);
	to->entries.cap = to->entries.n + 1;
	to->entries.v = xreallocarray(to->entries.v, to->entries.cap, sizeof(*to->entries.v));
	avro_drop_rows(to->avro);
}

int lake_manifest_read(struct str file, bool whole, struct lake_item *to, struct err *err)
{
	static const int entry_ids[OF_ENTRY] = { 0, 1, 3, 2 },
			 file_ids[OF_FILE] = { 134, 100, 101, 102, 103, 104,
		                               110, 125, 128, 135, 143, 144 };
	struct avro_value row, e[OF_ENTRY], f[OF_FILE];
	int rc = avro_open(file, &to->avro, err);
	if (rc < 0)
		return rc;
	to->metrics = whole ? NULL : lake_metrics_new();
	for (struct avro_items rows = avro_rows(to->avro); avro_next(&rows, &row);) {
		avro_fields(row, entry_ids, OF_ENTRY, e);
		avro_fields(e[DATA_FILE], file_ids, OF_FILE, f);
		if (!avro_text(f[PATH]).p || !avro_text(f[FORMAT]).p ||
		    to->entries.n == METASTORE_NAMES_MAX)
			return err_set(err, -EBADMSG,
			               "it is not a manifest, or has more than %d files",
			               METASTORE_NAMES_MAX);
		if (avro_int(e[STATUS], 0) == LAKE_DELETED)
			continue;
		vec_push(&to->entries, entry_of(e, f));
		if (whole)
			vec_push(&to->rows, row);
		else
			lake_metrics_add(to->metrics, &f[NULLS]);
	}
	if (!whole)
		finish_index(to);
	return 0;
}

static int list_read(struct str file, struct lake_item *to, struct err *err)
{
	_cleanup_(avro_closep) struct avro *a = NULL;
	struct avro_value row;
	int rc = avro_open(file, &a, err);
	if (rc < 0)
		return rc;
	to->json = json_array();
	for (struct avro_items rows = avro_rows(a); avro_next(&rows, &row);) {
		json_t *listed = avro_json(row);
		json_array_append_new(to->json, listed);
		if (!data_get_str(listed, LIST_PATH) || rows.left > METASTORE_NAMES_MAX)
			return err_set(err, -EBADMSG, "it is not a manifest list, or is too long");
	}
	return 0;
}

/* bytes: what its list says; -1: it is a list. A file that was cut between two blocks is whole to Avro. */
static int parse(struct metastore *m, const json_t *job, struct str file, struct lake_item *to)
{
	const int64_t bytes = data_get_int(job, "bytes", 0);
	int rc = 0;
	if ((int64_t)file.len < bytes)
		rc = err_set(m->err, -EBADMSG, "it is cut");
	else if (bytes < 0)
		rc = list_read(file, to, m->err);
	else
		rc = lake_manifest_read(file, data_get_bool(job, "once", false), to, m->err);
	return rc < 0 ? err_wrap(m->err, "%s", data_text(job, "path")) : 0;
}

static int fetch(struct metastore *m, const json_t *job, struct lake_item *to)
{
	_cleanup_buf_ struct buf file = BUF_INIT(METASTORE_BYTES_MAX);
	int64_t bytes = data_get_int(job, "bytes", 0);
	int rc = bytes > METASTORE_BYTES_MAX ? -E2BIG
	                                     : metastore_get(m, data_text(job, "path"), &file);
	if (rc == -E2BIG)
		return err_set(m->err, rc,
		               "%s is larger than %d MiB: rewrite the table's manifests",
		               data_text(job, "path"), METASTORE_BYTES_MAX >> 20);
	if (rc == -ENOENT) /* its snapshot may have expired */
		return data_get_bool(job, "optional", false) ? 0 : (m->err->code = -ESTALE);
	return rc < 0 ? rc : parse(m, job, buf_str(&file), to);
}

/* By catalog: another's keys may not open it. By UUID: a recreated table may reuse the path. */
static json_t *job_of(const struct lake_table *t, const char *path, int64_t bytes)
{
	autofree char *key =
		xasprintf("%s %lld %s %s", bytes < 0 ? "list" : "manifest", (long long)t->catalog,
	                  data_text(t->metadata, "table-uuid"), path);
	return json_pack("{s:o, s:o, s:I}", "key", json_string_nocheck(key), "path",
	                 json_string_nocheck(path), "bytes", (json_int_t)bytes);
}

static int parse_written(struct metastore *m, const json_t *job, struct lake_item *to)
{
	return parse(m, job, data_str(json_object_get(job, "file")), to);
}

int lake_keep_manifest(const struct lake_table *t, const char *path, struct str file, bool is_list)
{
	_cleanup_lake_items_ lake_items items = { 0 };
	json_t *job = job_of(t, path, is_list ? -1 : (int64_t)file.len);
	json_object_set_new(job, "file", json_stringn_nocheck(file.p, file.len));
	_cleanup_json_ json_t *jobs = json_pack("[o]", job);
	return lake_get_all(t, jobs, parse_written, &items);
}

/* Format version 1 could name manifests in the snapshot, without their partition specs. */
static json_t *embedded_list(const json_t *snapshot)
{
	json_t *list = json_array();
	DATA_EACH(path, json_object_get(snapshot, "manifests"))
		json_array_append_new(list, json_pack("{s:O}", LIST_PATH, path));
	return list;
}

/* Every commit writes a whole new list, so the lists and merged manifests of a busy table would fill the cache. One item for each
 * table has the keys that its current snapshot needs. */
static void evict_superseded(const struct lake_table *t, const char *list_key, const json_t *list)
{
	autofree char *key = xasprintf("current %lld %s", (long long)t->catalog,
	                               data_text(t->metadata, "location"));
	_cleanup_(lake_item_dropp) struct lake_item *old = lake_cache(t->lake, key);
	json_t *before = old ? old->json : NULL;
	if (json_object_get(before, list_key))
		return;
	_cleanup_(lake_item_dropp) struct lake_item *now = lake_item_new(json_object());
	json_object_set_new_nocheck(now->json, list_key, json_true());
	DATA_EACH(listed, list) {
		_cleanup_json_ json_t *job = job_of(t, data_text(listed, LIST_PATH), 0);
		json_object_set_new_nocheck(now->json, data_text(job, "key"), json_true());
	}
	lake_keep(t->lake, key, now);
	for (void *at = json_object_iter(before); at; at = json_object_iter_next(before, at))
		if (!json_object_get(now->json, json_object_iter_key(at)))
			lake_evict(t->lake, json_object_iter_key(at));
}

int lake_manifest_list(const struct lake_table *t, const json_t *snapshot, json_t **ret)
{
	_cleanup_lake_items_ lake_items items = { 0 };
	if (!json_object_get(snapshot, "manifest-list") && json_object_get(snapshot, "manifests")) {
		if (data_get(t->metadata, "partition-specs.1"))
			return err_set(t->m->err, -ENOTSUP,
			               "a snapshot without a manifest list is not supported after "
			               "partition evolution");
		*ret = embedded_list(snapshot);
		return 0;
	}
	_cleanup_json_ json_t *jobs =
		snapshot ? json_pack("[o]", job_of(t, data_text(snapshot, "manifest-list"), -1))
			 : NULL;
	int rc = lake_get_all(t, jobs, fetch, &items);
	if (rc == 0 && json_equal(json_object_get(snapshot, "snapshot-id"),
	                          json_object_get(t->metadata, "current-snapshot-id")))
		evict_superseded(t, data_text(jobs, "0.key"), items.v[0]->json);
	if (rc == 0)
		*ret = snapshot ? json_copy(items.v[0]->json) : json_array();
	return rc;
}

int lake_manifests(const struct lake_table *t, const json_t *listed, lake_items *ret)
{
	_cleanup_json_ json_t *jobs = json_array();
	DATA_EACH(one, listed) {
		int64_t bytes = data_get_int(one, LIST_BYTES, 0);
		if (!lake_spec(t, data_get_int(one, LIST_SPEC, 0)))
			return err_set(t->m->err, -EBADMSG,
			               "%s has a partition spec that the table has not",
			               data_text(one, LIST_PATH));
		json_array_append_new(jobs,
		                      job_of(t, data_text(one, LIST_PATH), bytes < 0 ? 0 : bytes));
	}
	return lake_get_all(t, jobs, fetch, ret);
}

int lake_whole_manifests(const struct lake_table *t, const json_t *listed, lake_items *ret)
{
	_cleanup_json_ json_t *jobs = json_array();
	DATA_EACH(one, listed) {
		const int64_t bytes = data_get_int(one, LIST_BYTES, 0);
		json_t *job = job_of(t, data_text(one, LIST_PATH), bytes < 0 ? 0 : bytes);
		json_object_set_new(job, "once", json_true());
		json_array_append_new(jobs, job);
	}
	return lake_get_all(t, jobs, fetch, ret);
}

int lake_read_once(const struct lake_table *t, const json_t *files, bool optional, lake_items *ret)
{
	_cleanup_json_ json_t *jobs = json_array();
	DATA_EACH(file, files) {
		json_t *job = job_of(t, data_text(file, "path"), data_get_int(file, "bytes", 0));
		json_object_update_new(job,
		                       json_pack("{s:b, s:b}", "once", true, "optional", optional));
		json_array_append_new(jobs, job);
	}
	return lake_get_all(t, jobs, fetch, ret);
}
