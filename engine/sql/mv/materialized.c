#include "engine/sql/query/views/materialized.h"

#include "engine/catalog/state/access/policy.h"
#include "engine/parser/dialect/mode.h"
#include "engine/parser/dialect/redact.h"
#include "engine/parser/grammar/partition.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/views/mv_definer.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/run.h"
#include "engine/sql/session/show.h"
#include "engine/sql/jobs/task_runs.h"
#include "engine/sql/query/policy/views.h"
#include "engine/sql/query/stars.h"
#include "engine/parser/grammar/schedule.h"
#include "engine/sql/jobs/schedule.h"
#include "engine/sql/mv/timing.h"
#include "engine/sql/session/warnings.h"
#include "lib/data/json.h"

uint64_t sql_mv_schemas(struct meta *m, const struct meta_table *view)
{
	uint64_t digest = 1;
	for (struct str rest = str_of(ast_str(view->properties, SQL_MV_READS)), name;
	     rest.len && str_split(&rest, '\n', &name);) {
		const struct meta_table *t = sql_mv_table_called(m, name);
		const int64_t schema[] = { t ? t->id : 0, t ? t->schema : 0 };
		digest = str_hash((struct str){ (const char *)schema, sizeof(schema) }, digest);
	}
	return digest;
}

static int keep_policies_of_views(const struct sql_query_context *cx,
                                  const struct sql_create_table *c, struct err *err)
{
	_cleanup_json_ json_t *policies = json_array();
	if (sql_policies_of_views(cx, c->query, policies, err) < 0)
		return err->code;
	autofree char *kept = data_json_text(policies);
	if (json_array_size(policies))
		json_object_set_new(c->properties, META_MV_POLICIES, json_string(kept));
	return 0;
}

int sql_materialized_describe(const struct sql_query_context *cx, const struct sql_statement *st,
                              const char *db, const json_t *columns, const json_t *reads,
                              struct err *err)
{
	const struct sql_create_table *c = st->create;
	autofree char *query = sql_stars_expand(cx, c->query), *names = sql_mv_reads(reads);
	__attribute__((cleanup(sql_query_free))) struct sql_query q = { .cx = cx,
		                                                        .stored = true,
		                                                        .err = err };
	int rc = sql_query_normalise(&q, c->query);
	if (rc < 0 || sql_query_bind(&q) < 0 ||
	    sql_mv_check_unchanged(cx, c->query, db, st->name, columns, err) < 0 ||
	    keep_policies_of_views(cx, c, err) < 0)
		return err->code;
	json_object_set_new(c->properties, SQL_MV_TYPES, sql_mv_types(q.attempt.bound));
	json_object_set_new(c->properties, SQL_MV_INLINED, sql_mv_inlined(q.inlined));
	sql_mv_set_definer(cx->session, c->properties);
	if (json_object_update_new(c->properties,
	                           json_pack("{s:s, s:s, s:s, s:s, s:s, s:o}", META_MATERIALIZED,
	                                     query, SQL_MV_REFRESH, c->refresh, SQL_MV_READS, names,
	                                     SQL_MV_DB, cx->db, SQL_MV_ZONE, cx->zone, SQL_MV_MODE,
	                                     json_sprintf("%u", sql_mode_stored(cx->modes)))) < 0)
		return err_set(err, SQL_ERR(1064), "The query is not UTF-8");
	if (sql_mv_schedule(cx, c->properties, !c->deferred, err) < 0)
		return err->code;
	_cleanup_meta_rdunlock_ struct meta *m = cx->server->meta;
	meta_rdlock(m);
	if (c->deferred)
		json_object_set_new(c->properties, SQL_MV_DEFERRED,
		                    json_sprintf("%llu", (unsigned long long)sql_mv_trigger_state(
								 m, db, c->properties)));
	return !(meta_has_db(m, db) && meta_table(m, db, st->name)) &&
	                       sql_mv_reads_itself(m, db, st->name, c->properties)
	               ? err_set(err, SQL_ERR(1462), "`%s`.`%s` contains view recursion", db,
	                         st->name)
	               : 0;
}

