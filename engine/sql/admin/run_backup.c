/* BACKUP and RESTORE: which tables, where they will lie, and the job that SHOW tells. The statement waits for it. */
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/state/snapshot/transfer.h"
#include "engine/sql/admin/copier.h"
#include "engine/sql/admin/restored.h"
#include "engine/sql/admin/restored_views.h"
#include "engine/sql/jobs/expiry.h"
#include "engine/sql/session/warnings.h"
#include "engine/catalog/state/snapshot/stored.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/admin/repository.h"
#include "engine/catalog/meta/readers.h"
#include "engine/catalog/state/hidden.h"
#include "engine/catalog/state/level.h"
#include "engine/sql/admin/restored_policies.h"
#include "engine/sql/write/protected.h"
#include "lib/data/json.h"

enum { LEASE_MS = 60 * 1000, TIMEOUT_S = 86400 };
#define WHOLE_CLUSTER "*" /* in place of a database */

struct job {
	struct sql_session *s;
	const struct sql_statement *st;
	struct sql_sink *sink;
	struct sql_repository repository;
	struct backup_job work;
	const char *kind, *db;
	struct sql_copier copier;
	pthread_mutex_t lock; /* of the rest */
	int64_t until;
	bool stopped;
};

static json_t *now(void)
{
	char text[CLOCK_RFC3339_MAX];
	clock_sql(clock_real_ms(), text);
	return json_string(text);
}

/* is: stolen. */
static int report(struct job *j, enum meta_command command, json_t *is, struct err *err)
{
	json_object_set_new(is, "Progress",
	                    json_sprintf("%zu files", atomic_load(&j->copier.copied)));
	return meta_submit(j->work.meta, command,
	                   json_pack("{s:s, s:s, s:o}", "kind", j->kind, "name", j->db, "is", is),
	                   NULL, err);
}

/* Renews the lease as well: without it, what was copied may have been taken for garbage. */
static bool should_stop(void *arg)
{
	struct job *j = arg;
	struct err err = ERR_INIT;
	pthread_mutex_lock(&j->lock);
	int64_t ms = clock_real_ms();
	j->stopped |= ms > j->until || (j->sink->cancelled && j->sink->cancelled(j->sink));
	if (!j->stopped && j->until - ms < LEASE_MS * 3 / 4 &&
	    report(j, META_REDEFINE, json_pack("{s:I}", "until", (json_int_t)ms + LEASE_MS),
	           &err) == 0)
		j->until = ms + LEASE_MS;
	bool stopped = j->stopped;
	pthread_mutex_unlock(&j->lock);
	return stopped;
}

static int open_job(struct job *j, struct err *err)
{
	static const char *const known[] = {
		"type",       "timeout",     "backup_timestamp", "replication_num",
		"allow_load", "meta_version"
	};
	_cleanup_json_ json_t *others = json_copy(j->st->payload);
	const char *timeout = data_get_str(others, "timeout");
	int64_t seconds = TIMEOUT_S;
	if (timeout &&
	    (str_to_i64(str_of(timeout), &seconds) < 0 || seconds < 1 || seconds > INT32_MAX))
		return err_set(err, SQL_ERR(1064),
		               "Property 'timeout' must be a number of seconds");
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		(void)json_object_del(others, known[i]);
	if (j->st->number)
		(void)json_object_del(others, "source");
	if (j->st->kind == SQL_STATEMENT_BACKUP && data_get(j->st->steps, "cluster")) {
		(void)json_object_del(others, "series");
		(void)json_object_del(others, "keep");
		(void)json_object_del(others, "retention_second");
	}
	if (json_object_size(others))
		return err_set(err, SQL_ERR(1064), "Unknown properties: {%.200s}",
		               json_object_iter_key(json_object_iter(others)));
	if (!j->st->number && (strpbrk(j->st->name, "/@") || *j->st->name == '.'))
		return err_set(err, SQL_ERR(1064),
		               "A snapshot name cannot contain / or @, or begin with a dot");
	int rc = sql_repository_open(j->s, j->st->other, &j->repository, err);
	j->copier = (struct sql_copier){ .server = j->s->server,
		                         .user = j->s->user,
		                         .what = j->kind,
		                         .by = deadline_in(1000 * seconds),
		                         .pending_ms = sql_session_context(j->s).pending_timeout_ms,
		                         .should_stop = should_stop,
		                         .arg = j };
	j->work = sql_copier_job(&j->copier, j->repository.place, j->st->name);
	return rc;
}

