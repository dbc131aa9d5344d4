/* ANALYZE, and what SHOW and _statistics_ tell of statistics (engine/cluster/stats). */
#include <errno.h>

#include "engine/sql/query/external/await.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "engine/cluster/stats/stats.h"

/* The table's id, after a look at its columns. */
static int find(struct sql_session *s, const struct sql_statement *st, int64_t *ret_id,
                char **ret_name, struct err *err)
{
	int rc = 0;
	meta_rdlock(s->server->meta);
	const struct meta_table *t = sql_show_find(s, st->db, st->name, err);
	for (size_t i = 0; t && rc == 0 && i < st->names.n; i++)
		if (!meta_table_column(t, st->names.v[i]))
			rc = err_set(err, SQL_ERR(1054), "Unknown column '%s' in '%s'",
			             st->names.v[i], t->name);
	if (t && rc == 0) {
		*ret_id = t->id;
		*ret_name = xasprintf("%s.%s", t->db, t->name);
	}
	meta_rdunlock(s->server->meta);
	return t ? rc : err->code;
}

static bool killed(void *arg)
{
	return sql_session_killed(arg, false) || sql_session_killed(arg, true);
}

/* Only CNs analyze shared-data tables. */
static int await_compute_node(struct sql_session *s, int64_t table, struct err *err)
{
	const struct sql_query_context cx = sql_session_context(s);
	meta_rdlock(s->server->meta);
	const struct meta_table *t = meta_table_by_id(s->server->meta, table);
	bool needed = t && t->n_objects;
	meta_rdunlock(s->server->meta);
	return needed ? sql_await_worker(&cx, 1U << META_CN, "ANALYZE TABLE", err) : 0;
}

int sql_run_analyze(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                    struct err *err)
{
	enum { TIMEOUT_S = 300 };
	_cleanup_sql_rows_ struct sql_rows rows = { 0 };
	autofree char *name = NULL;
	int64_t id = 0, ms = 1000 * sql_session_int(s, "query_timeout", TIMEOUT_S);
	int rc = find(s, st, &id, &name, err);
	if (rc < 0)
		return rc;
	if (!s->server->stats)
		return err_set(err, SQL_ERR(1105), "this front end keeps no statistics");
	struct err why = ERR_INIT;
	if (st->async)
		stats_refresh_async(s->server->stats, id);
	else if (await_compute_node(s, id, err) < 0)
		return err->code;
	else
		rc = stats_refresh(s->server->stats, id, deadline_in(ms), killed, s, &why);
	if (rc == -ECANCELED)
		return err_set(err, SQL_ERR(1317), "Query execution was interrupted");
	if (rc < 0)
		return err_set(err, SQL_ERR(1064), "ANALYZE of %s failed: %s", name, why.msg);
	sql_rows_init(&rows, "Table,Op,Msg_type,Msg_text");
	sql_rows_add(&rows, name);
	sql_rows_add(&rows, "analyze");
	sql_rows_add(&rows, "status");
	sql_rows_add(&rows, "OK");
	return sql_rows_send(&rows, sink, err);
}

int sql_show_analyze_status(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err)
{
	struct stats_round *rounds = NULL;
	size_t n = stats_rounds(s->server->stats, &rounds);
	(void)q;
	(void)err;
	sql_rows_init(rows, "Id,Database,Table,Columns,Type,Schedule,Status,StartTime,EndTime,"
	                    "Properties,Reason");
	meta_rdlock(s->server->meta);
	for (size_t i = 0; i < n; i++) {
		const struct stats_round *r = &rounds[i];
		const struct meta_table *t = meta_table_by_id(s->server->meta, r->table);
		if (!t || !sql_sees_table(s, t) || !sql_sees_sizes(s, t))
			continue;
		sql_rows_addf(rows, "%lld", (long long)r->table);
		sql_rows_add(rows, t->db);
		sql_rows_add(rows, t->name);
		sql_rows_add(rows, "ALL");
		sql_rows_add(rows, "FULL");
		sql_rows_add(rows, r->asked ? "ONCE" : "SCHEDULE");
		sql_rows_add(rows, !r->began_ts   ? "PENDING"
		                   : !r->ended_ts ? "RUNNING"
		                   : r->failed    ? "FAILED"
		                                  : "SUCCESS");
		sql_rows_add_time(rows, r->began_ts);
		sql_rows_add_time(rows, r->ended_ts);
		sql_rows_add(rows, "{}");
		sql_rows_add(rows,
		             !r->failed || sql_reads_table(s, t) ? r->failed : SQL_DETAILS_HIDDEN);
	}
	meta_rdunlock(s->server->meta);
	stats_rounds_free(rounds, n);
	return 0;
}

