/* Cluster snapshots, which share unchanged files, and the deletion of snapshots. */
#include <errno.h>

#include <openssl/sha.h>

#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/backup/bucket.h"
#include "engine/cluster/backup/repository.h"
#include "lib/data/json.h"

enum { VERSION = 12, NAME_BYTES = 20 };

/* Rowsets and objects are immutable, so these fields identify their content. */
json_t *backup_file_name(const json_t *piece)
{
	unsigned char digest[SHA256_DIGEST_LENGTH];
	char name[2 * NAME_BYTES + 1];
	autofree char *identity =
		xasprintf("%s %s %s %s", data_text(piece, "id"), data_text(piece, "crc"),
	                  data_text(piece, "key"), data_text(piece, "etag"));
	SHA256((const unsigned char *)identity, strlen(identity), digest);
	for (size_t i = 0; i < NAME_BYTES; i++)
		(void)snprintf(name + 2 * i, 3, "%02x", digest[i]);
	return json_string(name);
}

static void set_cluster(const struct backup_job *job, json_t *snapshot)
{
	autofree char *lineage = meta_lineage(job->meta);
	json_object_set_new(snapshot, "data", json_string(lineage));
}

/* Adds {file: {bytes, etag}} for what the repository has in the snapshot's directory. */
static int list_files(const struct backup_job *job, const struct backup_bucket *b,
                      const json_t *snapshot, json_t *files, struct err *err)
{
	_cleanup_json_ json_t *objects = json_object();
	autofree char *folder = backup_directory(job, snapshot);
	int rc = backup_bucket_inventory(b, folder, objects, err);
	for (void *at = json_object_iter(objects); at; at = json_object_iter_next(objects, at))
		if (str_starts(str_of(json_object_iter_key(at)), folder))
			json_object_set(files, json_object_iter_key(at) + strlen(folder),
			                json_object_iter_value(at));
	return rc;
}

/* Adds {file: {crc, saved_etag}}, unless it is there, for the shared files of a snapshot. listed: an entry of backup_snapshots(). */
static int add_referenced(const struct backup_job *job, const json_t *listed, json_t *files,
                          struct err *err)
{
	_cleanup_json_ json_t *snapshot = NULL;
	int rc = backup_read_listed(job, listed, &snapshot, err);
	_cleanup_json_ json_t *pieces = backup_data_files(data_get(snapshot, "tables"));
	DATA_EACH(piece, pieces)
		if (data_get_str(piece, "file") &&
		    !json_object_get(files, data_text(piece, "file")))
			json_object_set_new(files, data_text(piece, "file"),
			                    json_pack("{s:s, s:s}", "crc", data_text(piece, "crc"),
			                              "saved_etag",
			                              data_text(piece, "saved_etag")));
	return rc;
}

/* Removes from `present` the files that must be uploaded again. A file is trusted if it has the size of its source and the ETag that an
 * earlier snapshot saw; with another ETag its checksum decides. The catalog has no checksums of objects, so these come from earlier
 * snapshots too. */
static void check_reused(const struct backup_job *job, const json_t *snapshot, const json_t *pieces,
                         json_t *present)
{
	struct err ignored = ERR_INIT;
	_cleanup_json_ json_t *all = NULL, *earlier = json_object(), *doubtful = json_array();
	(void)backup_snapshots(&job->repository, NULL, &all, &ignored);
	size_t unread = json_array_size(all);
	DATA_EACH(piece, pieces) {
		const char *file = data_text(piece, "file");
		const json_t *now = json_object_get(present, file);
		while (now && unread && !json_object_get(earlier, file))
			(void)add_referenced(job, json_array_get(all, --unread), earlier, &ignored);
		const json_t *then = json_object_get(earlier, file);
		if (now && !data_get(piece, "crc"))
			(void)json_object_set(piece, "crc", json_object_get(then, "crc"));
		if (!*data_text(piece, "crc") ||
		    data_get_int(now, "bytes", -1) != data_get_int(piece, "bytes", 0))
			(void)json_object_del(present, file);
		else if (!*data_text(now, "etag") ||
		         !data_is(then, "saved_etag", data_text(now, "etag")))
			json_array_append(doubtful, piece);
	}
	_cleanup_json_ json_t *failures = backup_check_files(job, snapshot, doubtful);
	DATA_EACH(piece, doubtful)
		if (json_is_string(json_array_get(failures, piece_at)))
			(void)json_object_del(present, data_text(piece, "file"));
}

