#include "engine/catalog/meta/txn.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/sql/session/connections.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/vars.h"
#include "engine/sql/load/job.h"
#include "engine/sql/session/settings.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"

int sql_show_variables(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	(void)err;
	sql_rows_init(rows, "Variable_name,Value");
	sql_var_list(s, q->global ? SQL_SCOPE_GLOBAL : SQL_SCOPE_SESSION, rows);
	return 0;
}

int sql_show_status(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                    struct err *err)
{
	struct sql_stats stats = { 0 };
	(void)q;
	(void)err;
	if (s->server->connections)
		sql_connections_stats(s->server->connections, &stats);
	sql_rows_init(rows, "Variable_name,Value");
	sql_rows_add(rows, "Queries");
	sql_rows_addf(rows, "%llu", (unsigned long long)stats.statements);
	sql_rows_add(rows, "Threads_connected");
	sql_rows_addf(rows, "%llu", (unsigned long long)stats.connections);
	sql_rows_add(rows, "Uptime");
	sql_rows_addf(rows, "%lld", (long long)(clock_real_ms() - s->server->start_ts) / 1000);
	return 0;
}

/* A SHOW that has columns and never rows here. */
#define EMPTY(name, columns)                                                 \
	int sql_show_##name(struct sql_session *s, const struct sql_show *q, \
	                    struct sql_rows *rows, struct err *err)          \
	{                                                                    \
		(void)s;                                                     \
		(void)q;                                                     \
		(void)err;                                                   \
		sql_rows_init(rows, columns);                                \
		return 0;                                                    \
	}
EMPTY(errors, "Level,Code:l,Message")
EMPTY(jobs, "JobId,TableName,CreateTime,FinishTime,State,Msg,Progress,Timeout")
EMPTY(plugins, "Name,Status,Type,Library,License")
EMPTY(routines, "Db,Name,Type,Definer,Modified,Created,Security_type,Comment,"
                "character_set_client,collation_connection,Database Collation")
EMPTY(triggers, "Trigger,Event,Table,Statement,Timing,Created,sql_mode,Definer,"
                "character_set_client,collation_connection,Database Collation")
EMPTY(events, "Db,Name,Definer,Time zone,Type,Execute at,Interval value,Interval field,Starts,Ends,"
              "Status,Originator,character_set_client,collation_connection,Database Collation")

int sql_show_engines(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	(void)s;
	(void)q;
	(void)err;
	sql_rows_init(rows, "Engine,Support,Comment,Transactions,XA,Savepoints");
	sql_rows_add(rows, "OLAP");
	sql_rows_add(rows, "YES");
	sql_rows_add(rows, "Default storage engine: tablets on BEs, or objects in a bucket");
	sql_rows_addn(rows, 3, "NO");
	return 0;
}

int sql_show_collation(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                       struct err *err)
{
	(void)s;
	(void)q;
	(void)err;
	sql_rows_init(rows, "Collation,Charset,Id:l,Default,Compiled,Sortlen:l");
	static const char *const all[][4] = { { "utf8_general_ci", "utf8", "33", "Yes" },
		                              { "utf8mb4_general_ci", "utf8mb4", "45", "Yes" },
		                              { "binary", "binary", "63", "Yes" } };
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		for (size_t k = 0; k < 4; k++)
			sql_rows_add(rows, all[i][k]);
		sql_rows_add(rows, "Yes");
		sql_rows_add(rows, "1");
	}
	return 0;
}

int sql_show_charset(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                     struct err *err)
{
	(void)s;
	(void)q;
	(void)err;
	sql_rows_init(rows, "Charset,Description,Default collation,Maxlen:l");
	static const char *const all[][4] = {
		{ "utf8", "UTF-8 Unicode", "utf8_general_ci", "3" },
		{ "utf8mb4", "UTF-8 Unicode", "utf8mb4_general_ci", "4" },
	};
	for (size_t i = 0; i < ARRAY_LEN(all); i++) {
		for (size_t k = 0; k < 4; k++)
			sql_rows_add(rows, all[i][k]);
	}
	return 0;
}

int sql_show_privileges(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                        struct err *err)
{
	(void)s;
	(void)q;
	(void)err;
	sql_rows_init(rows, "Privilege,Context,Comment");
	for (unsigned i = 0; i < META_RIGHT_COUNT; i++) {
		const char *comma = "";
		_cleanup_buf_ struct buf on = BUF_INIT(256);
		for (unsigned k = 0; k < META_ON_COUNT; k++) {
			if (!(meta_rights_on((enum meta_on)k) & 1ULL << i))
				continue;
			(void)buf_addf(&on, "%s%s", comma, meta_on_words((enum meta_on)k));
			comma = ", ";
		}
		sql_rows_add(rows, meta_right_words((enum meta_right)i));
		sql_rows_add(rows, buf_cstr(&on));
		sql_rows_add(rows, "");
	}
	return 0;
}