int sql_materialized_properties(const json_t *properties, struct err *err)
{
	static const char *const numbers[] = { "mv_rewrite_staleness_second",
		                               "partition_refresh_number",
		                               "auto_refresh_partitions_limit",
		                               "partition_ttl_number" };
	/* Of StarRocks' own way to refresh and to rewrite. */
	static const char *const hints[] = { "partition_refresh_strategy",
		                             "excluded_trigger_tables",
		                             "resource_group",
		                             "unique_constraints",
		                             "foreign_key_constraints",
		                             "force_external_table_query_rewrite",
		                             "mv_sort_keys",
		                             "excluded_refresh_tables",
		                             "enable_query_rewrite",
		                             SQL_SCHEDULE_START,
		                             SQL_SCHEDULE_UNIT };
	static const char *const ways[] = { "", "checked", "loose", "force_mv", "disable" };
	if (json_object_get(properties, "partition_retention_condition"))
		return err_set(err, SQL_ERR(1235),
		               "partition_retention_condition is not supported for materialized "
		               "views; put the condition in the query");
	const char *rewrites = data_get_str(properties, "enable_query_rewrite");
	if (rewrites && strcasecmp(rewrites, "true") != 0 && strcasecmp(rewrites, "false") != 0 &&
	    strcasecmp(rewrites, "default") != 0)
		return err_set(err, SQL_ERR(1064),
		               "Property enable_query_rewrite must be default, true or false");
	_cleanup_json_ json_t *rest = json_deep_copy(properties);
	for (size_t i = 0; i < ARRAY_LEN(numbers); i++)
		if (json_object_del(rest, numbers[i]) == 0 &&
		    str_to_i64(str_of(data_text(properties, numbers[i])), &(int64_t){ 0 }) < 0)
			return err_set(err, SQL_ERR(1064), "%s is a number", numbers[i]);
	for (size_t i = 0; i < ARRAY_LEN(hints); i++)
		(void)json_object_del(rest, hints[i]);
	_cleanup_json_ json_t *names = data_keys(rest);
	DATA_EACH(name, names)
		if (sql_is_tuning_property(json_string_value(name)))
			(void)json_object_del(rest, json_string_value(name));
	(void)json_object_del(rest, "query_rewrite_consistency");
	for (size_t i = 0; i < ARRAY_LEN(ways); i++)
		if (str_caseeqs(str_of(data_text(properties, "query_rewrite_consistency")),
		                ways[i]))
			return sql_check_properties(rest, err);
	return err_set(
		err, SQL_ERR(1064),
		"Property query_rewrite_consistency must be checked, loose, force_mv or disable");
}

int sql_check_materialized(struct sql_server *server, const char *db, const char *name, bool wanted,
                           struct err *err)
{
	meta_rdlock(server->meta);
	const struct meta_table *t =
		meta_has_db(server->meta, db) ? meta_table(server->meta, db, name) : NULL;
	bool is = t && sql_is_materialized(t), there = t != NULL;
	meta_rdunlock(server->meta);
	if (!there || is == wanted)
		return 0;
	return err_set(
		err, SQL_ERR(1064),
		wanted ? "'%s.%s' is not a materialized view"
		       : "'%s.%s' is a materialized view: REFRESH changes its rows, and DROP "
			 "MATERIALIZED VIEW drops it",
		db, name);
}

static void add_asynchronous(struct buf *b, const struct meta_table *t)
{
	const char *when = ast_str(t->properties, SQL_MV_REFRESH);
	const char *start = ast_str(t->properties, SQL_SCHEDULE_START);
	int64_t every = sql_schedule_every(when);
	(void)buf_addf(b, "\nREFRESH %s%s",
	               *ast_str(t->properties, SQL_MV_DEFERRED) ? "DEFERRED " : "",
	               every ? "ASYNC" : when);
	if (every && *start) {
		(void)buf_adds(b, " START(");
		sql_add_quoted(b, start);
		(void)buf_addc(b, ')');
	}
	const char *unit = sql_schedule_unit(ast_str(t->properties, SQL_SCHEDULE_UNIT), &every);
	if (every)
		(void)buf_addf(b, " EVERY(INTERVAL %lld %s)", (long long)every, unit);
}

