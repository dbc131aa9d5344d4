/* A query's resource group, its group and session limits, and its estimated cost. */
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "engine/catalog/state/history.h"
#include "engine/common/rpc.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/admit/history.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/sql/query/query_priv.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/vars.h"
#include "lib/data/json.h"

/* A name that is no group's says nothing, as in StarRocks. */
static void choose_group(struct sql_query *q, const struct coord_cost *cost)
{
	const struct sql_query_context *cx = q->cx;
	struct meta *m = cx->server->meta;
	meta_rdlock(m);
	if (q->step) {
		sql_mv_group(m, q->step->v.properties, &q->group);
	} else if (!cx->session) {
		(void)meta_group(m, *cx->group ? cx->group : META_DEFAULT_GROUP, &q->group);
	} else if (!meta_group(m, cx->group, &q->group)) {
		const struct meta_asker asker = { .who = { cx->user, cx->session->roles,
			                                   cx->session->groups,
			                                   cx->session->id != 0 },
			                          .peer = cx->session->peer,
			                          .insert = !q->sink,
			                          .dbs = cost->dbs,
			                          .cpu_cost = (double)cost->values,
			                          .mem_cost = (double)cost->bytes };
		meta_classify(m, &asker, &q->group);
	}
	meta_rdunlock(m);
	if (!cx->session && !*cx->group) /* upkeep is nobody's big query */
		q->group.big_query_cpu_second_limit = q->group.big_query_mem_limit =
			q->group.big_query_scan_rows_limit = 0;
}

static int64_t memory_limit(const struct sql_query *q)
{
	int64_t own = q->cx->mem_limit, big = q->group.big_query_mem_limit;
	return own > 0 && (!big || own <= big) ? own : big;
}

/* Of the catalog alone: what a session could set, it could pass the others with. */
static double global(struct meta *m, const char *name, double absent)
{
	struct str text = str_of(meta_variable(m, name));
	double value = str_eqs(text, "false") ? 0 : absent;
	(void)str_to_double(text, &value);
	return fmin(fmax(value, 0), INT32_MAX);
}

/* A BE starts with a cold cache, so a query first waits as long as it would run. A first CN often takes only seconds to start. */
static int64_t borrow_ms(const struct sql_query *q, int64_t work_ms)
{
	enum { LEAST_MS = 2000, WITHOUT_CN_MS = 10000, DECODED_VALUES_PER_MS = 100000 };
	if (!q->cx->session || !q->sink || q->output || !q->attempt.dag->slots_cn ||
	    !sql_session_bool(q->cx->session, "roost_backend_lending"))
		return 0;
	const struct coord_dag *d = q->attempt.dag;
	if (d->needs_cn)
		return MAX(WITHOUT_CN_MS, work_ms);
	/* A BE lacks the CNs' cached columns and summaries, which may make a report a hundred times as fast. */
	const int64_t uncached_ms = d->cost.values / DECODED_VALUES_PER_MS;
	return MAX(LEAST_MS, MAX(work_ms, uncached_ms));
}

static void add_globals(const struct sql_query *q, struct admit_limits *limits)
{
	struct meta *m = q->cx->server->meta;
	meta_rdlock(m);
	limits->unqueued =
		global(m, q->sink ? "enable_query_queue_select" : "enable_query_queue_load", 1) < 1;
	limits->all_running = (int64_t)global(m, "query_queue_concurrency_limit", 0);
	limits->node_ppm = (int64_t)ceil(global(m, "query_queue_mem_used_pct_limit", 0) * 1e6);
	if (q->cx->session)
		limits->all_pending = (int64_t)global(m, "query_queue_max_queued_queries", 0);
	meta_rdunlock(m);
}

/* An operator must be able to see who waits while the limit is reached. */
static bool is_exempt_from_limit(const struct sql_query *q)
{
	const struct plan_query *bound = q->attempt.bound;
	bool only_history = q->sink && q->cx->session && bound && bound->n_tables;
	for (size_t i = 0; only_history && i < bound->n_tables; i++)
		only_history = meta_is_history(bound->tables[i]->db);
	return only_history && sql_is_operator(q->cx->session);
}

/* For the scaler. A query that enters the queue again has had no pause. */
static void add_pause(struct sql_session *s, struct admit_limits *limits)
{
	const int64_t now = clock_mono_ms();
	limits->session = s->id;
	if (s->cn_ended_ms) {
		limits->pause_ms = now - s->cn_ended_ms;
		limits->cycle_ms = now - s->cn_began_ms;
	}
	s->cn_began_ms = now;
	s->cn_ended_ms = 0;
}

int sql_query_classify(struct sql_query *q, const struct coord_cost *cost)
{
	const struct meta_group *g = &q->group;
	choose_group(q, cost);
	if (g->big_query_scan_rows_limit && cost->scan_rows > g->big_query_scan_rows_limit)
		return err_cause(
			q->err, RPC_CAUSE_LIMIT,
			err_set(q->err, SQL_ERR(1064),
		                "exceed big query scan_rows limit: current is %lld but limit is "
		                "%lld (big_query_scan_rows_limit of resource group %s)",
		                (long long)cost->scan_rows, (long long)g->big_query_scan_rows_limit,
		                g->name));
	return 0;
}

