#include "engine/catalog/state/level.h"
#include "engine/parser/dialect/mode.h"
#include "engine/sql/session/infoschema.h"
#include "engine/sql/query/fileset/deferred.h"
#include "engine/sql/query/external/lake.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/query/fileset/partitions.h"
#include "engine/sql/query/point_batch.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/cache/refiner.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/scheduler/admit/admit.h"
#include "engine/planner/bind/bind.h"
#include "engine/scheduler/coord/coord.h"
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
enum { REPLANS_MAX = 8 };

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

int sql_query_normalise(struct sql_query *q, struct str sql)
{
	q->source = sql;
	q->text = (struct buf)BUF_INIT(SQL_TEXT_MAX);
	return qp_canonical(sql, &q->text, q->err);
}

static int variable(void *arg, const struct sql_token *name, char **ret, struct err *err)
{
	struct sql_query *q = arg;
	q->momentary = true;
	return sql_variable_literal(q->cx->session, name, ret, err);
}

static bool reads_metadata(const struct sql_query *q, const char *db, struct str text)
{
	return q->cx->session && sql_infoschema_reads(db, text);
}

/* Validates a parsed query and rewrites it in place. */
static int allow_tree(struct sql_query *q, const char *db, bool metadata, json_t *node)
{
	const struct sql_query_context *cx = q->cx;
	int rc = sql_query_allow(q, db, node);
	q->momentary |= metadata;
	if (rc == 0 && metadata && cx->session->system_tables)
		rc = cx->session->system_tables(cx->session, db, node, q->err);
	return rc;
}

int sql_query_parse_text(struct sql_query *q, const char *db, unsigned modes, struct str text,
                         json_t **ret_ast)
{
	const struct qp_options options = { .modes = modes,
		                            .variable =
		                                    q->cx->session && !q->stored ? variable : NULL,
		                            .arg = q,
		                            .metadata = reads_metadata(q, db, text) };
	_cleanup_json_ json_t *node = NULL;
	int rc = qp_parse(text, &options, &node, q->err);
	if (rc < 0 && text.p == q->text.p &&
	    q->source.p) /* for the position in the user's own text */
		(void)qp_parse(q->source, &options, &node, q->err);
	if (rc < 0)
		return rc;
	rc = allow_tree(q, db, options.metadata, node);
	*ret_ast = rc == 0 ? json_incref(node) : NULL;
	return rc;
}

int sql_query_take_tree(struct sql_query *q, struct str sql, const json_t *tree)
{
	const char *db = q->cx->db ? q->cx->db : "";
	q->source = sql;
	q->text = (struct buf)BUF_INIT(SQL_TEXT_MAX + 1);
	q->ast = json_deep_copy(tree);
	q->momentary = true;
	(void)buf_add(&q->text, sql.p, sql.len);
	return allow_tree(q, db, reads_metadata(q, db, sql), q->ast);
}

int sql_query_parse(struct sql_query *q)
{
	return sql_query_parse_text(q, q->cx->db ? q->cx->db : "", q->cx->modes, buf_str(&q->text),
	                            &q->ast);
}

static int count(void *arg, const json_t *inputs, const char *sql, char **ret, struct err *err)
{
	const struct sql_query *q = arg;
	return exec_count(q->cx->server->parser, inputs, sql, ret, err);
}

static int bind_tables(struct sql_query *q, bool defers)
{
	const struct sql_query_context *cx = q->cx;
	struct bind_catalog catalog = sql_query_catalog(q);
	catalog.table = defers ? sql_deferred_table : catalog.table;
	catalog.sketches = q->sketches || q->shape;
	catalog.wraps = cx->modes & SQL_MODE_WRAPS;
	catalog.raises = cx->modes & SQL_MODE_ERROR_IF_OVERFLOW;
	sql_lake_clear(q);
	plan_query_free(TAKE_PTR(q->attempt.bound));
	if (sql_query_bind_generic(q, &catalog))
		return 0;
	int rc = q->ast ? 0 : sql_query_parse(q);
	if (rc == 0)
		rc = bind_query(&catalog, cx->db ? cx->db : "", buf_cstr(&q->text),
		                json_deep_copy(q->ast), &q->attempt.bound, q->err);
	if (sql_binding_verify(cx->binding, cx->server->meta, q->err) < 0)
		return q->err->code;
	if (rc < 0)
		return rc;
	q->attempt.bound->level = meta_level(cx->server->meta);
	sql_query_warn(q);
	return sql_lake_files(q);
}

int sql_query_bind(struct sql_query *q)
{
	return bind_tables(q, false);
}

