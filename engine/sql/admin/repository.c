#include "engine/sql/admin/repository.h"

#include "engine/catalog/state/stored.h"
#include "engine/common/s3/identity.h"
#include "engine/sql/session/may.h"
#include "engine/sql/query/files.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

static int may(struct sql_session *s, struct err *err)
{
	return sql_may(s, META_ON_SYSTEM, NULL, NULL, META_MAY(REPOSITORY), err);
}

void sql_repository_clear(struct sql_repository *r)
{
	mem_free_secret(r->s3_json);
	free(r->path);
}

/* Before format 12, a repository without keys or a role was in the cluster's object storage, whatever endpoint it named.
 * Its snapshots are still there. */
static json_t *properties_of(const struct sql_server *server, const json_t *definition)
{
	json_t *given = data_get(definition, "is.properties");
	_cleanup_json_ json_t *s3 = s3_of_properties(given), *own = NULL;
	if (data_get_bool(definition, "is.exact", false) ||
	    data_json_parse(str_of(server->s3_json), &own, NULL) < 0 ||
	    (s3 && (!data_get(s3, "identity.source") || data_get(s3, "identity.role_arn") ||
	            data_get(own, "identity"))))
		return json_incref(given);
	return json_pack("{s:s}", "path", data_text(given, "path"));
}

/* Whether the cluster's own keys may be used is asked of who makes it. */
static int locate(struct sql_session *s, const json_t *definition, bool makes,
                  struct sql_repository *ret, struct err *err)
{
	const struct sql_query_context cx = { .server = s->server,
		                              .session = makes ? s : NULL,
		                              .user = s->user };
	_cleanup_json_ json_t *s3 = NULL, *properties = properties_of(s->server, definition);
	const char *key = NULL;
	if ((makes && sql_files_check(properties, true, err) < 0) ||
	    sql_files_target(&cx, properties, &s3, &key, err) < 0)
		return err_wrap(err, "Invalid repository");
	ret->s3_json = data_json_text(s3);
	ret->path = xstrndup(key, strlen(key) - str_ends(str_of(key), "/"));
	ret->place = (struct backup_place){ ret->s3_json, ret->path, s->server->bucket_folder,
		                            s->server->meta_dir };
	ret->read_only = data_get_bool(definition, "is.read_only", false);
	return 0;
}

int sql_repository_open(struct sql_session *s, const char *name, struct sql_repository *ret,
                        struct err *err)
{
	_cleanup_json_ json_t *definition =
		meta_definition(s->server->meta, META_REPOSITORY, str_of(name));
	int rc = may(s, err);
	if (rc == 0 && !definition)
		rc = err_set(err, SQL_ERR(1064), "Repository [%.200s] does not exist", name);
	return rc < 0 ? rc : locate(s, definition, false, ret, err);
}

int sql_run_repository(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                       struct err *err)
{
	_cleanup_(sql_repository_clear) struct sql_repository r = { 0 };
	_cleanup_json_ json_t *snapshots = NULL;
	int rc = may(s, err);
	if (st->command == META_DEFINE)
		(void)data_set(st->payload, "is.exact", json_true());
	if (rc == 0 && st->command == META_DEFINE &&
	    (rc = locate(s, st->payload, true, &r, err)) == 0) {
		(void)data_set(st->payload, "is.ts", json_integer(clock_real_ms()));
		rc = backup_snapshots(&r.place, NULL, &snapshots, err);
	}
	if (rc == 0)
		rc = sql_session_submit(s, st->command, json_incref(st->payload), err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

int sql_show_repositories(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                          struct err *err)
{
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, META_REPOSITORY);
	(void)q;
	sql_rows_init(rows, "RepoId,RepoName,CreateTime,IsReadOnly,Location,Broker,ErrMsg");
	DATA_EACH(r, all) {
		sql_rows_addf(rows, "%lld", (long long)data_get_int(r, "id", 0));
		sql_rows_add(rows, data_text(r, "name"));
		sql_rows_add_time(rows, data_get_int(r, "is.ts", 0));
		sql_rows_add(rows, data_get_bool(r, "is.read_only", false) ? "true" : "false");
		sql_rows_add(rows, data_text(r, "is.properties.path"));
		sql_rows_add(rows, "");
		sql_rows_add(rows, NULL);
	}
	return may(s, err);
}

int sql_show_snapshots(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	_cleanup_(sql_repository_clear) struct sql_repository r = { 0 };
	_cleanup_json_ json_t *all = NULL;
	int rc = sql_repository_open(s, q->name, &r, err);
	if (rc == 0)
		rc = backup_snapshots(&r.place, NULL, &all, err);
	sql_rows_init(rows, "Snapshot,Timestamp,Status");
	DATA_EACH(one, all) {
		sql_rows_add(rows, data_text(one, "name"));
		sql_rows_add(rows, data_text(one, "time"));
		sql_rows_add(rows, "OK");
	}
	return rc;
}

/* A job keeps what is shown of it under the names of the columns. */
static int show_jobs(struct sql_session *s, const struct sql_show *q, const char *kind,
                     struct sql_rows *rows, struct err *err)
{
	_cleanup_json_ json_t *all = meta_definitions(s->server->meta, kind);
	const char *db = q->db ? q->db : s->db;
	DATA_EACH(job, all) {
		json_t *is = json_object_get(job, "is");
		if (data_get_int(is, "until", 0) && !meta_job_runs(job))
			json_object_update_new(is, json_pack("{s:s, s:s}", "State", "CANCELLED",
			                                     "Status", "its front end has ended"));
		json_object_set_new(is, "JobId",
		                    json_sprintf("%lld", (long long)data_get_int(job, "id", 0)));
		for (size_t i = 0; (!*db || data_is(job, "name", db)) && i < rows->n_columns; i++)
			sql_rows_add(rows, data_get_str(is, rows->columns[i].name));
	}
	return may(s, err);
}

int sql_show_backup(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                    struct err *err)
{
	sql_rows_init(rows,
	              "JobId,SnapshotName,DbName,State,BackupObjs,CreateTime,SnapshotFinishedTime,"
	              "UploadFinishedTime,FinishedTime,UnfinishedTasks,Progress,TaskErrMsg,Status,"
	              "Timeout");
	return show_jobs(s, q, META_BACKUP, rows, err);
}

int sql_show_restore(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	sql_rows_init(rows,
	              "JobId,Label,Timestamp,DbName,State,AllowLoad,ReplicationNum,RestoreObjs,"
	              "CreateTime,MetaPreparedTime,SnapshotFinishedTime,DownloadFinishedTime,"
	              "FinishedTime,UnfinishedTasks,Progress,TaskErrMsg,Status,Timeout");
	return show_jobs(s, q, META_RESTORE, rows, err);
}
