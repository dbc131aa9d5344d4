/* Runs a query: bind (query_bind.c), snapshot (query_snapshot.c), optimize (cache/query_logical.c), place (query_place.c), admit
 * (query_admit.c), run, and send the result. repeat() is the loop around them. After a failure, session/retry.c names the step at which it
 * resumes, and query_retry.c decides what the next attempt changes. */
#include <stdlib.h>
#include <sys/param.h>

#include "engine/common/exchange/format.h"
#include "engine/common/exec/row_checks.h"
#include "engine/planner/query/rules.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/query/cache/refiner.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/query/point_batch.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/streaming.h"
#include "engine/sql/result/result.h"
#include "engine/sql/session/binding.h"
#include "engine/sql/session/session_priv.h"
#include "engine/sql/session/transaction.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/trim.h"
#include "lib/data/json.h"

enum { LARGE_TEXT = 64 * 1024 };

void sql_query_discard(struct sql_query *q, enum sql_step from)
{
	struct sql_attempt *a = &q->attempt;
	coord_dag_free(TAKE_PTR(a->dag));
	sql_plan_drop(TAKE_PTR(a->planned));
	a->run_failed = false;
	if (from > SQL_STEP_SNAPSHOT)
		return;
	sql_lake_clear(q);
	plan_query_free(a->bound);
	free(a->types);
	free(a->views.explanation);
	vec_free(&a->views.versions);
	free(a->nodes);
	*a = (struct sql_attempt){ 0 };
	if (from > SQL_STEP_BIND)
		return;
	sql_query_clear_optimized(q);
	plan_query_free(q->bind.query);
	sql_marker_release(&q->bind.marker);
	q->bind = (struct sql_bind_result){ 0 };
}

void sql_query_free(struct sql_query *q)
{
	bool large = q->text.len > LARGE_TEXT;
	sql_query_release_text(q);
	meta_reader_end(&q->reader);
	buf_free(&q->text);
	buf_free(&q->redacted);
	json_decref(q->ast);
	sql_query_discard(q, SQL_STEP_BIND);
	if (q->ticket)
		admit_leave(q->ticket);
	sql_parameters_clear(&q->parameters);
	sql_plan_drop(q->generic);
	json_decref(q->took);
	/* The tree took a hundred times the text's size, in small allocations. */
	if (large)
		mem_trim();
}

/* == plan ==================================================================================================== */
/* The view's rows may match other files than those that lookups and bounds have chosen in the query's other tables. */
static bool has_pruned_for_other_rows(const struct sql_query *q,
                                      struct sql_snapshot_options options)
{
	return !options.disabled_rules && q->attempt.views.differs && q->attempt.bound->n_scans > 1;
}

static int bind_and_snapshot(struct sql_query *q, enum sql_step from)
{
	struct meta *m = q->cx->server->meta;
	struct sql_retry retry = { .scope = SQL_RETRY_SNAPSHOT, .resume = from };
	struct sql_snapshot_options options = { .txn = q->cx->txn };
	if (q->reader.meta)
		meta_reader_begin(m, &q->reader);
	for (bool is_retry = false;;) {
		/* A retry reads the rows as they were before it began, so that further commits cannot defeat it. */
		_cleanup_(sql_txn_clear) struct sql_txn own = { 0 };
		if (is_retry && !q->cx->txn) {
			sql_txn_snapshot(&own, m);
			options.txn = &own;
		}
		sql_query_discard(q, retry.resume);
		q->attempt.is_planned = true;
		q->attempt.ddl_index = meta_ddl_index(m);
		options.is_new_binding = !q->bind.query && !q->bind.is_generic;
		int rc = options.is_new_binding ? sql_step_bind(q) : 0;
		if (rc == 0)
			rc = sql_step_snapshot(q, options);
		if (rc < 0 || (rc == 0 && !has_pruned_for_other_rows(q, options)))
			return rc;
		if (rc == 0) {
			options.disabled_rules = PLAN_RULE_LOOKUP | PLAN_RULE_BOUNDS;
			retry.resume = SQL_STEP_SNAPSHOT;
		} else if (!sql_retry_again(&retry, (enum rpc_cause)rc)) {
			return err_set(q->err, SQL_ERR(1213),
			               "Could not plan the query, because its tables were altered "
			               "repeatedly; retry");
		}
		is_retry |= rc > 0;
	}
}