static void job_clear(struct job *j)
{
	sql_repository_clear(&j->repository);
}

static int begin(struct job *j, const char *state, struct err *err)
{
	_cleanup_json_ json_t *last = meta_definition(j->work.meta, j->kind, str_of(j->db));
	if (meta_job_runs(last))
		return err_set(err, SQL_ERR(strcmp(j->db, WHOLE_CLUSTER) == 0 ? 1205 : 1064),
		               "Can only run one %s job of a database at same time", j->kind);
	(void)json_object_del(last, "is");
	int rc = last ? meta_submit(j->work.meta, META_REDEFINE, json_incref(last), NULL, err) : 0;
	j->until = clock_real_ms() + LEASE_MS;
	return rc < 0 ? rc
	              : report(j, META_DEFINE,
	                       json_pack("{s:I, s:s, s:s, s:s, s:s, s:s, s:o}", "until",
	                                 (json_int_t)j->until, "SnapshotName", j->st->name, "Label",
	                                 j->st->name, "DbName", j->db, "State", state, "Status",
	                                 "[OK]", "CreateTime", now()),
	                       err);
}

static int finish(struct job *j, const json_t *tables, int rc, struct err *err)
{
	struct err ignored = ERR_INIT;
	_cleanup_buf_ struct buf names = BUF_INIT(4096);
	DATA_EACH(t, tables)
		(void)buf_addf(&names, "%s[%s.%s]", t_at ? ", " : "", j->db,
		               data_text(t, "def.name"));
	(void)report(j, META_REDEFINE,
	             json_pack("{s:i, s:s, s:o, s:o, s:o}", "until", 0, "State",
	                       rc < 0 ? "CANCELLED" : "FINISHED", "Status",
	                       data_json_string(rc < 0 ? err->msg : "[OK]", "?"), "FinishedTime",
	                       now(),
	                       j->st->kind == SQL_STATEMENT_BACKUP ? "BackupObjs" : "RestoreObjs",
	                       data_json_string(buf_cstr(&names), "?")),
	             &ignored);
	return rc;
}

static int end(struct job *j, const json_t *tables, int rc, struct err *err)
{
	return finish(j, tables, rc, err) < 0
	               ? rc
	               : j->sink->ok(j->sink, json_array_size(tables), NULL, err);
}

/* Copies of those that ON names, under the names that it gives. */
static int choose(const struct job *j, const json_t *all, json_t *chosen, struct err *err)
{
	_cleanup_json_ json_t *everything =
				      json_pack("[{s:s}, {s:s}]", "all", "TABLES", "all", "VIEWS"),
			      *names = json_array();
	DATA_EACH(step, j->st->steps ? j->st->steps : everything) {
		const char *name = data_get_str(step, "name"), *as = data_get_str(step, "as");
		size_t before = json_array_size(chosen);
		DATA_EACH(t, all) {
			const char *own = as ? as : data_text(t, "def.name");
			if (name ? !data_is(t, "def.name", name)
			         : !data_is(step, "all",
			                    data_get(t, "def.view") ? "VIEWS" : "TABLES"))
				continue;
			if (data_has(names, own))
				return err_set(err, SQL_ERR(1066),
				               "Not unique table/alias: '%.200s'", own);
			json_t *one = json_deep_copy(t);
			(void)data_set(one, "def.name", json_string(own));
			json_array_append_new(names, json_string(own));
			json_array_append_new(chosen, one);
		}
		if (name && json_array_size(chosen) == before)
			return err_set(err, SQL_ERR(1051), "Unknown table or view '%.200s'", name);
	}
	return json_array_size(chosen)
	               ? 0
	               : err_set(err, SQL_ERR(1064), "There is no table or view to copy");
}

/* All at one moment. */
static int take_tables(struct job *j, json_t *chosen, struct err *err)
{
	struct meta *m = j->work.meta;
	_cleanup_json_ json_t *all = json_array();
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t; (t = meta_next_table(m, j->db, &at));)
		if (!sql_is_materialized(t) && !meta_is_hidden(t->name))
			json_array_append_new(all, meta_stored_encode(t));
	int rc = meta_has_db(m, j->db)
	                 ? choose(j, all, chosen, err)
	                 : err_set(err, SQL_ERR(1049), "Unknown database '%s'", j->db);
	if (rc == 0)
		rc = sql_backup_add_policies(m, chosen, err);
	json_array_clear(all); /* it shares values with the catalog */
	meta_rdunlock(m);
	DATA_EACH(t, chosen)
		rc = rc < 0 ? rc
		            : sql_may(j->s, META_ON_ANY, j->db, data_text(t, "def.name"),
		                      data_get(t, "def.view") ? META_MAY(SELECT) : META_MAY(EXPORT),
		                      err);
	DATA_EACH(t, chosen)
		rc = rc < 0 ? rc : sql_protected_read(j->s, j->db, data_text(t, "def.name"), err);
	return rc;
}