/* Calls fn for each table whose statistics are known, under the catalog's lock. */
static void each(struct sql_session *s, bool shows_values, struct sql_rows *rows,
                 void (*fn)(struct sql_rows *rows, const struct meta_table *t,
                            const struct stats_table *st))
{
	struct meta *m = s->server->meta;
	size_t at = 0;
	meta_rdlock(m);
	for (const struct meta_table *t = sql_next_table(s, NULL, &at); t;
	     t = sql_next_table(s, NULL, &at)) {
		const struct stats_table *st = stats_peek(s->server->stats, t->id);
		if (st && st->schema == t->schema &&
		    (shows_values ? sql_reads_table(s, t) : sql_sees_sizes(s, t)))
			fn(rows, t, st);
		stats_put(s->server->stats, st);
	}
	meta_rdunlock(m);
}

static void add_meta(struct sql_rows *rows, const struct meta_table *t,
                     const struct stats_table *st)
{
	double now = (double)t->rows, then = (double)st->rows;
	double healthy = st->version == t->version ? 100
	                 : now > then              ? 100 * then / now
	                 : then > 0                ? 100 * now / then
	                                           : 0;
	sql_rows_add(rows, t->db);
	sql_rows_add(rows, t->name);
	sql_rows_add(rows, "ALL");
	sql_rows_add(rows, st->seen < st->rows ? "SAMPLE" : "FULL");
	sql_rows_add_time(rows, st->taken_ts);
	sql_rows_add(rows, "{}");
	sql_rows_addf(rows, "%d%%", (int)healthy);
}

int sql_show_stats_meta(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                        struct err *err)
{
	(void)q;
	(void)err;
	sql_rows_init(rows, "Database,Table,Columns,Type,UpdateTime,Properties,Healthy");
	each(s, false, rows, add_meta);
	return 0;
}

/* There are none: a sample of rows takes their place. */
int sql_show_histogram_meta(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                            struct err *err)
{
	(void)s;
	(void)q;
	(void)err;
	sql_rows_init(rows, "Database,Table,Column,Type,UpdateTime,Properties");
	return 0;
}

static void add_columns(struct sql_rows *rows, const struct meta_table *t,
                        const struct stats_table *st)
{
	for (size_t i = 0; i < t->n_columns; i++) {
		const struct stats_column *c = &st->columns[i];
		sql_rows_addf(rows, "%lld", (long long)t->id);
		sql_rows_addf(rows, "%lld", (long long)t->id);
		sql_rows_add(rows, t->columns[i].name);
		sql_rows_add(rows, t->db);
		sql_rows_addf(rows, "%s.%s", t->db, t->name);
		sql_rows_add(rows, t->name);
		sql_rows_addf(rows, "%lld", (long long)st->rows);
		sql_rows_addf(rows, "%llu", (unsigned long long)(t->bytes / t->n_columns));
		sql_rows_addf(rows, "%.0f", c->distinct);
		sql_rows_addf(rows, "%.0f", c->nulls);
		sql_rows_add(rows, c->max);
		sql_rows_add(rows, c->min);
		sql_rows_add_time(rows, st->taken_ts);
	}
}

void sql_stats_columns(struct sql_session *s, struct sql_rows *rows)
{
	each(s, true, rows, add_columns);
}