int sql_query_plan(struct sql_query *q, enum sql_step from)
{
	const struct sql_attempt *a = &q->attempt;
	/* A cached plan has no snapshot, and only the snapshot step validates the binding after DDL. */
	const bool keeps_snapshot = from > SQL_STEP_SNAPSHOT && a->bound && !a->planned &&
	                            a->ddl_index == meta_ddl_index(q->cx->server->meta);
	if (q->generic_state == SQL_GENERIC_CACHED)
		q->generic_state = SQL_GENERIC_UNSEEN;
	profile_set_stages(q->cx->server->profiles, &q->watch, NULL);
	int rc = keeps_snapshot ? 0 : bind_and_snapshot(q, MIN(from, SQL_STEP_SNAPSHOT));
	if (rc == 0)
		rc = sql_step_place(q);
	if (rc == 0 || !a->views.used)
		return rc;
	q->single_node = true; /* The materialized view may be stored on a node that is down. */
	rc = bind_and_snapshot(q, SQL_STEP_SNAPSHOT);
	return rc < 0 ? rc : sql_step_place(q);
}

/* == admit and run =========================================================================================== */
static bool sink_cancelled(void *arg)
{
	struct sql_sink *sink = arg;
	return sink->cancelled && sink->cancelled(sink);
}

struct execution {
	struct str sql;
	char id[RPC_ID_LEN + 1];
	struct deadline by; /* If it is zero, the next run sets it. */
	json_t **ret_answer;
};

/* A later attempt keeps its slots, unless none of its CNs is left. */
static int plan_and_admit(struct sql_query *q, struct str sql, bool first)
{
	if (q->retry.resume <= SQL_STEP_SNAPSHOT)
		meta_reader_begin(q->cx->server->meta, &q->reader);
	int rc = first && !q->cx->lookup_depth ? sql_query_first_plan(q)
	                                       : sql_query_plan(q, q->retry.resume);
	if (rc == 0 && q->ticket && q->attempt.dag->needs_cn) {
		admit_leave(TAKE_PTR(q->ticket));
		rc = sql_query_plan(q, SQL_STEP_PLACE);
	}
	/* The query that waits for a lookup may hold the last slot. */
	if (rc == 0 && q->cx->lookup_depth && !q->attempt.dag->needs_cn)
		return sql_query_limits(q, &(struct admit_limits){ 0 });
	if (rc == 0 && !q->ticket)
		rc = sql_query_admit(q, sql);
	return rc == 0 && first ? sql_query_claim(q, sql) : rc;
}

static int run_plan(struct sql_query *q, struct execution *x, struct xchg_reader **ret_rows)
{
	if (!x->by.at_ms)
		x->by = deadline_in(sql_query_time_left(q));
	struct coord_job job = {
		.query_id = x->id,
		.by = x->by,
		.ticket = q->ticket,
		.cache = &q->cx->cache,
		.profile = &q->took,
		.operators = sql_query_is_profiled(q),
		/* DuckDB derives constants from statistics, also of hidden values. A row check can list such values. */
		.operators_ms = sql_query_is_profiled(q)
		                        ? q->retry.policies.restricted || exec_row_checks(q->output)
		                        : q->cx->big_query_ms,
		.scan = q->retry.policies.restricted ? NULL : &q->watch.scan,
		.usage = &q->usage,
		.progress = sql_query_progress,
		.progress_arg = q,
		.cancelled = q->cancelled,
		.arg = q->cancelled_arg
	};
	sql_query_limit_job(q, &job);
	sql_query_narrow_reader(q);
	if (q->attempt.dag->n_stages > 1 || q->attempt.dag->slots_cn)
		job.settings = *sql_query_exchange(q);
	if (q->n_oversized < ARRAY_LEN(q->oversized))
		job.oversized = &q->oversized[q->n_oversized];
	const int64_t from = clock_mono_ms();
	profile_enter(&q->watch, PROFILE_RUNNING);

	const int rc = sql_query_run_stages(q, job, x->ret_answer, ret_rows);
	q->attempt.run_failed = rc != 0;
	sql_query_unclaim(q);
	sql_query_release_text(q);
	if (!q->cx->lookup_depth)
		sql_query_account(q, rc, clock_mono_ms() - from);
	return rc;
}

