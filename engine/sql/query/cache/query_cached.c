/* Runs a query through the query cache (planner/querycache/cached.c). Equal concurrent misses are computed once. */
#include "engine/scheduler/admit/admit.h"
#include "engine/sql/query/query_priv.h"

enum { POLL_MS = 200 };

/* The first that it computes stands for all; NULL: none. */
static const struct cache_key *first_entry(const struct coord_dag *d)
{
	return d->cached.hits < d->cached.ranges ? &d->stages[d->n_stages - 2].tasks[0].entry
	                                         : NULL;
}

/* It waits without its slots, and only once: what the other computes may not be kept. */
int sql_query_claim(struct sql_query *q, struct str sql)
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
	while (cache_wait(cache, key, POLL_MS) && !deadline_passed(by))
		if (q->cancelled && q->cancelled(q->cancelled_arg))
			return err_set(q->err, SQL_ERR(1317), "Query execution was interrupted");
	profile_enter(&q->watch, PROFILE_PLANNING);
	int rc = sql_query_plan_shared(q);
	return rc < 0 ? rc : sql_query_admit(q, sql);
}

void sql_query_unclaim(struct sql_query *q)
{
	if (q->attempt.claimed)
		cache_release(q->cx->server->cache, TAKE_PTR(q->attempt.claimed));
	if (q->attempt.dag->cached.postponed)
		cache_postpone(q->cx->server->cache, q->attempt.dag->cached.family);
	if (q->attempt.dag->cached.ranges)
		cache_count(q->cx->server->cache, q->attempt.dag->cached.ranges,
		            q->attempt.dag->cached.hits);
}
