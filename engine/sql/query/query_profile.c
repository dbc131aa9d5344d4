/* What others see of a query on its way, and which profiles are kept. */
#include <sys/param.h>

#include "engine/catalog/state/level.h"
#include "engine/parser/dialect/redact.h"
#include "engine/scheduler/profile/private.h"
#include "engine/sql/query/query_priv.h"
#include "engine/parser/dialect/errors.h"
#include "engine/sql/session/session_priv.h"
#include "lib/data/json.h"

int64_t sql_query_others_waited_us(const struct sql_query *q)
{
	return q->cx->session ? q->cx->session->record.wait_us : 0;
}

void sql_query_watch(struct sql_query *q, struct str sql, const char *into)
{
	const struct sql_query_context *cx = q->cx;
	buf_free(&q->redacted);
	q->redacted.max = PROFILE_SQL_MAX;
	q->watch = (struct profile_run){ .query_id = cx->query_id,
		                         .user = cx->user,
		                         .db = cx->db,
		                         .into = into,
		                         .sql = sql_redact(sql, &q->redacted) };
	q->others_waited_us = sql_query_others_waited_us(q);
	profile_begin(cx->server->profiles, &q->watch);
}

void sql_query_progress(void *arg, const size_t *done, size_t n_stages)
{
	struct sql_query *q = arg;
	struct profiles *p = q->cx->server->profiles;
	if (p && json_array_size(q->watch.stages) != n_stages)
		profile_set_stages(p, &q->watch, plan_profile(q->attempt.dag, NULL));
	profile_progress(p, &q->watch, done, n_stages);
}

/* A cheap query costs 0, since reading the session's prices would slow down a lookup. */
static double cost_of(struct sql_query *q)
{
	enum { LEAST_US = 10000 };
	const struct coord_usage *u = &q->usage;
	if (u->node_us < LEAST_US && !u->of[S3_GETS] && !u->of[S3_PUTS])
		return 0;
	_cleanup_json_ json_t *cost = coord_cost_json(u, &sql_query_exchange(q)->prices);
	return data_get_num(cost, "money.total", 0);
}

/* Accounts with other entitlements share generic plans, so the use of one would reveal their statements. */
static bool hides_cached_plans(const struct sql_query *q)
{
	return q->retry.policies.restricted;
}

static void complete_record(struct sql_query *q)
{
	struct profile_record *r = &q->watch.record;
	const struct coord_dag *d = q->attempt.dag;
	_Static_assert(sizeof(r->group) == sizeof(q->group.name), "a name must fit");
	memcpy(r->group, q->group.name, sizeof(r->group));
	r->remote_bytes = q->usage.of[S3_BYTES_READ];
	r->cost = cost_of(q);
	/* An FE of the previous release would show the reason as a part of CACHE_HIT. */
	if (!meta_level_reached(q->cx->server->meta, META_LEVEL_21))
		r->miss = PROFILE_MISS_NONE;
	r->digest = !q->sink       ? 0 /* it is only a part of its statement */
	            : q->generic   ? q->generic->generic->digest
	            : q->statement ? q->statement
	                           : sql_statement_digest(q->cx->db, buf_str(&q->text));
	/* A retry would show that an expression fails or overflows on a hidden row. */
	for (size_t i = 0; q->retry.history && !q->retry.policies.restricted && i < RPC_CAUSES; i++)
		r->retries += q->retry.history->retries[i];
	if (d) {
		r->cpu_cost = d->cost.values;
		r->mem_cost = d->cost.bytes;
		const bool shows_plan = q->attempt.planned && !hides_cached_plans(q);
		r->cache = d->cached.hits ? PROFILE_QUERY_CACHE
		           : shows_plan   ? PROFILE_PLAN_CACHE
		                          : PROFILE_NO_CACHE;
		profile_record_tables(r, d->cost.tables);
	}
	if (q->cx->session)
		profile_record_add(&q->cx->session->record, r);
}

static bool may_quote_data(const struct sql_query *q, int rc)
{
	const bool ran = q->watch.phase >= PROFILE_RUNNING || q->watch.took_us[PROFILE_RUNNING];
	/* A subquery that ran during planning leaves its cause. */
	return (ran || q->err->cause != RPC_CAUSE_NONE) && sql_retry_may_blame_data(rc, q->err);
}

static json_t *steps_json(const struct sql_query *q)
{
	const unsigned least = hides_cached_plans(q) ? 1 : 0;
	return json_pack("{s:i, s:i, s:i, s:i}", "bindings", MAX(q->steps[SQL_STEP_BIND], least),
	                 "snapshots", q->steps[SQL_STEP_SNAPSHOT], "optimizations",
	                 MAX(q->steps[SQL_STEP_OPTIMIZE], least), "placements",
	                 q->steps[SQL_STEP_PLACE]);
}

int sql_query_watched(struct sql_query *q, int rc)
{
	const struct sql_query_context *cx = q->cx;
	int64_t ms = profile_age_ms(&q->watch);
	const bool quotes_data = rc < 0 && may_quote_data(q, rc);
	complete_record(q);
	if (rc < 0)
		sql_words(q->err);
	struct profile_end end = {
		.keep = cx->server->profiles &&
		        (cx->keep_profile || (cx->big_query_ms && ms >= cx->big_query_ms)),
		.group = *q->group.name ? q->group.name : NULL,
		.error = rc < 0 ? q->err->msg : NULL,
	};
	if (q->refused)
		end.fallback = "a worker refused a statement of the plan";
	else if (q->attempt.dag && q->attempt.dag->fallback[0])
		end.fallback = q->attempt.dag->fallback;
	if (end.keep && q->attempt.dag)
		end.stages = plan_profile(q->attempt.dag, q->took);
	_cleanup_json_ json_t *cost =
		end.keep ? coord_cost_json(&q->usage, &sql_query_exchange(q)->prices) : NULL;
	_cleanup_json_ json_t *retries =
		end.keep && q->retry.history ? sql_retry_json(q->retry.history) : NULL;
	_cleanup_json_ json_t *steps = end.keep ? steps_json(q) : NULL;
	end.steps = steps;
	end.cost = cost;
	end.retries = retries;
	if (quotes_data)
		profile_end_private(cx->server->profiles, &q->watch, &end);
	else
		profile_end(cx->server->profiles, &q->watch, &end);
	return rc;
}
