/* What others see of a query on its way, and which profiles are kept. */
#include "engine/parser/dialect/redact.h"
#include "engine/sql/query/query_priv.h"
#include "engine/parser/dialect/errors.h"
#include "lib/data/json.h"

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

int sql_query_watched(struct sql_query *q, int rc)
{
	const struct sql_query_context *cx = q->cx;
	int64_t ms = profile_age_ms(&q->watch);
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
	end.cost = cost;
	end.retries = retries;
	profile_end(cx->server->profiles, &q->watch, &end);
	return rc;
}
