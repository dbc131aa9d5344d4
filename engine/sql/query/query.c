/* The steps of a query, in order: parse (query_parse.c), bind, plan, admit (query_admit.c), run, and send the result. An attempt is all
 * but the first. repeat() is the only loop around them, and query_retry.c decides what another attempt changes. */
#include "engine/catalog/state/level.h"
#include "engine/parser/dialect/mode.h"
#include "engine/planner/query/rules.h"
#include "engine/sql/query/cache/depends.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/query/fileset/deferred.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/query/literal_rows.h"
#include "engine/sql/query/pruning.h"
#include "engine/sql/query/point_batch.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/cache/query_cached.h"
#include "engine/sql/query/cache/refiner.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/scheduler/admit/admit.h"
#include "engine/planner/bind/bind.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/common/exec/row_checks.h"
#include "engine/common/exchange/format.h"
#include "engine/common/exec/exec.h"
#include "engine/catalog/meta/txn.h"
#include "engine/planner/placement/plan.h"
#include "engine/common/rpc.h"
#include "engine/parser/dialect/lex.h"
#include "engine/parser/query/parse.h"
#include "engine/sql/result/result.h"
#include "engine/sql/session/transaction.h"
#include "engine/sql/query/variables.h"
#include "engine/parser/functions/functions.h"
#include "engine/catalog/state/volume.h"
#include "engine/sql/query/streaming.h"
#include "engine/sql/session/binding.h"
#include "engine/common/conf/s3_keys.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/trim.h"
#include "lib/data/json.h"

enum { LARGE_TEXT = 64 * 1024 };

static void discard_attempt(struct sql_query *q)
{
	struct sql_attempt *a = &q->attempt;
	sql_lake_clear(q);
	plan_query_free(a->bound);
	free(a->types);
	free(a->views.explanation);
	vec_free(&a->views.versions);
	free(a->nodes);
	coord_dag_free(a->dag);
	sql_plan_drop(a->planned);
	*a = (struct sql_attempt){ 0 };
	q->retry.policies = (struct sql_policy_use){ 0 };
}

void sql_query_free(struct sql_query *q)
{
	bool large = q->text.len > LARGE_TEXT;
	meta_reader_end(&q->reader);
	buf_free(&q->text);
	buf_free(&q->redacted);
	json_decref(q->ast);
	discard_attempt(q);
	if (q->ticket)
		admit_leave(q->ticket);
	sql_parameters_clear(&q->parameters);
	sql_plan_drop(q->generic);
	json_decref(q->took);
	if (large)
		mem_trim(); /* its tree was a hundred times its text, in many small pieces */
}

/* == bind ==================================================================================================== */
/* defers: the files of partitioned tables are copied later (fileset/deferred.h).
 * without: a mask of further rules that pruning does not apply. */
static struct bind_catalog catalog_of(struct sql_query *q, bool defers, bool normalizes,
                                      unsigned without)
{
	struct bind_catalog catalog = sql_query_catalog(q);
	catalog.table = defers ? sql_deferred_table : catalog.table;
	catalog.normalizes = normalizes;
	catalog.disabled_rules |= without;
	sql_query_adapt_catalog(q, &catalog);
	return catalog;
}

static int bind_tree(struct sql_query *q, struct bind_catalog catalog)
{
	const struct sql_query_context *cx = q->cx;
	int rc = q->ast ? 0 : sql_query_parse(q);
	q->steps[SQL_STEP_BIND]++;
	if (rc == 0)
		rc = bind_query(&catalog, cx->db ? cx->db : "", buf_cstr(&q->text),
		                json_deep_copy(q->ast), &q->attempt.bound, q->err);
	if (sql_binding_verify(cx->binding, cx->server->meta, q->err) < 0)
		return q->err->code;
	if (rc < 0)
		return rc;
	q->attempt.bound->level = meta_level(cx->server->meta);
	sql_query_warn(q);
	return catalog.normalizes ? sql_mv_check_running(q) : 0; /* A definition reads no rows. */
}

static int bind_tables(struct sql_query *q, struct bind_catalog catalog)
{
	sql_lake_clear(q);
	plan_query_free(TAKE_PTR(q->attempt.bound));
	if (sql_query_bind_generic(q, &catalog))
		return q->attempt.externals.n ? sql_lake_files(q) : 0;
	const int rc = bind_tree(q, catalog);
	return rc < 0 ? rc : sql_lake_files(q);
}

int sql_query_bind_normalized(struct sql_query *q)
{
	return bind_tree(q, catalog_of(q, false, true, 0));
}

int sql_query_bind(struct sql_query *q)
{
	return bind_tables(q, catalog_of(q, false, false, 0));
}

static int bind_once(struct sql_query *q, bool defers, unsigned without)
{
	int rc = bind_tables(q, catalog_of(q, defers, true, without));
	q->steps[SQL_STEP_SNAPSHOT]++;
	if (rc == 0 && q->step)
		rc = sql_mv_step_plan(q);
	if (rc == 0 && q->shape)
		rc = sql_query_shape(q);
	if (rc < 0)
		return rc;
	q->attempt.defers = defers;
	return sql_query_prune(q) ? 0 : bind_once(q, false, without);
}