int backup_write_cluster(const struct backup_job *job, json_t *retention, struct backup_sizes *ret,
                         struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *snapshot = NULL, *before = json_object(), *after = json_object();
	int64_t ts = clock_real_ms();
	if (backup_check_name_free(job, err) < 0 || meta_export(job->meta, &snapshot, err) < 0)
		return err->code;
	json_object_set_new(snapshot, "v", json_integer(VERSION));
	if (retention)
		json_object_set(snapshot, "retention", retention);
	set_cluster(job, snapshot);
	_cleanup_json_ json_t *pieces = backup_data_files(data_get(snapshot, "tables"));
	DATA_EACH(piece, pieces)
		json_object_set_new(piece, "file", backup_file_name(piece));
	if (backup_bucket_open(&job->repository, &b, err) < 0 ||
	    list_files(job, &b, snapshot, before, err) < 0)
		return err->code;
	check_reused(job, snapshot, pieces, before);
	if (backup_upload(job, snapshot, before, err) < 0 ||
	    list_files(job, &b, snapshot, after, err) < 0)
		return err->code;
	*ret = (struct backup_sizes){ 0 };
	DATA_EACH(piece, pieces) {
		const char *file = data_text(piece, "file");
		const json_t *saved = json_object_get(after, file),
			     *reused = json_object_get(before, file);
		if (data_get_int(saved, "bytes", -1) != data_get_int(piece, "bytes", 0) ||
		    (reused && !json_equal(reused, saved)))
			return err_set(
				err, -ENOENT,
				"File %s was deleted from the repository, or changed, during "
				"the backup",
				file);
		json_object_set(piece, "saved_etag", json_object_get(saved, "etag"));
		ret->bytes += data_get_int(piece, "bytes", 0);
		ret->uploaded_bytes += reused ? 0 : data_get_int(piece, "bytes", 0);
	}
	return job->go_on(job->arg, err) < 0 ? err->code : backup_publish(job, snapshot, ts, err);
}

static int delete_key(const struct backup_job *job, const struct backup_bucket *b, const char *key,
                      struct err *err)
{
	const struct s3_wait wait = backup_bucket_wait(b);
	return job->go_on(job->arg, err) < 0 ? err->code
	                                     : s3_delete(b->client, &b->target, key, &wait, err);
}

static int delete_files(const struct backup_job *job, const struct backup_bucket *b,
                        const json_t *snapshot, json_t *files, const json_t *needed,
                        struct err *err)
{
	autofree char *folder = backup_directory(job, snapshot);
	_cleanup_json_ json_t *names = data_keys(files);
	DATA_EACH(name, names) {
		autofree char *key = xasprintf("%s%s", folder, json_string_value(name));
		if (!json_object_get(needed, json_string_value(name)) &&
		    delete_key(job, b, key, err) < 0)
			return err->code;
	}
	return 0;
}

/* The manifest goes first, so a listed snapshot is always complete. */
static int drop_one(const struct backup_job *job, const struct backup_bucket *b,
                    const json_t *listed, const json_t *needed, struct err *err)
{
	_cleanup_json_ json_t *snapshot = NULL, *files = json_object();
	int rc = backup_read(job, data_text(listed, "time"), &snapshot, err);
	if (rc == 0)
		rc = data_get(snapshot, "catalog") ? add_referenced(job, listed, files, err)
		                                   : list_files(job, b, snapshot, files, err);
	if (rc == 0)
		rc = delete_key(job, b, data_text(listed, "key"), err);
	return rc < 0 ? rc : delete_files(job, b, snapshot, files, needed, err);
}

int backup_drop(const struct backup_job *job, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *all = NULL, *needed = json_object(), *files = json_object(),
			      *own = json_pack("{s:[]}", "catalog");
	if (backup_bucket_open(&job->repository, &b, err) < 0 ||
	    backup_snapshots(&job->repository, NULL, &all, err) < 0)
		return err->code;
	DATA_EACH(one, all)
		if (!data_is(one, "name", job->name) &&
		    (job->go_on(job->arg, err) < 0 || add_referenced(job, one, needed, err) < 0))
			return err_wrap(err, "Nothing was deleted");
	DATA_EACH(one, all)
		if (data_is(one, "name", job->name) && drop_one(job, &b, one, needed, err) < 0)
			return err->code;
	/* Leftovers of failed backups. Only this cluster's: another may be in the middle of a backup. */
	set_cluster(job, own);
	return list_files(job, &b, own, files, err) < 0
	               ? err->code
	               : delete_files(job, &b, own, files, needed, err);
}

/* A snapshot stays for the longer of its own recorded age and the series' current one. An ancestor that took a snapshot after
 * the restore lives on, and expires its own. */
int backup_expire_series(const struct backup_job *job, const json_t *retention, struct err *err)
{
	_cleanup_json_ json_t *all = NULL, *foreign = json_object();
	autofree char *own = meta_lineage(job->meta);
	int64_t seen = 0;
	if (backup_snapshots_by_age(&job->repository, &all, err) < 0)
		return err->code;
	DATA_EACH(one, all) {
		_cleanup_json_ json_t *snapshot = NULL;
		struct backup_job drop = *job;
		int64_t age_s = (clock_real_ms() - data_get_int(one, "ts", 0)) / 1000;
		if (job->go_on(job->arg, err) < 0 ||
		    backup_read_listed(job, one, &snapshot, err) < 0)
			return err->code;
		const char *source = backup_source_of(snapshot);
		if (strcmp(source, own) != 0 &&
		    data_get_int(one, "ts", 0) > meta_restored_at(job->meta, source))
			json_object_set_new(foreign, source, json_true());
		if (!data_is(snapshot, "retention.series", data_text(retention, "series")) ||
		    json_object_get(foreign, source))
			continue;
		drop.name = data_text(one, "name");
		if (++seen > data_get_int(retention, "keep", INT64_MAX) &&
		    strcmp(drop.name, job->name) != 0 &&
		    age_s >= data_get_int(retention, "seconds", 0) &&
		    age_s >= data_get_int(snapshot, "retention.seconds", 0) &&
		    backup_drop(&drop, err) < 0)
			return err->code;
	}
	return 0;
}