int sql_show_frontend_config(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	const struct {
		const char *name;
		int port;
	} ports[] = { { "edit_log_port", s->server->edit_log_port },
		      { "http_port", s->server->http_port },
		      { "query_port", s->server->query_port },
		      { "rpc_port", s->server->rpc_port } };
	(void)q;
	(void)err;
	sql_rows_init(rows, "Key,AliasNames,Value,Type,IsMutable,Comment");
	for (size_t i = 0; i < ARRAY_LEN(ports); i++) {
		sql_rows_add(rows, ports[i].name);
		sql_rows_add(rows, "[]");
		sql_rows_addf(rows, "%d", ports[i].port);
		sql_rows_add(rows, "int");
		sql_rows_add(rows, "false");
		sql_rows_add(rows, "");
	}
	const char *const mode[] = {
		"run_mode", "[]",    s->server->shared_data ? "shared_data" : "shared_nothing",
		"String",   "false", ""
	};
	for (size_t i = 0; i < ARRAY_LEN(mode); i++)
		sql_rows_add(rows, mode[i]);
	sql_settings_show(s->server, rows);
	return 0;
}

int sql_show_processlist(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                         struct err *err)
{
	enum { CONNECTIONS_MAX = 65536, SHORT_INFO = 100 };
	(void)err;
	sql_rows_init(rows,
	              "Id:l,User,Host,Db,Command,ConnectionStartTime,Time:l,State,Info,IsPending,"
	              "Warehouse");
	if (!s->server->connections)
		return 0;
	autofree struct sql_connection *all = xcalloc(CONNECTIONS_MAX, sizeof(*all));
	size_t n = sql_connections_list(s->server->connections, all, CONNECTIONS_MAX);
	bool others = sql_is_operator(s);
	autofree char *usual = NULL;
	(void)sql_var_get(s, "warehouse", SQL_SCOPE_GLOBAL, &usual, NULL, NULL);
	for (size_t i = 0; i < n; i++) {
		const struct sql_connection *c = &all[i];
		if (!others && strcmp(c->user, s->user) != 0)
			continue;
		sql_rows_addf(rows, "%u", c->id);
		sql_rows_addf(rows, "%.*s", STR_ARG(meta_user_name(c->user)));
		sql_rows_add(rows, c->peer);
		sql_rows_add(rows, c->db);
		sql_rows_add(rows, c->running ? "Query" : "Sleep");
		sql_rows_add_time(rows, c->connected_ts);
		sql_rows_addf(rows, "%lld", (long long)(clock_mono_ms() - c->since_ms) / 1000);
		sql_rows_add(rows, c->running ? "RUNNING" : "OK");
		sql_rows_addf(rows, "%.*s", q->full ? SQL_INFO_MAX : SHORT_INFO, c->info);
		sql_rows_add(rows, c->pending ? "true" : "false");
		sql_rows_add(rows, *c->warehouse ? c->warehouse : usual);
	}
	return 0;
}

int sql_show_running_queries(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	(void)q;
	(void)err;
	sql_rows_init(rows,
	              "QueryId,ResourceGroupId,StartTime,PendingTimeout,QueryTimeout,State,Slots,"
	              "Frontend,FeStartTime");
	autofree struct admit_query *all = xcalloc(ADMIT_PENDING_MAX, sizeof(*all));
	size_t n = admit_queries(s->server->admit, all, ADMIT_PENDING_MAX);
	for (size_t i = 0; i < n; i++) {
		int64_t pending = sql_session_int(s, "query_queue_pending_timeout_second", 300);
		int64_t timeout = sql_session_int(s, "query_timeout", 300);
		sql_rows_add(rows, all[i].query_id);
		sql_rows_add(rows, all[i].group);
		sql_rows_add_time(rows, all[i].since_ts);
		sql_rows_add_time(rows, all[i].since_ts + 1000 * pending);
		sql_rows_add_time(rows, all[i].since_ts + 1000 * timeout);
		sql_rows_add(rows, all[i].pending ? "PENDING" : "RUNNING");
		sql_rows_addf(rows, "%d", all[i].slots);
		sql_rows_add(rows, s->server->fe_host);
		sql_rows_add_time(rows, s->server->start_ts);
	}
	return 0;
}

static const char *reason_of(const struct sql_session *s, const struct meta_load *l)
{
	return !l->reason || sql_sees_errors_of(s, l->user) ? l->reason : SQL_ERROR_HIDDEN;
}

static const char *type_of(const struct meta_load *l)
{
	return strncmp(l->label, "insert_", 7) == 0 ? "INSERT" : "STREAM_LOAD";
}

static bool has_job(const json_t *jobs, const struct meta_load *l)
{
	return json_object_get(json_object_get(jobs, l->db), l->label);
}