static int attempt(struct sql_query *q, struct execution *x, bool first)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	if (q->explains)
		return sql_query_plan(q, q->retry.resume);
	int rc = plan_and_admit(q, x->sql, first);
	if (rc == 0)
		rc = run_plan(q, x, &rows);
	if (rc != 0 || q->in_trial)
		return rc;

	if (q->refused || q->unmerged) /* The tests' engine fixture looks for this line. */
		log_warn("query=%s event=%s_succeeded", q->cx->query_id,
		         q->refused ? "whole" : "unmerged");
	meta_reader_end(&q->reader);
	admit_leave(TAKE_PTR(q->ticket));
	x->by.at_ms = 0;
	profile_enter(&q->watch, PROFILE_SENDING);
	return q->receive ? q->receive(q, rows) : 0;
}

static int repeat(struct sql_query *q, struct execution *x, bool first)
{
	for (;; first = false) {
		const int rc = attempt(q, x, first);
		const enum rpc_cause cause = sql_query_cause(q, rc);
		const unsigned before = q->retry.overflow;
		if (!sql_retry_again(&q->retry, cause))
			return sql_query_outcome(q, rc);
		profile_enter(&q->watch, PROFILE_PLANNING);
		if (sql_query_restarts_clock(q, cause))
			x->by.at_ms = 0;
		sql_query_adapt(q, cause);
		if (q->retry.overflow & ~before & BIND_WIDENS_DECIMALS &&
		    sql_query_find_fitting(q) < 0)
			return q->err->code;
		/* The previous attempt's output is being deleted under its ID. The first half stays, since an unload finds its files by it. */
		fd_random_hex(x->id + RPC_ID_LEN / 2, RPC_ID_LEN / 4);
	}
}

int sql_query_trial(struct sql_query *q, struct deadline by)
{
	struct execution x = { buf_str(&q->text), .by = by };
	fd_random_hex(x.id, RPC_ID_LEN / 2);
	q->retry.resume = SQL_STEP_BIND;
	return repeat(q, &x, false);
}

int sql_query_execute(struct sql_query *q, struct str sql, const char *run_id, json_t **ret_answer)
{
	const struct sql_query_context *cx = q->cx;
	struct execution x = { sql, .ret_answer = ret_answer };
	(void)snprintf(x.id, sizeof(x.id), "%s", run_id);
	if (!q->cancelled && cx->session && cx->session->client) {
		q->cancelled = sink_cancelled;
		q->cancelled_arg = cx->session->client;
	}
	q->retry = (struct sql_retry){ .scope = SQL_RETRY_QUERY,
		                       .history = cx->binding ? &cx->binding->history : &q->history,
		                       .overflow = cx->overflow };
	q->fitting = cx->fitting;
	sql_query_discard(q, SQL_STEP_BIND); /* An earlier binding may have had other types. */
	return repeat(q, &x, true);
}

struct sql_query_context sql_query_sibling(const struct sql_query_context *cx,
                                           char id[SQL_QUERY_ID])
{
	struct sql_query_context sibling = *cx;
	fd_random_hex(id, SQL_QUERY_ID / 2);
	sibling.query_id = id;
	return sibling;
}

/* == send ==================================================================================================== */
static int send_rows(struct sql_query *q, struct xchg_reader *rows)
{
	const struct sql_attempt *a = &q->attempt;
	const struct sql_plan *p = a->planned;
	if (q->streamed) {
		profile_record_miss(&q->watch.record, PROFILE_MISS_SIZE);
		return q->sink->done(q->sink, q->err);
	}
	if (q->batch.partial && (int64_t)xchg_reader_rows(rows) < q->batch.rows)
		return err_cause(q->err, RPC_CAUSE_TOO_FEW_ROWS,
		                 err_set(q->err, SQL_ERR(1105), "Could not fill the LIMIT"));
	const int rc = sql_result_send(rows, (const char *const *)(p ? p->names : a->bound->names),
	                               p ? p->types : a->types, p ? p->n_names : a->bound->n_names,
	                               q->sink, q->err);
	if (rc == 0)
		sql_query_keep_result(q, rows);
	return rc;
}