static int parse_retention(const struct job *j, json_t **ret, struct err *err)
{
	const json_t *p = j->st->payload;
	int64_t keep = 1, seconds = 0;
	bool limited = data_get(p, "keep") || data_get(p, "retention_second");
	if (limited != (*data_text(p, "series") != '\0'))
		return err_set(
			err, SQL_ERR(1064),
			"Property 'series' goes together with 'keep', 'retention_second' or both");
	if (!limited)
		return 0;
	if (sql_repository_number(p, "keep", &keep, err) < 0 ||
	    sql_repository_number(p, "retention_second", &seconds, err) < 0)
		return err->code;
	*ret = json_pack("{s:s, s:I, s:I}", "series", data_text(p, "series"), "keep",
	                 (json_int_t)keep, "seconds", (json_int_t)seconds);
	return 0;
}

static int back_up_cluster(struct job *j, struct err *err)
{
	struct backup_sizes sizes = { 0 };
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	j->db = WHOLE_CLUSTER;
	_cleanup_json_ json_t *retention = NULL;
	if (sql_repository_check_root(j->s, err) < 0 || parse_retention(j, &retention, err) < 0 ||
	    begin(j, "UPLOADING", err) < 0)
		return err->code;
	int rc = backup_write_cluster(&j->work, retention, &sizes, err);
	if (rc == 0 && retention && backup_expire_series(&j->work, retention, err) < 0)
		sql_warn(j->s, 1105, "Could not delete expired snapshots: %s", err->msg);
	if (finish(j, NULL, rc, err) < 0)
		return rc;
	sql_rows_init(&rows, "Snapshot,Bytes:l,UploadedBytes:l");
	sql_rows_add(&rows, j->st->name);
	sql_rows_addf(&rows, "%lld", (long long)sizes.bytes);
	sql_rows_addf(&rows, "%lld", (long long)sizes.uploaded_bytes);
	return sql_rows_send(&rows, j->sink, err);
}

static int drop_snapshot(struct job *j, struct err *err)
{
	j->db = WHOLE_CLUSTER;
	if (sql_repository_check_root(j->s, err) < 0)
		return err->code;
	if (!j->st->if_exists && backup_check_name_free(&j->work, err) == 0)
		return err_set(err, SQL_ERR(1064), "Snapshot '%s' does not exist in repository %s",
		               j->st->name, j->st->other);
	return begin(j, "DELETING", err) < 0 ? err->code
	                                     : end(j, NULL, backup_drop(&j->work, err), err);
}

int sql_run_backup(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                   struct err *err)
{
	_cleanup_(job_clear) struct job j = { s, st, sink, .kind = META_BACKUP,
		                              .lock = PTHREAD_MUTEX_INITIALIZER };
	_cleanup_json_ json_t *tables = json_array();
	int rc = open_job(&j, err);
	if (rc == 0 && j.repository.read_only)
		rc = err_set(err, SQL_ERR(1064), "Repository %s is read only", st->other);
	_cleanup_(meta_reader_end) struct meta_reader reader = { 0 }; /* its lease comes later */
	meta_reader_begin(s->server->meta, &reader);
	if (rc == 0 && json_is_object(st->steps))
		return data_get(st->steps, "drop") ? drop_snapshot(&j, err)
		                                   : back_up_cluster(&j, err);
	if (rc == 0)
		rc = sql_session_resolve(s, st->db, &j.db, err);
	if (rc == 0)
		rc = take_tables(&j, tables, err);
	if (rc == 0)
		rc = begin(&j, "UPLOADING", err);
	return rc < 0 ? rc : end(&j, tables, backup_write(&j.work, j.db, tables, err), err);
}