int sql_show_load(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                  struct err *err)
{
	struct meta *m = s->server->meta;
	const char *db = NULL;
	size_t at = 0;
	int rc = sql_session_resolve(s, q->db, &db, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows, "JobId:l,Label,State,Progress,Type,Priority,ScanRows:l,FilteredRows:l,"
	                    "UnselectedRows:l,SinkRows:l,EtlInfo,TaskInfo,ErrorMsg,CreateTime,"
	                    "EtlStartTime,EtlFinishTime,LoadStartTime,LoadFinishTime,TrackingSQL,"
	                    "JobDetails");
	_cleanup_json_ json_t *jobs = sql_broker_load_rows(s, db, rows);
	meta_rdlock(m);
	for (const struct meta_load *l = meta_next_load(m, &at); l; l = meta_next_load(m, &at)) {
		bool finished = strcmp(l->state, "FINISHED") == 0;
		if (strcmp(l->db, db) != 0 || !sql_sees_load(s, l) || has_job(jobs, l))
			continue;
		sql_rows_addf(rows, "%lld", (long long)l->txn);
		sql_rows_add(rows, l->label);
		sql_rows_add(rows, l->state);
		sql_rows_add(rows, finished ? "ETL:100%; LOAD:100%" : "ETL:N/A; LOAD:N/A");
		sql_rows_add(rows, type_of(l));
		sql_rows_add(rows, "NORMAL");
		sql_rows_addf(rows, "%llu", (unsigned long long)l->rows);
		sql_rows_addn(rows, 2, "0");
		sql_rows_addf(rows, "%llu", (unsigned long long)l->rows);
		sql_rows_addn(rows, 2, "");
		sql_rows_add(rows, finished || !l->reason ? "" : reason_of(s, l));
		for (int i = 0; i < 5; i++)
			sql_rows_add_time(rows, l->ts);
		sql_rows_add(rows, "");
		sql_rows_addf(rows, "{\"bytes\":%llu}", (unsigned long long)l->bytes);
	}
	meta_rdunlock(m);
	return 0;
}

static void add_open_loads(struct sql_session *s, const json_t *jobs, struct sql_rows *rows)
{
	_cleanup_json_ json_t *open = meta_txn_list(s->server->meta);
	meta_rdlock(s->server->meta);
	DATA_EACH(txn, open) {
		const struct meta_table *t =
			meta_table_by_id(s->server->meta, data_get_int(txn, "table", 0));
		autofree char *label = xstrdup(data_text(txn, "label"));
		if (!t || !sql_sees_table(s, t) ||
		    has_job(jobs, &(struct meta_load){ .db = t->db, .label = label }))
			continue;
		const char *const texts[] = { label,
			                      NULL,
			                      t->db,
			                      t->name,
			                      data_text(txn, "user"),
			                      NULL,
			                      data_get_bool(txn, "prepared", false) ? "PREPARED"
			                                                            : "LOADING",
			                      NULL,
			                      *data_text(txn, "worker") ? "STREAM_LOAD" : "INSERT",
			                      "NORMAL" };
		long long id = data_get_int(txn, "txn", 0);
		sql_rows_addf(rows, "%lld", id);
		for (size_t i = 0; i < ARRAY_LEN(texts); i++)
			sql_rows_add(rows, texts[i]);
		sql_rows_addn(rows, 6, NULL); /* the counts come with the commit */
		for (int i = 0; i < 2; i++)
			sql_rows_add_time(rows, data_get_int(txn, "ts", 0));
		sql_rows_addn(rows, 6, NULL);
		sql_rows_addf(rows, "%lld", id);
		sql_rows_add(rows, t->db);
	}
	meta_rdunlock(s->server->meta);
}

void sql_infoschema_loads(struct sql_session *s, struct sql_rows *rows)
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	_cleanup_json_ json_t *jobs = sql_broker_load_rows(s, NULL, rows);
	add_open_loads(s, jobs, rows);
	meta_rdlock(m);
	for (const struct meta_load *l; (l = meta_next_load(m, &at));) {
		const struct meta_table *t = meta_table_by_id(m, l->table);
		bool finished = strcmp(l->state, "FINISHED") == 0;
		const char *const texts[] = { l->label,   NULL,
			                      l->db,      t ? t->name : NULL,
			                      l->user,    NULL,
			                      l->state,   finished ? "100%" : "0%",
			                      type_of(l), "NORMAL" };
		if (!sql_sees_load(s, l) || has_job(jobs, l))
			continue;
		sql_rows_addf(rows, "%lld", (long long)l->txn);
		for (size_t i = 0; i < ARRAY_LEN(texts); i++)
			sql_rows_add(rows, texts[i]);
		sql_rows_addn(rows, 4, NULL); /* only the answer of a load tells what it read */
		sql_rows_addf(rows, "%llu", (unsigned long long)l->rows);
		sql_rows_addf(rows, "{\"txn_id\": %lld}", (long long)l->txn);
		for (int i = 0; i < 4; i++)
			sql_rows_add_time(rows, l->ts);
		sql_rows_add(rows, NULL);
		sql_rows_add(rows, finished ? NULL : reason_of(s, l));
		sql_rows_addn(rows, 2, NULL);
		sql_rows_addf(rows, "%lld", (long long)l->txn);
		sql_rows_add(rows, l->db);
	}
	meta_rdunlock(m);
}
