/* Deletes recovery points and their files, by the retention that the repository records. */
#include <errno.h>

#include "engine/catalog/state/snapshot/stored.h"
#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/cluster/backup/points_priv.h"
#include "lib/data/json.h"

/* The names of points and files begin with a time. */
static int delete_before(const struct backup_job *job, const struct backup_bucket *b,
                         const char *folder, int64_t time, const json_t *needed, struct err *err)
{
	_cleanup_json_ json_t *keys = NULL;
	int rc = backup_bucket_list(b, folder, &keys, err);
	for (size_t i = 0; rc == 0 && i < json_array_size(keys);) {
		const struct s3_wait wait = backup_bucket_wait(b);
		char *batch[S3_DELETES];
		size_t n = 0;
		for (; i < json_array_size(keys) && n < S3_DELETES; i++) {
			struct str key = data_str(json_array_get(keys, i));
			if (str_starts(key, folder) &&
			    strtoll(key.p + strlen(folder), NULL, 10) < time &&
			    !json_object_get(needed, key.p + strlen(folder)))
				batch[n++] = str_dup(key);
		}
		if (n && (rc = job->go_on(job->arg, err)) == 0)
			rc = s3_delete_many(b->client, &b->target, batch, n, &wait, err);
		while (n)
			free(batch[--n]);
	}
	return rc;
}

static int read_pieces(const struct backup_source *s, const json_t *history, int64_t time,
                       json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *point = NULL;
	if (backup_source_read(s, history, time, &point, err) < 0)
		return err->code;
	*ret = backup_data_files(data_get(point, "tables"));
	return 0;
}

/* A later point has only files of the oldest retained one, and files whose names have its time or a later one. */
static int expire_own(const struct backup_job *job, const struct backup_source *s,
                      const json_t *history, struct err *err)
{
	size_t at = backup_history_find(history, data_get_int(s->record, "from", 0), true);
	int64_t oldest = data_get_int(json_array_get(history, at), "ts", 0);
	_cleanup_json_ json_t *pieces = NULL, *needed = json_object();
	if (read_pieces(s, history, oldest, &pieces, err) < 0)
		return err->code;
	DATA_EACH(piece, pieces)
		json_object_set_new(needed, data_text(piece, "file"), json_true());
	return delete_before(job, &s->bucket, s->points, oldest, NULL, err) < 0
	               ? err->code
	               : delete_before(job, &s->bucket, s->files, oldest, needed, err);
}

/* An ancestor that wrote after the restore lives on, and may be merely hibernated. The retention of any other counts from the restore,
 * which may have chosen the wrong time. The record goes last, so that an interrupted deletion continues. */
static int expire_ancestor(const struct backup_job *job, const char *name, struct err *err)
{
	_cleanup_(backup_source_close) struct backup_source s = { 0 };
	int rc = backup_source_open(&job->repository, name, &s, err);
	int64_t restored = meta_restored_at(job->meta, name);
	if (rc < 0 || data_get_int(s.record, "until", 0) > restored ||
	    (clock_real_ms() - restored) / 1000 < data_get_int(s.record, "retention_s", INT64_MAX))
		return rc;
	if (delete_before(job, &s.bucket, s.points, INT64_MAX, NULL, err) < 0 ||
	    delete_before(job, &s.bucket, s.files, INT64_MAX, NULL, err) < 0)
		return err->code;
	const struct s3_wait wait = backup_bucket_wait(&s.bucket);
	return s3_delete(s.bucket.client, &s.bucket.target, s.record_key, &wait, err);
}

int backup_expire_points(const struct backup_job *job, struct err *err)
{
	_cleanup_(backup_source_close) struct backup_source s = { 0 };
	_cleanup_json_ json_t *history = NULL, *newest = NULL, *inventory = json_object(),
			      *ancestors = meta_ancestors(job->meta);
	autofree char *source = meta_lineage(job->meta);
	int rc = backup_source_open(&job->repository, source, &s, err);
	if (rc < 0 || !s.record || (rc = backup_source_history(&s, &history, err)) < 0)
		return rc;
	if (read_pieces(&s, history, BACKUP_LATEST, &newest, err) < 0)
		return err->code == -EBADMSG ? 1 : err->code;
	if (backup_bucket_inventory(&s.bucket, s.files, inventory, err) < 0)
		return err->code;
	DATA_EACH(piece, newest)
		if (!backup_source_has(&s, inventory, piece))
			return 1;
	rc = expire_own(job, &s, history, err);
	DATA_EACH(name, ancestors)
		if (rc == 0 && !str_eqs(data_str(name), source))
			rc = expire_ancestor(job, json_string_value(name), err);
	return rc;
}