/* Tables are copied one by one, so a commit between two copies would be seen in part. */
static bool is_torn(const struct sql_query *q)
{
	struct meta *m = q->cx->server->meta;
	bool torn = false;
	if (q->attempt.bound->n_tables < 2 || q->cx->txn || q->step)
		return false;
	meta_rdlock(m);
	for (size_t i = 0; i < q->attempt.bound->n_tables; i++) {
		const struct plan_table *copy = q->attempt.bound->tables[i];
		const struct meta_table *t = copy->lake ? NULL : meta_table_by_id(m, copy->id);
		torn |= t && t->version != copy->version;
	}
	meta_rdunlock(m);
	return torn;
}

static int bind_and_prune(struct sql_query *q, bool defers, unsigned without)
{
	struct sql_retry retry = { .scope = SQL_RETRY_BINDING };
	int rc = bind_once(q, defers, without);
	enum rpc_cause cause = rc == 0 && is_torn(q) ? RPC_CAUSE_SNAPSHOT : RPC_CAUSE_NONE;
	for (; sql_retry_again(&retry, cause); cause = sql_retry_cause(rc, NULL, q->err)) {
		_cleanup_(sql_txn_clear) struct sql_txn snapshot = { 0 };
		q->txn = &snapshot;
		rc = bind_once(q, false, without);
		q->txn = NULL;
	}
	return rc;
}

/* == plan ==================================================================================================== */
static int count(void *arg, const json_t *inputs, const char *sql, char **ret, struct err *err)
{
	const struct sql_query *q = arg;
	return exec_count(q->cx->server->parser, inputs, sql, ret, err);
}

void sql_query_add_volumes(struct sql_query *q)
{
	struct meta *m = q->cx->server->meta;
	meta_rdlock(m);
	for (size_t i = 0; i < q->attempt.bound->n_tables; i++) {
		struct plan_table *t = q->attempt.bound->tables[i];
		const struct meta_table *stored =
			t->s3 || t->storage != META_BUCKET
				? NULL
				: meta_table_by_id(m, t->id & ~SQL_SOURCE_ID);
		if (stored)
			t->s3 = json_loads(
				meta_volume_of(m, stored->properties, (struct meta_volume){ 0 })
					.s3_json,
				0, NULL);
	}
	meta_rdunlock(m);
}

/* Small writes of a shared-data table run on one CN, which keeps its objects, pages and delete vectors cached. */
static uint64_t spread_of(const struct sql_query *q)
{
	const struct plan_table *t = q->attempt.bound->target;
	if (q->cx->session && t && t->storage == META_BUCKET && !t->lake)
		return (uint64_t)t->id;
	if (q->cx->session && q->attempt.bound->n_scans &&
	    data_get_bool(q->output, "segments", false))
		return (uint64_t)data_get_int(q->output, "table", 0);
	return str_hash(str_of(q->cx->query_id), 0);
}

/* Returns 1 if the query now reads a materialized view of another snapshot beside other tables. */
static int bind_and_rewrite(struct sql_query *q, bool defers, unsigned without)
{
	const struct sql_query_context *cx = q->cx;
	discard_attempt(q);
	q->attempt.is_planned = true;
	q->attempt.ddl_index = meta_ddl_index(cx->server->meta);
	q->attempt.s3_json = conf_s3_latest(cx->server->s3_json);
	profile_set_stages(cx->server->profiles, &q->watch, NULL);
	if (q->generic_state == SQL_GENERIC_CACHED)
		q->generic_state = SQL_GENERIC_UNSEEN;
	int rc = bind_and_prune(q, defers, without);
	if (rc < 0)
		return rc;
	q->attempt.types =
		sql_result_types(q->attempt.bound->types,
	                         q->attempt.bound->n_names); /* planning takes the tree apart */
	if (!cx->rewrites || q->single_node || q->retry.barriers || (cx->txn && cx->txn->open))
		return 0;
	sql_query_rewrite(q);
	return q->attempt.views.differs && q->attempt.bound->n_scans > 1;
}

