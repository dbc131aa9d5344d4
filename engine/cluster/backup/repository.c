#include "engine/cluster/backup/repository.h"

#include <errno.h>
#include <pthread.h>

#include "engine/cluster/backup/bucket.h"
#include "engine/catalog/meta/pipe_archive.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/load_job.h"
#include "engine/common/rowset.h"
#include "engine/catalog/state/volume.h"
#include "engine/common/rpc.h"
#include "engine/catalog/state/access/secret.h"
#include "lib/base/crc.h"
#include "lib/base/fd.h"
#include "lib/base/thread.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { VERSION = 11, AT_ONCE = 8 };

struct copy {
	json_t *message; /* its own: values are one thread's */
	json_t *nodes;   /* of which one is to do it */
	json_t *piece;   /* borrowed: an object, which learns its etag and crc; or NULL */
	json_t *failure; /* of a check; taken by who started it */
};

struct copies {
	const struct backup_job *job;
	json_t *repository, *volume; /* rpc.h's S3 */
	const char *missing;         /* the name of a volume */
	const json_t *catalog;       /* of a cluster snapshot that is restored whole; or NULL */
	char *folder;
	VEC(struct copy) all;
	atomic_bool failed;
	struct err *err;
};

static void copies_clear(struct copies *c)
{
	for (size_t i = 0; i < c->all.n; i++) {
		json_decref(c->all.v[i].message);
		json_decref(c->all.v[i].nodes);
	}
	vec_free(&c->all);
	json_decref(c->repository);
	json_decref(c->volume);
	free(c->folder);
}

char *backup_directory(const struct backup_job *job, const json_t *snapshot)
{
	const char *path = job->repository.s3_path, *id = data_text(snapshot, "data");
	return data_get(snapshot, "catalog")
	               ? xasprintf("%s%sfiles/%s/", path, *path ? "/" : "", id)
	               : xasprintf("%s%sdata/%s/%s/", path, *path ? "/" : "", job->name, id);
}

static struct copies copies_of(const struct backup_job *job, const json_t *snapshot,
                               struct err *err)
{
	struct copies c = { .job = job, .err = err, .folder = backup_directory(job, snapshot) };
	(void)data_json_parse(str_of(job->repository.s3_json), &c.repository, NULL);
	return c;
}

/* Selects the table's storage volume for the next copies, and returns its prefix, malloc'd. */
static char *use_volume(struct copies *c, const json_t *table)
{
	_cleanup_meta_rdunlock_ struct meta *m = c->job->meta;
	meta_rdlock(m);
	struct meta_volume v = meta_volume_of(
		m, data_get(table, "def.properties"),
		(struct meta_volume){ c->job->volume.s3_json, c->job->volume.s3_path });
	const json_t *saved =
		v.s3_json || !data_get(table, "def.properties.storage_volume") ? NULL : c->catalog;
	DATA_EACH(d, saved)
		if (data_is(d, "kind", META_VOLUME) &&
		    data_is(d, "name", data_text(table, "def.properties.storage_volume")))
			v = (struct meta_volume){ meta_secret_opened_text(data_get_str(d, "is.s3")),
				                  data_text(d, "is.prefix") };
	json_decref(c->volume);
	c->volume = json_loads(v.s3_json, 0, NULL);
	if (!c->volume && !c->missing)
		c->missing = data_get_str(table, "def.properties.storage_volume");
	return str_dup(str_of(v.prefix));
}

static json_t *in_repository(const struct copies *c, const json_t *piece)
{
	json_t *there = json_deep_copy(piece);
	json_object_set_new(there, "s3", json_deep_copy(c->repository));
	json_object_set_new(there, "key",
	                    data_get_str(piece, "file")
	                            ? json_sprintf("%s%s", c->folder, data_text(piece, "file"))
	                            : json_sprintf("%s%lld", c->folder,
	                                           (long long)data_get_int(piece, "file", 0)));
	(void)json_object_del(there, "etag"); /* a repository may have been copied */
	return there;
}

/* tablet NULL: the piece is an object. nodes: stolen. */
static void add(struct copies *c, json_t *piece, const json_t *tablet, json_t *nodes, bool outward)
{
	json_t *here = json_deep_copy(piece), *there = in_repository(c, piece);
	json_object_set_new(here, tablet ? "tablet" : "s3",
	                    json_deep_copy(tablet ? json_object_get(tablet, "id") : c->volume));
	json_t *message = json_pack("{s:i, s:o, s:o}", "v", RPC_VERSION, outward ? "from" : "to",
	                            here, outward ? "to" : "from", there);
	vec_push(&c->all, (struct copy){ message, nodes, tablet ? NULL : piece, NULL });
}

