#include "engine/sql/admin/repository.h"

#include "engine/catalog/state/snapshot/stored.h"
#include "engine/cluster/backup/points.h"
#include "engine/common/s3/identity.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/query/external/files.h"
#include "engine/sql/result/local_time.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

enum { INTERVAL_S = 15, RETENTION_S = 7 * 86400 };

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

/* Whether the cluster's own keys may be used is asked of its creator, who is NULL afterwards. */
static int locate(struct sql_server *server, struct sql_session *creator, const json_t *definition,
                  struct sql_repository *ret, struct err *err)
{
	const struct sql_query_context cx = { .server = server,
		                              .session = creator,
		                              .user = creator ? creator->user : "root" };
	_cleanup_json_ json_t *s3 = NULL, *properties = properties_of(server, definition);
	const char *key = NULL;
	if ((creator && sql_files_check(properties, true, err) < 0) ||
	    sql_files_target(&cx, properties, &s3, &key, err) < 0)
		return err_wrap(err, "Invalid repository");
	ret->s3_json = data_json_text(s3);
	ret->path = xstrndup(key, strlen(key) - str_ends(str_of(key), "/"));
	ret->place = (struct backup_place){ ret->s3_json, ret->path, server->bucket_folder,
		                            server->meta_dir, NULL };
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
	return rc < 0 ? rc : locate(s->server, NULL, definition, ret, err);
}

int sql_repository_locate(struct sql_server *server, const json_t *definition,
                          struct sql_repository *ret, struct err *err)
{
	return locate(server, NULL, definition, ret, err);
}

int sql_repository_check_root(struct sql_session *s, struct err *err)
{
	const struct meta_who who = sql_who(s);
	meta_rdlock(s->server->meta);
	bool root = meta_role_is_active(s->server->meta, &who, "root");
	meta_rdunlock(s->server->meta);
	return root ? 0
	            : err_set(err, SQL_ERR(5203),
	                      "Access denied; cluster snapshots, continuous backup and DROP "
	                      "SNAPSHOT require the role root");
}

int sql_repository_number(const json_t *properties, const char *name, int64_t *value,
                          struct err *err)
{
	const char *text = data_get_str(properties, name);
	if (text && (str_to_i64(str_of(text), value) < 0 || *value < 1 || *value > INT32_MAX))
		return err_set(err, SQL_ERR(1064), "Property '%s' must be an integer from 1 to %d",
		               name, INT32_MAX);
	return 0;
}

static bool is_continuous(void *arg, const json_t *definition)
{
	(void)arg;
	return data_get_bool(definition, "is.continuous.enabled", false);
}

json_t *sql_repository_continuous(struct meta *m)
{
	_cleanup_json_ json_t *found =
		meta_definitions_where(m, META_REPOSITORY, 1, is_continuous, NULL);
	return json_incref(json_array_get(found, 0));
}

static int parse_settings(json_t *properties, const json_t *before, json_t **ret, struct err *err)
{
	_cleanup_json_ json_t *names = data_keys(properties),
			      *known = json_pack("[s, s, s]", "continuous", "interval_second",
	                                         "retention_second");
	const char *flag = data_get_str(properties, "continuous");
	bool enabled =
		flag ? str_caseeqs(str_of(flag), "true") : data_get_bool(before, "enabled", false);
	int64_t interval = data_get_int(before, "interval_s", INTERVAL_S),
		retention = data_get_int(before, "retention_s", RETENTION_S);
	DATA_EACH(name, names)
		if (!data_has(known, json_string_value(name)))
			return err_set(err, SQL_ERR(1064), "Unknown properties: {%.200s}",
			               json_string_value(name));
	if (flag && !enabled && !str_caseeqs(str_of(flag), "false"))
		return err_set(err, SQL_ERR(1064), "Property 'continuous' must be true or false");
	if (sql_repository_number(properties, "interval_second", &interval, err) < 0 ||
	    sql_repository_number(properties, "retention_second", &retention, err) < 0)
		return err->code;
	*ret = json_pack("{s:b, s:I, s:I, s:s}", "enabled", enabled, "interval_s",
	                 (json_int_t)interval, "retention_s", (json_int_t)retention, "error",
	                 enabled ? data_text(before, "error") : "");
	return 0;
}

