/* Runs a query through the query cache (planner/querycache/cached.c). Equal concurrent misses are computed once. */
#include "engine/sql/query/cache/query_cached.h"

#include <sys/param.h>

#include "engine/planner/querycache/worth.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/admit/history.h"
#include "engine/scheduler/cache/uncached.h"
#include "engine/sql/session/authorize.h"
#include "lib/data/json.h"
#include "engine/cluster/nodes/cluster.h"

enum { POLL_MS = 200 };

static const char as_fast[] = "it is as fast without the cache";

/* With its literals, which can make one report far more costly than the statement's mean. */
static uint64_t text_digest(const struct sql_query *q)
{
	return str_hash(buf_str(&q->text), q->statement);
}

static bool may_bypass(const struct sql_query *q)
{
	return q->cx->cache.scan_rows && !q->cx->cache.verify;
}

static bool was_fast(const struct sql_query *q, uint64_t digest)
{
	struct admit_history *history = q->cx->server->history;
	struct admit_cost known = { 0 };
	return (admit_history_get(history, digest, &known) ||
	        admit_history_get(history, q->statement, &known)) &&
	       known.work_ms < PLAN_CACHED_MS_MIN;
}

bool sql_query_is_fast(const struct sql_query *q)
{
	return may_bypass(q) && was_fast(q, text_digest(q));
}

bool sql_query_planned_as_fast(const struct coord_dag *d)
{
	return d->cached.why == as_fast;
}

/* A finished plan's scan_rows are those of one task (plan_cost_stages()). */
static bool scans_enough(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	size_t tasks = 1;
	for (size_t i = 0; d->n_stages > 1 && i < d->n_stages; i++)
		tasks = MAX(tasks, d->stages[i].n_tasks);
	return d->cost.scan_rows >= q->cx->cache.scan_rows / (int64_t)tasks;
}

/* EXPLAIN and profiles show labels, whose bounds may be values that a policy or a view hides from the user.
 * No dependency is recorded, because a plan that computes entries is never cached. */
static bool may_show_bounds(const struct sql_query *q)
{
	const struct plan_query *bound = q->attempt.bound;
	struct sql_session *reader = q->inlined ? q->cx->session : NULL;
	bool all = !q->retry.policies.restricted;
	for (size_t i = 0; all && reader && i < bound->n_scans; i++) {
		const struct plan_table *t = bound->scans[i].table;
		all = sql_may_read(reader, t->db, t->name, &(struct err)ERR_INIT) == 0;
	}
	return all;
}

int sql_query_plan_cached(struct sql_query *q, struct plan_input *in)
{
	const struct sql_query_context *cx = q->cx;
	const bool on = cx->cached && !q->single_node && !cx->txn,
		   fast = on && sql_query_is_fast(q);
	struct coord_cache cache = cx->cache;
	in->cache = on && !fast ? &cache : NULL;
	cache.labels = in->cache && may_show_bounds(q);
	const int rc = plan_make(q->attempt.bound, in, &q->attempt.dag, q->err);
	in->cache = NULL;
	if (rc == 0 && fast && scans_enough(q))
		q->attempt.dag->cached.why = as_fast;
	return rc;
}

bool sql_query_has_recurred(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	struct cache *cache = q->cx->server->cache;
	if (!d->cached.postponed)
		return false;
	const struct cache_uncached others = cache_uncached(cache, d->cached.family);
	return others.runs || others.running || cache_has_seen(cache, d->cached.family);
}

/* The first that it computes stands for all; NULL: none. */
static const struct cache_key *first_entry(const struct coord_dag *d)
{
	return d->cached.hits < d->cached.ranges
	               ? &d->stages[d->n_stages - 2].tasks[0].entries.v->key
	               : NULL;
}

/* It waits without its slots, and only once: what the other computes may not be kept. */
static int claim(struct sql_query *q, struct str sql)
{
	const struct cache_key *key = first_entry(q->attempt.dag);
	struct cache *cache = q->cx->server->cache;
	if (!key || q->cx->cache.verify)
		return 0;
	if (cache_claim(cache, key) == CACHE_MINE) {
		q->attempt.claimed = key;
		return 0;
	}
	struct deadline by = deadline_in(q->cx->query_timeout_ms);
	admit_used(q->ticket, 1);
	admit_leave(TAKE_PTR(q->ticket));
	profile_enter(&q->watch, PROFILE_QUEUED);
	const int64_t from_us = q->watch.at_us;
	while (cache_wait(cache, key, POLL_MS) && !deadline_passed(by))
		if (q->cancelled && q->cancelled(q->cancelled_arg))
			return err_set(q->err, SQL_ERR(1317), "Query execution was interrupted");
	profile_enter(&q->watch, PROFILE_PLANNING);
	profile_record_wait(&q->watch.record, ADMIT_WAIT_SAME_QUERY, q->watch.at_us - from_us);
	int rc = sql_query_plan_shared(q);
	return rc < 0 ? rc : sql_query_admit(q, sql);
}

int sql_query_claim(struct sql_query *q, struct str sql)
{
	const int rc = claim(q, sql);
	const struct coord_dag *d = q->attempt.dag;
	q->attempt.is_scan_counted = rc == 0 && (d->cached.postponed || d->cached.deferred ||
	                                         d->cached.hits < d->cached.ranges);
	if (q->attempt.is_scan_counted)
		cache_begin_scan(q->cx->server->cache, d->cached.family);
	return rc;
}

static void count_uncached(const struct sql_query *q)
{
	const struct coord_dag *d = q->attempt.dag;
	struct admit_history *history = q->cx->server->history;
	int64_t work_ms = 1, result_rows = 0;
	DATA_EACH(stage, q->took) {
		work_ms += data_get_int(stage, "cpu_ms", 0);
		result_rows = data_get_int(stage, "rows", 0);
	}
	if (d->cached.postponed)
		cache_count_uncached(q->cx->server->cache, d->cached.family,
		                     (double)work_ms / (double)d->cost.scan_rows, result_rows);
	const uint64_t digest = text_digest(q);
	/* Only misjudged texts get a record, or they would displace those of statements. */
	if (!q->attempt.run_failed &&
	    (admit_history_get(history, digest, &(struct admit_cost){ 0 }) ||
	     (work_ms >= PLAN_CACHED_MS_MIN && may_bypass(q) && was_fast(q, digest))))
		admit_history_put(history, digest, (struct admit_cost){ .work_ms = work_ms });
}

void sql_query_unclaim(struct sql_query *q)
{
	if (q->attempt.is_scan_counted)
		cache_end_scan(q->cx->server->cache, q->attempt.dag->cached.family);
	q->attempt.is_scan_counted = false;
	if (q->attempt.claimed)
		cache_release(q->cx->server->cache, TAKE_PTR(q->attempt.claimed));
	if (q->attempt.dag->cached.ranges)
		cache_count(q->cx->server->cache, q->attempt.dag->cached.ranges,
		            q->attempt.dag->cached.hits);
	else if (q->cx->cached && scans_enough(q))
		count_uncached(q);
}