static void copy_one(void *arg, size_t i)
{
	struct copies *c = arg;
	const struct copy *one = &c->all.v[i];
	_cleanup_json_ json_t *answer = NULL;
	struct err err = ERR_INIT;
	int rc = err_set(&err, -ENOENT, "a tablet has no replica left");
	DATA_EACH(node, one->nodes)
		if (rc < 0 && !atomic_load(&c->failed))
			rc = c->job->copy(c->job->arg, json_integer_value(node), one->message,
			                  &answer, &err);
	if (rc < 0 && !atomic_exchange(&c->failed, true))
		*c->err = err;
	if (rc < 0 || !one->piece)
		return;
	json_object_set(one->piece, "etag", json_object_get(answer, "etag"));
	json_object_set(one->piece, "crc", json_object_get(answer, "crc"));
}

static int run(struct copies *c)
{
	if (c->missing)
		return err_set(c->err, -EINVAL,
		               "Storage volume '%s' does not exist: create it, or set aws_s3_path "
		               "in fe.conf for the built-in one",
		               c->missing);
	thread_each(c->all.n, AT_ONCE, copy_one, c);
	return atomic_load(&c->failed) ? c->err->code : 0;
}

static json_t *any_worker(void)
{
	return json_pack("[i, i]", 0, 0); /* and another, when it goes meanwhile */
}

static void check_one(void *arg, size_t i)
{
	struct copies *c = arg;
	struct copy *one = &c->all.v[i];
	_cleanup_json_ json_t *answer = NULL;
	struct err err = ERR_INIT;
	if (c->job->copy(c->job->arg, 0, one->message, &answer, &err) < 0)
		one->failure = data_json_string(err.msg, "?");
}

json_t *backup_check_files(const struct backup_job *job, const json_t *snapshot,
                           const json_t *pieces)
{
	_cleanup_(copies_clear) struct copies c = copies_of(job, snapshot, NULL);
	json_t *failures = json_array();
	DATA_EACH(piece, pieces)
		vec_push(&c.all,
		         (struct copy){ .message = json_pack("{s:i, s:o}", "v", RPC_VERSION, "from",
		                                             in_repository(&c, piece)) });
	if (c.all.n)
		thread_each(c.all.n, AT_ONCE, check_one, &c);
	for (size_t i = 0; i < c.all.n; i++)
		json_array_append_new(failures,
		                      c.all.v[i].failure ? c.all.v[i].failure : json_null());
	return failures;
}

int backup_verify(const struct backup_job *job, const json_t *snapshot, struct backup_verified *ret,
                  struct err *err)
{
	_cleanup_json_ json_t *pieces = backup_data_files(json_object_get(snapshot, "tables")),
			      *failures = backup_check_files(job, snapshot, pieces);
	const char *first = NULL;
	size_t failed = 0;
	*ret = (struct backup_verified){ .files = json_array_size(pieces) };
	DATA_EACH(piece, pieces) {
		const char *why = json_string_value(json_array_get(failures, piece_at));
		ret->bytes += data_get_int(piece, "bytes", 0);
		first = first ? first : why;
		failed += why != NULL;
	}
	if (job->go_on(job->arg, err) < 0)
		return err->code;
	return failed ? err_set(err, -EBADMSG,
	                        "Could not verify %zu of the %zu files of snapshot '%s': %.300s",
	                        failed, ret->files, job->name, first)
	              : 0;
}

int backup_snapshots(const struct backup_place *repository, const char *name, json_t **ret,
                     struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *keys = NULL;
	int rc = backup_bucket_open(repository, &b, err);
	autofree char *folder = xasprintf("%ssnapshots/", b.prefix);
	if (rc < 0 || (rc = backup_bucket_list(&b, folder, &keys, err)) < 0)
		return rc;
	*ret = json_array();
	DATA_EACH(key, keys) {
		const char *own = strrchr(json_string_value(key), '/'),
			   *time = own ? strchr(++own, '@') : NULL;
		if (time && (!name || str_eqs((struct str){ own, (size_t)(time - own) }, name)))
			json_array_append_new(*ret, json_pack("{s:s%, s:s, s:O}", "name", own,
			                                      (size_t)(time - own), "time",
			                                      time + 1, "key", key));
	}
	return 0;
}