static int alter(struct sql_session *s, const struct sql_statement *st, const json_t *continuous,
                 struct err *err)
{
	struct meta *m = s->server->meta;
	_cleanup_json_ json_t *d = meta_definition(m, META_REPOSITORY, str_of(st->name)),
			      *settings = NULL;
	if (data_get_bool(d, "is.read_only", false))
		return err_set(err, SQL_ERR(1064), "Repository %s is read only", st->name);
	if (parse_settings(st->steps, data_get(d, "is.continuous"), &settings, err) < 0)
		return err->code;
	if (continuous && data_get_bool(settings, "enabled", false) &&
	    !data_is(continuous, "name", st->name))
		return err_set(err, SQL_ERR(1064),
		               "Repository %s already receives the continuous backup",
		               data_text(continuous, "name"));
	/* The operator repeats the statement, and each change invalidates cached plans. */
	if (json_equal(settings, data_get(d, "is.continuous")))
		return 0;
	return sql_session_submit(s, META_REDEFINE,
	                          json_pack("{s:s, s:s, s:O*, s:{s:O}}", "kind", META_REPOSITORY,
	                                    "name", st->name, "id", data_get(d, "id"), "is",
	                                    "continuous", settings),
	                          err);
}

/* The operator copies the whole cluster to repositories of these names, so only root may decide where they are. */
static bool is_reserved(struct str name)
{
	return str_eqs(name, "roost_operator") || str_starts(name, "roost_continuous_");
}

int sql_run_repository(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                       struct err *err)
{
	_cleanup_(sql_repository_clear) struct sql_repository r = { 0 };
	_cleanup_json_ json_t *snapshots = NULL,
			      *continuous = sql_repository_continuous(s->server->meta);
	int rc = may(s, err);
	if (rc == 0 &&
	    (st->steps || is_reserved(str_of(st->name)) || data_is(continuous, "name", st->name)))
		rc = sql_repository_check_root(s, err);
	if (st->command == META_DEFINE)
		(void)data_set(st->payload, "is.exact", json_true());
	if (rc == 0 && st->command == META_DEFINE &&
	    (rc = locate(s->server, s, st->payload, &r, err)) == 0) {
		(void)data_set(st->payload, "is.ts", json_integer(clock_real_ms()));
		rc = backup_snapshots(&r.place, NULL, &snapshots, err);
	}
	if (rc == 0)
		rc = st->steps ? alter(s, st, continuous, err)
		               : sql_session_submit(s, st->command, json_incref(st->payload), err);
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
		const char *error = data_text(r, "is.continuous.error");
		sql_rows_add(rows, *error ? error : NULL);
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

int sql_show_recovery_points(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	_cleanup_(sql_repository_clear) struct sql_repository r = { 0 };
	_cleanup_json_ json_t *all = NULL;
	autofree char *own = meta_lineage(s->server->meta);
	sql_rows_init(rows, "Source,IsThisCluster,Earliest,Latest,RetentionSecond:l");
	if (sql_repository_open(s, q->name, &r, err) < 0 || backup_sources(&r.place, &all, err) < 0)
		return err->code;
	DATA_EACH(one, all) {
		char time[CLOCK_RFC3339_MAX];
		sql_rows_add(rows, data_text(one, "source"));
		sql_rows_add(rows, data_is(one, "source", own) ? "true" : "false");
		clock_rfc3339(data_get_int(one, "from", 0), time);
		sql_rows_add(rows, time);
		clock_rfc3339(data_get_int(one, "until", 0), time);
		sql_rows_add(rows, time);
		sql_rows_addf(rows, "%lld", (long long)data_get_int(one, "retention_s", 0));
	}
	return 0;
}

/* A job stores its times as texts in UTC. */
static void localize_time(json_t *is, const char *column)
{
	char text[CLOCK_RFC3339_MAX];
	sql_local_time_text(sql_local_time_parse_utc(data_text(is, column)), text);
	if (*text)
		json_object_set_new(is, column, json_string(text));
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
		localize_time(is, "CreateTime");
		localize_time(is, "FinishedTime");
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