static int bind_once(struct sql_query *q, bool defers)
{
	int rc = bind_tables(q, defers);
	if (rc == 0 && q->step)
		rc = sql_mv_step_plan(q);
	if (rc == 0 && q->shape)
		rc = sql_query_shape(q);
	if (rc < 0)
		return rc;
	sql_query_prune(q);
	return !defers || sql_deferred_files(q->cx->server->meta, q->attempt.bound)
	               ? 0
	               : bind_once(q, false);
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

static int bind_and_prune(struct sql_query *q, bool defers)
{
	enum { TRIES = 5 };
	int rc = bind_once(q, defers);
	if (rc < 0 || !is_torn(q))
		return rc;
	rc = SQL_ERR(1412);
	for (int i = 0; rc == SQL_ERR(1412) && i < TRIES; i++) {
		_cleanup_(sql_txn_clear) struct sql_txn snapshot = { 0 };
		q->txn = &snapshot;
		rc = bind_once(q, false);
		q->txn = NULL;
	}
	return rc;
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

static int plan(struct sql_query *q)
{
	const struct sql_query_context *cx = q->cx;
	discard_attempt(q);
	q->attempt.ddl_index = meta_ddl_index(cx->server->meta);
	q->attempt.s3_json = conf_s3_latest(cx->server->s3_json);
	profile_set_stages(cx->server->profiles, &q->watch, NULL);
	if (q->generic_state == SQL_GENERIC_CACHED)
		q->generic_state = SQL_GENERIC_UNSEEN;
	int rc = bind_and_prune(q, q->sink && !q->step && !q->shape && !cx->txn && !cx->binding);
	if (rc < 0)
		return rc;
	q->attempt.types =
		sql_result_types(q->attempt.bound->types,
	                         q->attempt.bound->n_names); /* planning takes the tree apart */
	if (cx->rewrites && !q->single_node && !(cx->txn && cx->txn->open))
		sql_query_rewrite(q);
	if (q->attempt.views.used)
		sql_query_prune(q);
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
		                 .cache = cx->cached && !q->single_node && !cx->txn ? &cx->cache
		                                                                    : NULL,
		                 .everywhere_rows = cx->server->everywhere_rows,
		                 .preagg_rows = meta_level_reached(cx->server->meta, META_LEVEL_13)
		                                        ? cx->preagg_rows
		                                        : 0,
		                 .paths = meta_level_reached(cx->server->meta, META_LEVEL_14),
		                 .shards = meta_level_reached(cx->server->meta, META_LEVEL_15),
		                 .oversized = q->oversized,
		                 .n_oversized = q->n_oversized,
		                 .random = cx->plan_seed };
	rc = plan_make(q->attempt.bound, &in, &q->attempt.dag, q->err);
	if (rc < 0)
		return rc;
	q->attempt.dag->views = TAKE_PTR(q->attempt.views.explanation);
	for (size_t i = 0; i < q->attempt.views.versions.n; i++)
		coord_dag_version(q->attempt.dag, q->attempt.views.versions.v[i].table,
		                  q->attempt.views.versions.v[i].version);
	return 0;
}

static bool aggregates_in_scan(const struct coord_dag *d)
{
	bool any = false;
	for (const struct coord_stage *s = d->stages; s < d->stages + d->n_stages; s++)
		any |= s->n_tasks && data_get(s->tasks[0].inputs, "0.hints.preagg");
	return any;
}

/* Groups leave a node as values, and merging millions of those costs many times more than one CN needs on its codes. */
static int plan_for_one_cn(struct sql_query *q)
{
	q->width = 1;
	int rc = plan(q);
	if (rc == 0 && !aggregates_in_scan(q->attempt.dag)) {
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
	if (sql_lake_was_stale(q, rc))
		rc = plan(q);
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

/* Whether a worker refused a statement that the planner wrote. It is never the user's: his own is run as it is instead, for
 * its answer or its error. Memory that was short is not to be asked for on one node. */
static bool is_refused(struct sql_query *q, int rc)
{
	enum {
		ONE_NODE_VALUES = 1000 * 1000 * 1000
	}; /* a larger write would be gathered only to fail again */
	if (rc != SQL_ERR(1064) || q->single_node || !q->attempt.dag->n_stages)
		return false;
	bool generic = q->attempt.planned && q->attempt.planned->generic;
	bool refused =
		(q->attempt.dag->stages[q->attempt.dag->n_stages - 1].n_tasks == 1 ||
	         q->attempt.dag->cost.values < ONE_NODE_VALUES) &&
		((q->attempt.dag->stages[0].sql && !q->attempt.dag->stages[0].ast && !generic) ||
	         q->attempt.dag->cached.ranges || q->attempt.views.used ||
	         data_get(q->attempt.dag->stages[0].tasks[0].inputs, "0.hints.preagg")) &&
		(q->err->cause == RPC_CAUSE_NONE || q->err->cause == RPC_CAUSE_OVERFLOW);
	if (refused)
		log_warn("query=%s event=whole reason=\"%s\"", q->cx->query_id, q->err->msg);
	q->single_node |= refused;
	q->refused |= refused;
	return refused;
}

static bool sink_cancelled(void *arg)
{
	struct sql_sink *sink = arg;
	return sink->cancelled && sink->cancelled(sink);
}

/* Admitted and run; *ret_answer and *ret_rows as coord_run() gives them. */
int sql_query_execute(struct sql_query *q, struct str sql, const char *run_id, json_t **ret_answer,
                      struct xchg_reader **ret_rows)
{
	if (!q->cancelled && q->cx->session && q->cx->session->client) {
		q->cancelled = sink_cancelled;
		q->cancelled_arg = q->cx->session->client;
	}
	meta_reader_begin(q->cx->server->meta, &q->reader);
	int rc = sql_query_first_plan(q);
	if (rc == 0)
		rc = sql_query_admit(q, sql);
	if (rc == 0)
		rc = sql_query_claim(q, sql);
	if (rc < 0)
		return rc;
	char id[RPC_ID_LEN + 1];
	snprintf(id, sizeof(id), "%s", run_id);
	struct coord_job job = { .query_id = id,
		                 .by = deadline_in(q->cx->query_timeout_ms),
		                 .cache = &q->cx->cache,
		                 .profile = &q->took,
		                 .operators = sql_query_is_profiled(q),
		                 .usage = &q->usage,
		                 .progress = sql_query_progress,
		                 .progress_arg = q,
		                 .cancelled = q->cancelled,
		                 .arg = q->cancelled_arg };
	for (int i = 0;; i++) {
		job.ticket = q->ticket; /* perhaps another than the last time */
		sql_query_limit_job(q, &job);
		sql_query_narrow_reader(q);
		if (q->attempt.dag->n_stages > 1 || q->attempt.dag->slots_cn)
			job.settings = *sql_query_exchange(q);
		job.oversized = q->n_oversized < ARRAY_LEN(q->oversized)
		                        ? &q->oversized[q->n_oversized]
		                        : NULL;
		int64_t from = clock_mono_ms();
		profile_enter(&q->watch, PROFILE_RUNNING);
		rc = sql_query_run_stages(q, job, ret_answer, ret_rows);
		profile_enter(&q->watch, rc == 0 ? PROFILE_SENDING : PROFILE_PLANNING);
		sql_query_unclaim(q);
		sql_query_account(q, rc, clock_mono_ms() - from);
		q->n_oversized += rc == COORD_OVERSIZED;
		if (q->streamed || (rc <= 0 && !sql_lake_was_stale(q, rc) && !is_refused(q, rc)))
			break;
		if (i == REPLANS_MAX)
			return err_set(q->err, SQL_ERR(1105),
			               "no worker could run the query: %.400s", q->err->msg);
		if (rc == COORD_REPLAN) {
			log_info("query=%s event=replan reason=\"%s\"", id, q->err->msg);
			clock_sleep_ms(SQL_REPLAN_PAUSE_MS * (i + 1));
		}
		/* Another id: what the attempt before left behind is being dropped. An unload finds its files by the first half. */
		fd_random_hex(id + RPC_ID_LEN / 2, RPC_ID_LEN / 4);
		rc = sql_query_plan(q);
		while (rc == 0 && q->attempt.dag->needs_cn) {
			admit_leave(TAKE_PTR(q->ticket));
			rc = sql_query_plan(q); /* with all compute nodes that there are */
			if (rc == 0)
				rc = sql_query_admit(q, sql);
		}
		if (rc < 0)
			return rc;
	}
	if (rc == 0 && q->refused) /* the tests' engine fixture looks for this */
		log_warn("query=%s event=whole_succeeded", q->cx->query_id);
	meta_reader_end(&q->reader);
	admit_leave(TAKE_PTR(q->ticket));
	return rc;
}

static int run_select(struct sql_query *q, struct str sql)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	bool found = false;
	int rc = sql_query_from_results(q, &found);
	if (rc < 0 || found)
		return rc;
	rc = sql_point_run(q, sql, &rows);
	q->streams = q->sink->stream;
	if (rc == 0 && !rows)
		rc = sql_lake_execute(q, sql, &rows);
	if (rc < 0)
		return rc;
	if (q->streamed)
		rc = q->sink->done(q->sink, q->err);
	else if (q->attempt.planned)
		rc = sql_result_send(rows, (const char *const *)q->attempt.planned->names,
		                     q->attempt.planned->types, q->attempt.planned->n_names,
		                     q->sink, q->err);
	else
		rc = sql_result_send(rows, (const char *const *)q->attempt.bound->names,
		                     q->attempt.types, q->attempt.bound->n_names, q->sink, q->err);
	/* A lookup is as cheap as its cached result, and would displace others. */
	if (rc == 0 && rows &&
	    !(q->attempt.planned && q->attempt.planned->generic &&
	      q->attempt.planned->generic->lookup))
		sql_query_keep_result(q, rows);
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
static int run_analyze(struct sql_query *q, struct str sql)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
	int rc = sql_query_execute(q, sql, q->cx->query_id, NULL, &rows);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *lines = plan_analyze(q->attempt.dag, q->took);
	return sql_result_send_lines(lines, plan_analyze_columns, PLAN_ANALYZE_COLUMNS, q->sink,
	                             q->err);
}

static int run_known(const struct sql_query_context *cx, struct str sql, struct sql_known *known,
                     struct sql_sink *sink, struct err *err)
{
	__attribute__((cleanup(
		sql_query_free))) struct sql_query q = { .cx = cx,
		                                         .sink = sink,
		                                         .text = BUF_INIT(SQL_TEXT_MAX),
		                                         .parameters = known->parameters,
		                                         .generic_state = SQL_GENERIC_CACHED,
		                                         .generic = known->plan,
		                                         .cancelled = sink_cancelled,
		                                         .cancelled_arg = sink,
		                                         .err = err };
	(void)buf_add(&q.text, sql.p, sql.len);
	sql_query_watch(&q, sql, NULL);
	return sql_query_watched(&q, run_select(&q, sql));
}

static int run_kind(const struct sql_query_context *cx, struct str sql, enum sql_query_kind kind,
                    struct sql_sink *sink, struct err *err)
{
	__attribute__((cleanup(sql_query_free))) struct sql_query q = { .cx = cx,
		                                                        .sink = sink,
		                                                        .cancelled = sink_cancelled,
		                                                        .cancelled_arg = sink,
		                                                        .err = err };
	int rc = sql_query_normalise(&q, sql);
	if (rc < 0)
		return rc;
	q.explains = kind == SQL_QUERY_EXPLAIN;
	q.analyzes = kind == SQL_QUERY_ANALYZE;
	if (!q.explains)
		sql_query_watch(&q, sql, NULL);
	if (kind == SQL_QUERY_SELECT) {
		sql_query_find_generic(&q);
		return sql_query_watched(&q, run_select(&q, sql));
	}
	if (kind == SQL_QUERY_DISCARD) {
		_cleanup_(xchg_reader_freep) struct xchg_reader *rows = NULL;
		return sql_query_watched(&q, sql_query_execute(&q, sql, cx->query_id, NULL, &rows));
	}
	if (kind == SQL_QUERY_ANALYZE)
		return sql_query_watched(&q, run_analyze(&q, sql));
	q.statement = sql_statement_digest(cx->db, buf_str(&q.text));
	rc = sql_query_plan(&q);
	if (rc < 0)
		return rc;
	_cleanup_json_ json_t *lines = plan_explain(q.attempt.dag);
	return sql_result_send_lines(lines, plan_explain_columns, PLAN_EXPLAIN_COLUMNS, sink, err);
}

bool sql_query_overflows(const struct sql_query_context *cx, int rc, const struct err *err)
{
	return rc == SQL_ERR(1064) && !(cx->modes & SQL_MODE_WRAPS) &&
	       err->cause == RPC_CAUSE_OVERFLOW;
}

struct sql_query_context sql_query_wrapping(const struct sql_query_context *cx,
                                            char id[SQL_QUERY_ID])
{
	struct sql_query_context wraps = *cx;
	fd_random_hex(id, SQL_QUERY_ID / 2); /* what the other left behind is being dropped */
	wraps.query_id = id;
	wraps.modes |= SQL_MODE_WRAPS;
	return wraps;
}

static bool result_was_lost(int rc, const struct err *err)
{
	return rc < 0 && err->cause == RPC_CAUSE_RESULT_LOST;
}

int sql_query_run(const struct sql_query_context *cx, struct str sql, enum sql_query_kind kind,
                  struct sql_sink *sink, struct err *err)
{
	char id[SQL_QUERY_ID];
	int rc = run_kind(cx, sql, kind, sink, err);
	if (result_was_lost(rc, err)) {
		struct sql_query_context again = sql_query_wrapping(cx, id);
		again.modes = cx->modes;
		rc = run_kind(&again, sql, kind, sink, err);
	}
	if (!sql_query_overflows(cx, rc, err))
		return rc;
	const struct sql_query_context wraps = sql_query_wrapping(cx, id);
	return run_kind(&wraps, sql, kind, sink, err);
}

int sql_query_run_known(const struct sql_query_context *cx, struct str sql, struct sql_known *known,
                        struct sql_sink *sink, struct err *err)
{
	int rc = run_known(cx, sql, known, sink, err);
	return sql_query_overflows(cx, rc, err) || result_was_lost(rc, err)
	               ? sql_query_run(cx, sql, SQL_QUERY_SELECT, sink, err)
	               : rc;
}