static int run_select(struct sql_query *q, struct str sql)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	bool found = false;
	int rc = sql_query_from_results(q, &found);
	if (rc < 0 || found || (rc = sql_point_run(q, sql, &rows)) < 0)
		return rc;
	q->streams = q->sink->stream;
	q->receive = send_rows;
	sql_lake_next_batch(q);
	rc = rows ? send_rows(q, rows) : sql_query_execute(q, sql, q->cx->query_id, NULL);
	if (rc < 0 || q->attempt.planned || q->attempt.dag->cached.postponed)
		return rc;
	if (q->attempt.dag->cached.deferred) { /* The next run must check the query cache again. */
		sql_refiner_offer(q->cx, sql, q->attempt.dag->cached.family);
		return rc;
	}
	sql_query_keep_generic(q);
	sql_query_keep_plan(q);
	return rc;
}

/* Discards the result, and sends each stage's measurements. */
static int send_analysis(struct sql_query *q, struct xchg_reader *rows)
{
	(void)rows;
	_cleanup_json_ json_t *lines = plan_analyze(q->attempt.dag, q->took);
	return sql_result_send_lines(lines, plan_analyze_columns, PLAN_ANALYZE_COLUMNS, q->sink,
	                             q->err);
}

int sql_query_explain(struct sql_query *q, struct str sql, struct sql_sink *sink)
{
	q->explains = true;
	q->statement = sql_statement_digest(q->cx->db, buf_str(&q->text));
	const int rc = sql_query_execute(q, sql, q->cx->query_id, NULL);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *lines = plan_explain(q->attempt.dag);
	return sql_result_send_lines(lines, plan_explain_columns, PLAN_EXPLAIN_COLUMNS, sink,
	                             q->err);
}

static struct sql_query_context recording(const struct sql_query_context *cx,
                                          struct sql_dependencies *dependencies)
{
	struct sql_query_context own = *cx;
	own.dependencies = sql_may_cache(cx) ? dependencies : NULL;
	return own;
}

int sql_query_run(const struct sql_query_context *cx, struct str sql, enum sql_query_kind kind,
                  struct sql_sink *sink, struct err *err)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies dependencies = { 0 };
	const struct sql_query_context own = recording(cx, &dependencies);
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &own,
		                                         .sink = sink,
		                                         .has_checks = true,
		                                         .cancelled = sink_cancelled,
		                                         .cancelled_arg = sink,
		                                         .err = err };
	const int rc = sql_query_normalise(&q, sql);
	if (rc < 0 || kind == SQL_QUERY_EXPLAIN)
		return rc < 0 ? rc : sql_query_explain(&q, sql, sink);
	sql_query_watch(&q, sql, NULL);
	if (kind == SQL_QUERY_SELECT) {
		sql_query_find_generic(&q);
		return sql_query_watched(&q, run_select(&q, sql));
	}
	q.analyzes = kind == SQL_QUERY_ANALYZE;
	q.receive = q.analyzes ? send_analysis : NULL;
	return sql_query_watched(&q, sql_query_execute(&q, sql, cx->query_id, NULL));
}

int sql_query_run_known(const struct sql_query_context *cx, struct str sql, struct sql_known *known,
                        struct sql_sink *sink, struct err *err)
{
	_cleanup_(sql_dependencies_clear) struct sql_dependencies dependencies = { 0 };
	const struct sql_query_context own = recording(cx, &dependencies);
	_cleanup_(sql_query_free) struct sql_query q = { .cx = &own,
		                                         .sink = sink,
		                                         .has_checks = true,
		                                         .text = BUF_INIT(SQL_TEXT_MAX),
		                                         .parameters = known->parameters,
		                                         .generic_state = SQL_GENERIC_CACHED,
		                                         .generic = known->plan,
		                                         .generic_index = known->ddl_index,
		                                         .cancelled = sink_cancelled,
		                                         .cancelled_arg = sink,
		                                         .err = err };
	(void)buf_add(&q.text, sql.p, sql.len);
	sql_query_watch(&q, sql, NULL);
	return sql_query_watched(&q, run_select(&q, sql));
}