int backup_snapshots_by_age(const struct backup_place *repository, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *all = NULL;
	if (backup_snapshots(repository, NULL, &all, err) < 0)
		return err->code;
	*ret = json_array();
	DATA_EACH(one, all) {
		const char *t = data_text(one, "time");
		int64_t ts = 0;
		size_t at = 0;
		if (strlen(t) != strlen("2000-01-01-00-00-00-000"))
			continue;
		autofree char *text =
			xasprintf("%.10sT%.2s:%.2s:%.2s.%sZ", t, t + 11, t + 14, t + 17, t + 20);
		if (clock_from_rfc3339(text, &ts) < 0)
			continue;
		while (data_get_int(json_array_get(*ret, at), "ts", INT64_MIN) > ts)
			at++;
		json_object_set_new(one, "ts", json_integer(ts));
		json_array_insert(*ret, at, one);
	}
	return 0;
}

static json_int_t checksum_of(const json_t *snapshot)
{
	autofree char *text = json_dumps(snapshot, JSON_COMPACT | JSON_SORT_KEYS);
	return text ? crc32c(0, text, strlen(text)) : 0;
}

/* Removes the checksum, which older snapshots lack. */
static bool is_intact(json_t *snapshot)
{
	int64_t wanted = data_get_int(snapshot, "checksum", -1);
	(void)json_object_del(snapshot, "checksum");
	return wanted < 0 || wanted == checksum_of(snapshot);
}

/* Adds the checksum. NULL: the text is too long. */
static char *text_of(json_t *snapshot)
{
	(void)json_object_del(snapshot, "checksum");
	json_object_set_new(snapshot, "checksum", json_integer(checksum_of(snapshot)));
	autofree char *text = data_json_text(snapshot);
	/* Retained labels have a limit of their own. */
	const json_t *labels = data_get(snapshot, "catalog.0.labels");
	size_t label_bytes = labels ? json_dumpb(labels, NULL, 0, JSON_COMPACT) : 0;
	return text && strlen(text) <= JSON_TEXT_MAX / 2 + label_bytes ? TAKE_PTR(text) : NULL;
}

int backup_encode(const struct backup_job *job, json_t *snapshot, char **ret, struct err *err)
{
	json_object_set_new(snapshot, "v", json_integer(meta_level(job->meta)));
	autofree char *text = text_of(snapshot);
	if (!text) {
		/* A restored pipe needs only the fingerprints of its loaded files. */
		DATA_EACH(entry, json_object_get(snapshot, "catalog"))
			if (data_is(entry, "kind", META_LOAD_JOB))
				meta_pipe_archive_all(json_object_get(entry, "is"));
		text = text_of(snapshot);
	}
	if (!text)
		return err_set(err, -E2BIG, "too many files for one snapshot: name fewer tables");
	*ret = TAKE_PTR(text);
	return 0;
}

int backup_decode(struct str text, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *snapshot = NULL;
	int rc = data_json_parse(text, &snapshot, err);
	if (rc == 0 && data_get_int(snapshot, "v", INT32_MAX) > FEATURE_LEVEL_SUPPORTED)
		rc = err_set(err, -EBADMSG, "a later version of Roost made it");
	if (rc == 0 && !is_intact(snapshot))
		rc = err_set(err, -EBADMSG, "its checksum does not match");
	DATA_EACH(table, json_object_get(snapshot, "tables"))
		rc = rc < 0 ? rc : meta_stored_check(table, err);
	if (rc == 0)
		*ret = TAKE_PTR(snapshot);
	return rc;
}

const char *backup_source_of(const json_t *snapshot)
{
	return data_text(snapshot, data_get(snapshot, "source") ? "source" : "data");
}

int backup_publish(const struct backup_job *job, json_t *snapshot, int64_t ts, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	autofree char *text = NULL;
	char time[CLOCK_RFC3339_MAX];
	clock_sql(ts, time);
	for (char *c = time; (c = strpbrk(c, " :"));)
		*c = '-';
	if (backup_encode(job, snapshot, &text, err) < 0)
		return err->code;
	int rc = backup_bucket_open(&job->repository, &b, err);
	autofree char *key =
		xasprintf("%ssnapshots/%s@%s-%03d", b.prefix, job->name, time, (int)(ts % 1000));
	return rc < 0 ? rc : backup_bucket_put(&b, key, str_of(text), err);
}

json_t *backup_data_files(const json_t *tables)
{
	json_t *all = json_array();
	DATA_EACH(table, tables) {
		DATA_EACH(tablet, json_object_get(table, "tablets"))
			json_array_extend(all, json_object_get(tablet, "rowsets"));
		json_array_extend(all, json_object_get(table, "objects"));
	}
	return all;
}

int backup_check_name_free(const struct backup_job *job, struct err *err)
{
	_cleanup_json_ json_t *same = NULL;
	int rc = backup_snapshots(&job->repository, job->name, &same, err);
	return json_array_size(same)
	               ? err_set(err, -EEXIST,
	                         "Snapshot with name '%s' already exist in repository", job->name)
	               : rc;
}

