/* Cluster snapshots, which share unchanged files, and the deletion of snapshots. */
#include <errno.h>

#include <openssl/sha.h>

#include "engine/catalog/state/transfer.h"
#include "engine/catalog/state/stored.h"
#include "engine/cluster/backup/bucket.h"
#include "engine/cluster/backup/repository.h"
#include "lib/data/json.h"

enum { VERSION = 12, NAME_BYTES = 20 };

/* Rowsets and objects are immutable, so these fields identify their content. */
static json_t *file_name(const json_t *piece)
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

/* Adds {file: true} for what the repository has in the snapshot's directory. */
static int list_files(const struct backup_job *job, const struct backup_bucket *b,
                      const json_t *snapshot, json_t *files, struct err *err)
{
	_cleanup_json_ json_t *keys = NULL;
	autofree char *folder = backup_folder(job, snapshot);
	int rc = backup_bucket_list(b, folder, &keys, err);
	DATA_EACH(key, keys)
		if (str_starts(data_str(key), folder))
			json_object_set_new(files, json_string_value(key) + strlen(folder),
			                    json_true());
	return rc;
}

/* Adds {file: checksum} for the shared files of a snapshot. listed: an entry of backup_snapshots(). */
static int add_referenced(const struct backup_job *job, const json_t *listed, json_t *files,
                          struct err *err)
{
	struct backup_job other = *job;
	_cleanup_json_ json_t *snapshot = NULL;
	other.name = data_text(listed, "name");
	int rc = backup_read(&other, data_text(listed, "time"), &snapshot, err);
	_cleanup_json_ json_t *pieces = backup_pieces(data_get(snapshot, "tables"));
	DATA_EACH(piece, pieces)
		if (data_get_str(piece, "file"))
			json_object_set_new(files, data_text(piece, "file"),
			                    json_string(data_text(piece, "crc")));
	return rc;
}

/* The catalog has no checksums of objects. Those that no readable snapshot has are uploaded again. */
static void reuse_checksums(const struct backup_job *job, const json_t *pieces, json_t *present)
{
	struct err ignored = ERR_INIT;
	_cleanup_json_ json_t *all = NULL, *checksums = json_object();
	(void)backup_snapshots(&job->repository, NULL, &all, &ignored);
	size_t unread = json_array_size(all);
	DATA_EACH(piece, pieces) {
		const char *file = data_text(piece, "file");
		if (data_get(piece, "crc") || !json_object_get(present, file))
			continue;
		while (unread && !json_object_get(checksums, file))
			(void)add_referenced(job, json_array_get(all, --unread), checksums,
			                     &ignored);
		if (json_object_set(piece, "crc", json_object_get(checksums, file)) < 0)
			(void)json_object_del(present, file);
	}
}

int backup_write_cluster(const struct backup_job *job, struct backup_sizes *ret, struct err *err)
{
	_cleanup_(backup_bucket_close) struct backup_bucket b = { 0 };
	_cleanup_json_ json_t *snapshot = NULL, *before = json_object(), *after = json_object();
	int64_t ts = clock_real_ms();
	if (backup_check_name_free(job, err) < 0 || meta_export(job->meta, &snapshot, err) < 0)
		return err->code;
	json_object_set_new(snapshot, "v", json_integer(VERSION));
	set_cluster(job, snapshot);
	_cleanup_json_ json_t *pieces = backup_pieces(data_get(snapshot, "tables"));
	DATA_EACH(piece, pieces)
		json_object_set_new(piece, "file", file_name(piece));
	if (backup_bucket_open(&job->repository, &b, err) < 0 ||
	    list_files(job, &b, snapshot, before, err) < 0)
		return err->code;
	reuse_checksums(job, pieces, before);
	if (backup_upload(job, snapshot, before, err) < 0 ||
	    list_files(job, &b, snapshot, after, err) < 0)
		return err->code;
	*ret = (struct backup_sizes){ 0 };
	DATA_EACH(piece, pieces) {
		const char *file = data_text(piece, "file");
		if (!json_object_get(after, file))
			return err_set(err, -ENOENT,
			               "File %s was deleted from the repository during the backup",
			               file);
		ret->bytes += data_get_int(piece, "bytes", 0);
		ret->uploaded_bytes +=
			json_object_get(before, file) ? 0 : data_get_int(piece, "bytes", 0);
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
	autofree char *folder = backup_folder(job, snapshot);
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