static int plan(struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	int rc = bind_and_rewrite(q, q->sink && !q->step && !q->shape && !cx->txn && !cx->binding,
	                          0);
	/* The bound tables have chosen the files, but the view's rows may match others. */
	if (rc > 0)
		rc = bind_and_rewrite(q, false, PLAN_RULE_LOOKUP | PLAN_RULE_BOUNDS);
	if (rc < 0)
		return rc;
	if (q->attempt.views.used)
		(void)sql_query_prune(q);
	sql_query_add_volumes(q);
	sql_query_list_nodes(q);
	struct plan_input in = { .nodes = q->attempt.nodes,
		                 .n_nodes = q->attempt.n_nodes,
		                 .s3_json = q->attempt.s3_json,
		                 .spread = spread_of(q),
		                 .output = q->output,
		                 .describes = sql_query_is_profiled(q),
		                 .explains = q->explains,
		                 .one_writer = q->output && sql_query_has_one_writer(q),
		                 .auto_increment = q->auto_increment,
		                 .optimise = q->single_node ? NULL : sql_query_optimise,
		                 .optimise_arg = q,
		                 .count = count,
		                 .settings = sql_query_exchange(q),
		                 .stats = cx->server->stats,
		                 .everywhere_rows = cx->server->everywhere_rows,
		                 .preagg_rows = cx->preagg_rows,
		                 .summaries = cx->summaries,
		                 .paths = true,
		                 .shards = true,
		                 .oversized = q->oversized,
		                 .n_oversized = q->n_oversized,
		                 .random = cx->plan_seed };
	q->steps[SQL_STEP_PLACE]++;
	rc = sql_query_plan_cached(q, &in);
	if (rc < 0)
		return rc;
	if (q->rows && q->attempt.dag->n_stages)
		sql_literal_rows_attach(q->rows, sql_query_is_profiled(q), q->attempt.dag->stages);
	q->attempt.dag->views = TAKE_PTR(q->attempt.views.explanation);
	for (size_t i = 0; i < q->attempt.views.versions.n; i++)
		coord_dag_version(q->attempt.dag, q->attempt.views.versions.v[i].table,
		                  q->attempt.views.versions.v[i].version);
	return 0;
}

/* Groups leave a node as values, and merging millions of those costs many times more than one CN needs on its codes. */
static int plan_for_one_cn(struct sql_query *q)
{
	q->width = 1;
	int rc = plan(q);
	if (rc == 0 && !sql_query_aggregates_in_scan(q)) {
		q->width = 0;
		return plan(q);
	}
	q->scan_width = 1; /* for the cached plan */
	return rc;
}

int sql_query_plan(struct sql_query *q)
{
	if (q->reader.meta)
		meta_reader_begin(q->reader.meta, &q->reader);
	q->width = 0;
	int rc = plan(q);

	if (rc < 0 && q->attempt.views.used) { /* the view may lie on a node that is away */
		q->single_node = true;
		rc = plan(q);
	}
	if (rc == 0 && sql_query_shuffle_dominates(q))
		rc = plan_for_one_cn(q);
	if (rc < 0 || !q->attempt.dag->n_stages)
		return rc;
	const struct plan_width chosen = sql_query_width(q);
	if (chosen.tasks < (size_t)q->attempt.dag->slots_cn) {
		q->width = chosen.tasks;
		rc = plan(q);
	}
	if (rc == 0)
		sql_query_explain_choice(q, &chosen);
	return rc;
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
	struct deadline by; /* zero: the next run sets it */
	json_t **ret_answer;
};

/* A later attempt keeps its slots, unless none of its CNs is left. */
static int plan_and_admit(struct sql_query *q, struct str sql, bool first)
{
	meta_reader_begin(q->cx->server->meta, &q->reader);
	int rc = first && !q->cx->lookup_depth ? sql_query_first_plan(q) : sql_query_plan(q);
	if (rc == 0 && q->ticket && q->attempt.dag->needs_cn) {
		admit_leave(TAKE_PTR(q->ticket));
		rc = sql_query_plan(q);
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
		x->by = deadline_in(q->cx->query_timeout_ms - q->lookup_ms);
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
	if (!q->cx->lookup_depth)
		sql_query_account(q, rc, clock_mono_ms() - from);
	return rc;
}

static int attempt(struct sql_query *q, struct execution *x, bool first)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	if (q->explains)
		return sql_query_plan(q);
	int rc = plan_and_admit(q, x->sql, first);
	if (rc == 0)
		rc = run_plan(q, x, &rows);
	if (rc != 0 || q->in_trial)
		return rc;

	if (q->refused || q->unmerged) /* the tests' engine fixture looks for this */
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
		/* What the last attempt has left is being dropped under its ID. An unload finds its files by the first half. */
		fd_random_hex(x->id + RPC_ID_LEN / 2, RPC_ID_LEN / 4);
	}
}

int sql_query_trial(struct sql_query *q, struct deadline by)
{
	struct execution x = { buf_str(&q->text), .by = by };
	fd_random_hex(x.id, RPC_ID_LEN / 2);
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
	if (q->streamed)
		return q->sink->done(q->sink, q->err);
	if (q->batch.partial && (int64_t)xchg_reader_rows(rows) < q->batch.rows)
		return err_cause(q->err, RPC_CAUSE_TOO_FEW_ROWS,
		                 err_set(q->err, SQL_ERR(1105), "Could not fill the LIMIT"));
	const int rc = sql_result_send(rows, (const char *const *)(p ? p->names : a->bound->names),
	                               p ? p->types : a->types, p ? p->n_names : a->bound->n_names,
	                               q->sink, q->err);
	/* A lookup is as cheap as its cached result, and would displace others. */
	if (rc == 0 && !(p && p->generic && p->generic->lookup))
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
	if (q->attempt.dag->cached.deferred) { /* its next run must look at the cache again */
		sql_refiner_offer(q->cx, sql, q->attempt.dag->cached.family);
		return rc;
	}
	sql_query_keep_generic(q);
	sql_query_keep_plan(q);
	return rc;
}

/* The query's rows stay here; what each stage took is told instead. */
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