static int may_restore(struct job *j, const json_t *tables, struct err *err)
{
	struct meta *m = j->work.meta;
	int rc = sql_refuse_system(j->db, err);
	DATA_EACH(t, tables) {
		const char *name = data_text(t, "def.name");
		meta_rdlock(m);
		bool has_db = meta_has_db(m, j->db), there = meta_table(m, j->db, name);
		meta_rdunlock(m);
		if (rc == 0)
			rc = has_db ? sql_may(j->s, META_ON_DATABASE, j->db, NULL,
			                      META_MAY(CREATE_TABLE), err)
			            : sql_may(j->s, META_ON_CATALOG, NULL, NULL,
			                      META_MAY(CREATE_DATABASE), err);
		if (rc == 0 && there)
			rc = sql_may(j->s, META_ON_ANY, j->db, name, META_MAY(DROP), err);
		if (rc == 0 && there)
			rc = sql_protected_read(j->s, j->db, name, err);
	}
	return rc;
}

static int place(struct job *j, json_t *t, struct err *err)
{
	json_t *def = json_object_get(t, "def"), *tablets = json_object_get(t, "tablets");
	int rc = json_array_size(tablets) ? sql_place_restored(j->s, def, j->st->payload, err) : 0;
	DATA_EACH(tablet, tablets)
		json_object_set(tablet, "replicas",
		                json_array_get(json_object_get(def, "replicas"), tablet_at));
	return rc;
}

/* AS OF reports the point that it chose. */
static int send_point(const struct job *j, const json_t *snapshot, struct err *err)
{
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	char time[CLOCK_RFC3339_MAX];
	clock_rfc3339(data_get_int(snapshot, "ts", 0), time);
	sql_rows_init(&rows, "Source,RecoveryPoint");
	sql_rows_add(&rows, backup_source_of(snapshot));
	sql_rows_add(&rows, time);
	return sql_rows_send(&rows, j->sink, err);
}

static int end_restore(struct job *j, const json_t *snapshot, const json_t *tables, int rc,
                       struct err *err)
{
	if (!j->st->number)
		return end(j, tables, rc, err);
	return finish(j, tables, rc, err) < 0 ? rc : send_point(j, snapshot, err);
}

/* While the cluster still equals the snapshot, repeating it succeeds without effect, for clients that lost their connection. */
static int restore_cluster(struct job *j, json_t *snapshot, struct err *err)
{
	json_t *tables = json_object_get(snapshot, "tables");
	_cleanup_json_ json_t *done =
		meta_definition(j->work.meta, META_ORIGIN, str_of(j->st->name));
	j->db = WHOLE_CLUSTER;
	if (!data_get(snapshot, "catalog"))
		return err_set(err, SQL_ERR(1064),
		               "Snapshot '%s' holds one database; use RESTORE SNAPSHOT",
		               j->st->name);
	if (done && !meta_matches_export(j->work.meta, snapshot))
		return err_set(
			err, SQL_ERR(1064),
			"Cannot restore snapshot '%s' again: this cluster was restored from it "
			"and has changed since; use a new cluster, or RESTORE SNAPSHOT for "
			"single tables",
			j->st->name);
	if (done && j->st->number)
		return send_point(j, snapshot, err);
	if (done)
		return j->sink->ok(j->sink, 0,
		                   "The cluster was already restored from this snapshot", err);
	int rc = sql_restored_check(j->work.meta, snapshot, err);
	DATA_EACH(t, tables)
		rc = rc < 0 ? rc : place(j, t, err);
	if (rc < 0 || (rc = begin(j, "DOWNLOADING", err)) < 0)
		return rc;
	json_object_set_new(snapshot, "name", json_string(j->st->name));
	if ((rc = backup_bring(&j->work, snapshot, tables, err)) == 0 &&
	    (rc = j->work.go_on(j->work.arg, err)) == 0) {
		sql_restored_prepare(j->work.meta, snapshot);
		sql_expiry_pause(j->s, tables);
		rc = sql_session_submit(j->s, META_RESTORE_CLUSTER, json_incref(snapshot), err);
	}
	return end_restore(j, snapshot, tables, rc, err);
}

/* Makes a cluster snapshot look like a snapshot of the database that the statement names. */
static int narrow(const struct job *j, json_t *snapshot, struct err *err)
{
	const char *db = j->st->other_db ? j->st->other_db : j->st->db;
	if (!db)
		return err_set(err, SQL_ERR(1046),
		               "Snapshot '%s' holds a cluster; name a DATABASE, or use RESTORE "
		               "CLUSTER SNAPSHOT",
		               j->st->name);
	json_t *tables = json_array();
	DATA_EACH(t, json_object_get(snapshot, "tables"))
		if (data_is(t, "def.db", db) &&
		    !json_object_get(data_get(t, "def.properties"), META_MATERIALIZED))
			json_array_append(tables, t);
	sql_snapshot_add_policies(json_object_get(snapshot, "catalog"), tables);
	json_object_update_new(snapshot, json_pack("{s:s, s:o}", "db", db, "tables", tables));
	return 0;
}