int sql_query_limits(struct sql_query *q, struct admit_limits *ret)
{
	const struct coord_cost *cost = &q->attempt.dag->cost;
	const struct meta_group *g = &q->group;
	struct sql_session *s = q->cx->session;
	struct admit_cost expected = { .work_ms = cost->work_ms, .bytes = cost->bytes };
	if (sql_query_classify(q, cost) < 0)
		return q->err->code;
	if (!q->attempt.dag->cached.hits)
		(void)admit_history_get(q->cx->server->history, q->statement, &expected);
	int64_t limit = memory_limit(q);
	*ret = (struct admit_limits){
		.warehouse = q->warehouse,
		.work_ms = expected.work_ms,
		.bytes = limit && limit < expected.bytes ? limit : expected.bytes,
		.cn_demand = q->attempt.on_backends ? q->attempt.dag->slots_cn : 0,
		.background = q->step && q->step->is_background(q->step),
		.columns = q->attempt.on_backends ? 0 : cost->columns,
		.waited_ms = (sql_query_others_waited_us(q) + q->watch.record.wait_us) / 1000,
		.weight = g->cpu_weight,
		.cores = g->exclusive_cpu_cores,
		.group_ppm = (int64_t)ceil(g->mem_limit * 1e6),
		.group_running = g->concurrency_limit
	};
	ret->borrow_ms = borrow_ms(q, expected.work_ms);
	add_globals(q, ret);
	if (ret->all_running && is_exempt_from_limit(q))
		ret->all_running = 0;
	if (s && q->attempt.dag->slots_cn)
		add_pause(s, ret);
	return 0;
}

int64_t sql_query_time_left(const struct sql_query *q)
{
	const struct profile_run *r = &q->watch;
	const int64_t open_us = r->phase == PROFILE_PLANNING ? clock_mono_us() - r->at_us : 0;
	/* A policy's lookup runs during planning, and may wait for a CN. */
	const int64_t queued_us = sql_query_others_waited_us(q) - q->others_waited_us;
	const int64_t planning_ms =
		r->began_us ? (r->took_us[PROFILE_PLANNING] + open_us - queued_us) / 1000 : 0;
	return q->cx->query_timeout_ms - MAX(planning_ms, q->lookup_ms);
}

int sql_query_check_time(const struct sql_query *q)
{
	if (!q->cx->session || !q->watch.began_us || sql_query_time_left(q) > 0)
		return 0;
	return err_cause(q->err, RPC_CAUSE_TIMEOUT,
	                 err_set(q->err, SQL_ERR(3024),
	                         "Query exceeded its time limit of %lld s during planning",
	                         (long long)q->cx->query_timeout_ms / 1000));
}

void sql_query_limit_job(const struct sql_query *q, struct coord_job *job)
{
	struct admit_cost before = { 0 };
	job->isolated = !q->attempt.dag->cached.hits &&
	                admit_history_get(q->cx->server->history, q->statement, &before) &&
	                before.exhausted;
	job->compute_nodes = sql_query_compute_nodes;
	job->nodes_arg = q;
	job->group = &q->group;
	job->mem_limit = memory_limit(q);
	job->big_query = job->mem_limit && job->mem_limit != q->cx->mem_limit;
}

void sql_query_account(struct sql_query *q, int rc, int64_t ran_ms)
{
	struct admit_cost used = { 0 };
	struct profile_record *record = &q->watch.record;
	bool short_of_memory = false;
	for (size_t i = 0; i < json_array_size(q->took); i++) {
		const json_t *stage = json_array_get(q->took, i);
		int64_t bytes = data_get_int(stage, "mem_bytes", 0);
		used.work_ms += data_get_int(stage, "cpu_ms", 0);
		used.bytes = bytes > used.bytes ? bytes : used.bytes;
		record->scan_bytes += data_get_int(stage, "input_bytes", 0);
		record->spill_bytes += data_get_int(stage, "spill_bytes", 0);
		short_of_memory |= data_get_int(stage, "out_of_memory", 0) > 0;
	}
	record->cpu_ms += used.work_ms;
	record->mem_bytes = MAX(record->mem_bytes, used.bytes);
	if (q->cx->session && q->attempt.dag->slots_cn)
		q->cx->session->cn_ended_ms = clock_mono_ms();
	/* Interrupted tasks may not have reported their time. */
	if (rc != 0 && ran_ms > used.work_ms)
		used.work_ms = ran_ms;
	used.work_ms += used.work_ms == 0;
	admit_used(q->ticket, used.work_ms);
	used.exhausted = rc != 0 && short_of_memory;
	if (used.exhausted) /* with all of it, each repeat would empty its nodes */
		used.bytes = q->node_memory / 2;
	/* Filling a new CN's caches says nothing of the statement's next run. */
	struct admit_cost known = { 0 };
	if (admit_runs_cold(q->ticket) &&
	    admit_history_get(q->cx->server->history, q->statement, &known))
		used.work_ms = MIN(used.work_ms, known.work_ms);
	if (!q->attempt.dag->cached.hits &&
	    (rc == 0 || short_of_memory || used.work_ms > q->attempt.dag->cost.work_ms)) {
		sql_query_account_goal(q, used.work_ms);
		admit_history_put(q->cx->server->history, q->statement, used);
	}
}