void sql_materialized_ddl(struct buf *b, const struct meta_table *t)
{
	_cleanup_buf_ struct buf query = BUF_INIT(SQL_TEXT_MAX);
	sql_mode_add_hint(sql_mode_stored((unsigned)sql_mv_number(t->properties, SQL_MV_MODE)),
	                  &query);
	(void)sql_redact_valid(str_of(ast_str(t->properties, META_MATERIALIZED)), &query);
	if (sql_is_synchronous(t)) {
		sql_add_name(b, "CREATE MATERIALIZED VIEW ", t->name);
		(void)buf_addf(b, "\nAS %s;", buf_cstr(&query));
		return;
	}
	sql_add_name(b, "CREATE MATERIALIZED VIEW ", t->name);
	(void)buf_adds(b, " (");
	for (size_t i = 0; i < t->n_columns; i++)
		sql_add_name(b, i ? ", " : "", t->columns[i].name);
	(void)buf_adds(b, ")");
	if (t->comment && *t->comment) {
		(void)buf_adds(b, "\nCOMMENT ");
		sql_add_quoted(b, t->comment);
	}
	sql_partitions_ddl(b, t);
	sql_layout_ddl(b, t);
	add_asynchronous(b, t);
	sql_properties_ddl(b, t);
	(void)buf_addf(b, "\nAS %s;", buf_cstr(&query));
}

/* The first five columns of both lists; returns why it is not active. */
static const char *add_view(struct meta *m, const struct meta_table *t, struct sql_rows *rows)
{
	const char *when = ast_str(t->properties, SQL_MV_REFRESH), *why = sql_mv_inactive(m, t);
	sql_rows_addf(rows, "%lld", (long long)t->id);
	sql_rows_add(rows, t->db);
	sql_rows_add(rows, t->name);
	sql_rows_add(rows, strchr(when, ' ') ? "ASYNC" : when);
	sql_rows_add(rows, why ? "false" : "true");
	return why;
}

static void add_time(struct sql_rows *rows, int64_t ts)
{
	if (ts)
		sql_rows_add_time(rows, ts);
	else
		sql_rows_add(rows, NULL);
}

/* The finish time, duration, state, error code and message. Only the FE that ran a refresh knows its duration. */
static void add_last_refresh(struct sql_session *s, const struct meta_table *t,
                             struct sql_rows *rows)
{
	const char *error = ast_str(t->properties, SQL_MV_ERROR);
	int64_t began = 0, ended = 0, whole = sql_mv_number(t->properties, SQL_MV_ALL_FRESH),
		recorded = *error ? sql_mv_number(t->properties, SQL_MV_ERROR_TS) : whole;
	bool ran = sql_task_runs_last(s->server->task_runs, t->id, &began, &ended) &&
	           (!ended || (*error ? ended + 1000 : ended) >= recorded);
	add_time(rows, ran ? ended : recorded);
	if (ran && ended)
		sql_rows_addf(rows, "%.3f", (double)(ended - began) / 1000);
	else
		sql_rows_add(rows, NULL);
	/* A retry does not hide the failure before it. */
	sql_rows_add(rows, *error          ? "FAILED"
	                   : ran && !ended ? "RUNNING"
	                   : ran || whole  ? "SUCCESS"
	                                   : NULL);
	sql_rows_add(rows, *error ? ast_str(t->properties, SQL_MV_ERROR_CODE) : "0");
	sql_rows_add(rows, sql_mv_shown_error(s, t->properties, error));
}

void sql_infoschema_materialized(struct sql_session *s, struct sql_rows *rows)
{
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));) {
		if (!sql_is_materialized(t))
			continue;
		sql_rows_add(rows, add_view(s->server->meta, t, rows));
		sql_rows_addf(rows, "mv-%lld", (long long)t->id);
		sql_rows_add(rows, !t->partitions ? "UNPARTITIONED"
		                   : data_get_bool(t->partitions->by, "list", false) ? "LIST"
		                                                                     : "RANGE");
		sql_rows_addf(rows, "%lld", (long long)t->id);
		sql_rows_add_time(rows, sql_mv_number(t->properties, SQL_MV_ALL_FRESH));
		sql_rows_addf(rows, "%llu", sql_sees_sizes(s, t) ? (unsigned long long)t->rows : 0);
		_cleanup_buf_ struct buf ddl = BUF_INIT(SQL_TEXT_MAX);
		sql_materialized_ddl(&ddl, t);
		sql_rows_add(rows, buf_cstr(&ddl));
		add_last_refresh(s, t, rows);
	}
	meta_rdunlock(s->server->meta);
}