int backup_upload(const struct backup_job *job, const json_t *snapshot, const json_t *present,
                  struct err *err)
{
	_cleanup_(copies_clear) struct copies c = copies_of(job, snapshot, err);
	DATA_EACH(table, json_object_get(snapshot, "tables")) {
		free(use_volume(&c, table));
		DATA_EACH(tablet, json_object_get(table, "tablets"))
			DATA_EACH(rowset, json_object_get(tablet, "rowsets"))
				if (!json_object_get(present, data_text(rowset, "file")))
					add(&c, rowset, tablet,
					    json_deep_copy(json_object_get(tablet, "replicas")),
					    true);
		DATA_EACH(object, json_object_get(table, "objects"))
			if (!json_object_get(present, data_text(object, "file")))
				add(&c, object, NULL, any_worker(), true);
	}
	return run(&c);
}

int backup_write(const struct backup_job *job, const char *db, json_t *tables, struct err *err)
{
	char id[RPC_ID_LEN + 1];
	int64_t ts = clock_real_ms();
	fd_random_hex(id, RPC_ID_LEN / 2);
	_cleanup_json_ json_t *pieces = backup_data_files(tables);
	_cleanup_json_ json_t *snapshot = json_pack("{s:i, s:s, s:s, s:O}", "v", VERSION, "db", db,
	                                            "data", id, "tables", tables);
	DATA_EACH(piece, pieces)
		json_object_set_new(piece, "file", json_integer((json_int_t)piece_at));
	if (backup_check_name_free(job, err) < 0 || backup_upload(job, snapshot, NULL, err) < 0)
		return err->code;
	return backup_publish(job, snapshot, ts, err);
}

int backup_read(const struct backup_job *job, const char *time, json_t **ret_snapshot,
                struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *all = NULL;
	_cleanup_buf_ struct buf text = BUF_INIT(JSON_TEXT_MAX);
	const char *key = NULL;
	int rc = backup_snapshots(&job->repository, job->name, &all, err);
	DATA_EACH(one, all)
		key = !time || data_is(one, "time", time) ? data_text(one, "key") : key;
	if (rc == 0 && !key)
		rc = err_set(err, -ENOENT, "the repository has no snapshot '%s'%s%.40s", job->name,
		             time ? " of " : "", time ? time : "");
	if (rc == 0)
		rc = backup_bucket_open(&job->repository, &b, err);
	if (rc < 0 || (rc = backup_bucket_get(&b, key, &text, err)) < 0)
		return rc;
	return backup_decode(buf_str(&text), ret_snapshot, err) < 0
	               ? err_wrap(err, "%s cannot be read", key)
	               : 0;
}

int backup_read_listed(const struct backup_job *job, const json_t *listed, json_t **ret,
                       struct err *err)
{
	struct backup_job other = *job;
	other.name = data_text(listed, "name");
	return backup_read(&other, data_text(listed, "time"), ret, err);
}

int backup_bring(const struct backup_job *job, const json_t *snapshot, json_t *tables,
                 struct err *err)
{
	_cleanup_(copies_clear) struct copies c = copies_of(job, snapshot, err);
	bool whole = tables == json_object_get(snapshot, "tables");
	c.catalog = whole ? data_get(snapshot, "catalog") : NULL;
	DATA_EACH(table, tables) {
		autofree char *prefix = use_volume(&c, table),
			      *folder = meta_objects_folder(job->meta, prefix);
		DATA_EACH(tablet, json_object_get(table, "tablets")) {
			DATA_EACH(rowset, json_object_get(tablet, "rowsets")) {
				char id[RPC_ID_LEN +
				        1]; /* caches know a rowset by it, and its old table may be there */
				fd_random_hex(id, RPC_ID_LEN / 2);
				if (rpc_is_segment(data_text(rowset, "id")))
					rpc_mark_segment(id);
				if (!whole)
					json_object_set_new(rowset, "id", json_string(id));
				DATA_EACH(node, json_object_get(tablet, "replicas"))
					add(&c, rowset, tablet, json_pack("[o]", json_copy(node)),
					    false);
			}
		}
		DATA_EACH(object, json_object_get(table, "objects")) {
			json_object_set_new(object, "key",
			                    json_sprintf("%s%lld/restored/%zu.parquet", folder,
			                                 (long long)data_get_int(table, "id", 0),
			                                 object_at));
			add(&c, object, NULL, any_worker(), false);
		}
	}
	return run(&c);
}