/* Its database, ids and backends in this cluster. */
static int settle(struct job *j, json_t *t, struct err *err)
{
	json_t *def = json_object_get(t, "def"), *tablets = json_object_get(t, "tablets");
	_cleanup_json_ json_t *ids = NULL;
	json_object_set_new(def, "db", json_string(j->db));
	int rc = place(j, t, err);
	if (rc == 0)
		rc = meta_submit(j->work.meta, META_RESERVE_IDS,
		                 json_pack("{s:i}", "n", 1 + (int)json_array_size(tablets)), &ids,
		                 err);
	int64_t id = data_get_int(ids, "from", 0);
	json_object_set_new(t, "id", json_integer(id));
	DATA_EACH(tablet, tablets)
		json_object_set_new(tablet, "id", json_integer(++id));
	return rc;
}

/* It changes nothing, so it needs no lease. */
static int verify(struct job *j, const json_t *snapshot, struct err *err)
{
	struct backup_verified done;
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	j->until = INT64_MAX;
	if (backup_verify(&j->work, snapshot, &done, err) < 0)
		return err->code;
	sql_rows_init(&rows, "Snapshot,Files:l,Bytes:l");
	sql_rows_add(&rows, j->st->name);
	sql_rows_addf(&rows, "%zu", done.files);
	sql_rows_addf(&rows, "%lld", (long long)done.bytes);
	return sql_rows_send(&rows, j->sink, err);
}

static int check_level(const struct job *j, const json_t *snapshot, struct err *err)
{
	int64_t needed = data_get_int(snapshot, "v", 0);
	return needed <= meta_level(j->work.meta)
	               ? 0
	               : err_set(err, SQL_ERR(1064),
	                         "Cannot restore snapshot '%s' until the cluster has reached "
	                         "feature level %lld; see SHOW PROC '/feature_level'",
	                         j->st->name, (long long)needed);
}

int sql_run_restore(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	_cleanup_(job_clear) struct job j = { s, st, sink, .kind = META_RESTORE,
		                              .lock = PTHREAD_MUTEX_INITIALIZER };
	_cleanup_json_ json_t *tables = json_array(), *policies = json_array(), *snapshot = NULL;
	int rc = open_job(&j, err);
	if (rc == 0 && st->number)
		rc = sql_restored_read(&j.work, st, &snapshot, err);
	else if (rc == 0)
		rc = backup_read(&j.work, data_get_str(st->payload, "backup_timestamp"), &snapshot,
		                 err);
	if (rc == 0 && data_get(st->steps, "verify"))
		return verify(&j, snapshot, err);
	if (rc == 0)
		rc = check_level(&j, snapshot, err);
	if (rc == 0 && data_get(snapshot, "catalog"))
		rc = sql_repository_check_root(s, err);
	if (rc == 0 && json_is_object(st->steps))
		return restore_cluster(&j, snapshot, err);
	if (rc == 0 && data_get(snapshot, "catalog"))
		rc = narrow(&j, snapshot, err);
	j.db = st->db ? st->db : data_text(snapshot, "db");
	if (rc == 0 && st->other_db && !data_is(snapshot, "db", st->other_db))
		rc = err_set(err, SQL_ERR(1049), "The snapshot belongs to the database '%.200s'",
		             data_text(snapshot, "db"));
	if (rc == 0)
		rc = choose(&j, json_object_get(snapshot, "tables"), tables, err);
	if (rc == 0)
		rc = may_restore(&j, tables, err);
	if (rc == 0)
		rc = sql_restored_policies(s, tables, data_text(snapshot, "db"), j.db, policies,
		                           err);
	DATA_EACH(t, tables)
		rc = rc < 0 ? rc : settle(&j, t, err);
	if (rc < 0 || (rc = begin(&j, "DOWNLOADING", err)) < 0)
		return rc;
	sql_restored_views(s, tables, data_text(snapshot, "db"), j.db);
	sql_expiry_pause(s, tables);
	rc = backup_bring(&j.work, snapshot, tables, err);
	if (rc == 0)
		rc = j.work.go_on(j.work.arg, err);
	if (rc == 0)
		rc = sql_session_submit(s, META_RESTORE_TABLES,
		                        json_pack("{s:O, s:O, s:I}", "tables", tables, "policies",
		                                  policies, "ts", (json_int_t)clock_real_ms()),
		                        err);
	return end_restore(&j, snapshot, tables, rc, err);
}