static void add_object(struct sql_rows *rows, const struct meta_table *t)
{
	sql_rows_addf(rows, "%lld", (long long)t->id);
	sql_rows_add(rows, t->name);
	sql_rows_add(rows, t->db);
	sql_rows_add(rows, META_DEFAULT_CATALOG);
	sql_rows_add(rows, sql_is_materialized(t) ? "MATERIALIZED_VIEW" : "OLAP");
}

void sql_infoschema_dependencies(struct sql_session *s, struct sql_rows *rows)
{
	size_t at = 0;
	meta_rdlock(s->server->meta);
	for (const struct meta_table *t; (t = sql_next_table(s, NULL, &at));) {
		for (struct str rest = str_of(ast_str(t->properties, SQL_MV_READS)), name;
		     rest.len && str_split(&rest, '\n', &name);) {
			const struct meta_table *read = sql_mv_table_called(s->server->meta, name);
			if (!read || !sql_sees_table(s, read))
				continue;
			add_object(rows, t);
			add_object(rows, read);
		}
	}
	meta_rdunlock(s->server->meta);
}

int sql_show_materialized_views(struct sql_session *s, const struct sql_show *q,
                                struct sql_rows *rows, struct err *err)
{
	struct meta *m = s->server->meta;
	const char *db = NULL;
	size_t at = 0;
	int rc = sql_session_resolve(s, q->db, &db, err);
	if (rc < 0)
		return rc;
	sql_rows_init(rows,
	              "id,database_name,name,refresh_type,is_active,rows,text,inactive_reason,"
	              "last_refresh_finished_time,last_refresh_duration,last_refresh_state,last_"
	              "refresh_error_code,"
	              "last_refresh_error_message");
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, db, &at); t;
	     t = sql_next_table(s, db, &at)) {
		if (!sql_is_materialized(t))
			continue;
		_cleanup_buf_ struct buf ddl = BUF_INIT(SQL_TEXT_MAX);
		sql_materialized_ddl(&ddl, t);
		const char *why = add_view(m, t, rows);
		sql_rows_addf(rows, "%llu", sql_sees_sizes(s, t) ? (unsigned long long)t->rows : 0);
		sql_rows_add(rows, buf_cstr(&ddl));
		sql_rows_add(rows, why ? why : "");
		add_last_refresh(s, t, rows);
	}
	meta_rdunlock(m);
	return 0;
}

static bool is_cancelled(void *arg)
{
	struct sql_sink *client = arg;
	return client && client->cancelled && client->cancelled(client);
}

int sql_materialized_refresh(struct sql_session *s, const struct sql_statement *st, const char *db,
                             struct err *err)
{
	struct meta *m = s->server->meta;
	meta_rdlock(m);
	const struct meta_table *t = meta_has_db(m, db) ? meta_table(m, db, st->name) : NULL;
	const struct sql_refresh r = {
		s->server,        t && sql_is_materialized(t) ? t->id : 0,
		st->force,        .cancelled = is_cancelled,
		.arg = s->client, .range = st->kind == SQL_STATEMENT_REFRESH ? st->payload : NULL,
		.session = s
	};
	const char *notice = r.view ? sql_mv_error_notice(s, t->properties) : NULL;
	meta_rdunlock(m);
	if (!r.view)
		return err_set(err, SQL_ERR(1064), "Can not find materialized view '%s.%s'", db,
		               st->name);
	if (st->alter == SQL_ALTER_CANCEL) {
		sql_task_runs_cancel(s->server->task_runs, r.view);
		return 0;
	}
	const int rc = sql_mv_refresh(&r, err);
	if (rc >= 0 || !notice || rc == SQL_ERR(1317) || rc == SQL_ERR(5203))
		return rc;
	const int cause = err->cause;
	return err_cause(err, cause,
	                 err_set(err, rc, "Could not refresh materialized view '%s.%s'. %s", db,
	                         st->name, notice));
}

int sql_run_refresh(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	const char *db = NULL;
	int rc = sql_session_resolve(s, st->db, &db, err);
	if (rc == 0)
		rc = sql_materialized_refresh(s, st, db, err);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}
