/* The scaler adds BEs, but never removes them: they hold data, so a decommission is an administrator's decision.
 *
 * The count is between spec.starRocksBeSpec.replicas and roostAutoscaling.maxReplicas. It is the highest count that the scaler has persistently
 * requested (observe/wish.h), which the status records as scaledTo. Lowering maxReplicas or removing roostAutoscaling decommissions BEs one by
 * one.
 *
 * A RoostBackendPool also raises the count, and lowers it by such decommissions. */
#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum { UNLISTED_AGAIN_MS = 30000 };

/* Returns the count that the scaler has reached. If the CR was recreated around its pods and has no status, the running count applies. */
static int64_t raised_before(const struct step *s)
{
	const json_t *be = data_get(s->m->cr, "status.starRocksBeStatus");
	return json_is_object(be) ? data_get_int(be, "scaledTo", 0)
	                          : step_live_replicas(s, MODEL_BE, 0);
}

static void follow_scaler(struct step *s, struct model_part *part)
{
	const json_t *scaling = data_get(part->spec, "roostAutoscaling");
	const json_t *wish = json_object_get(s->world, "wanted_be");
	int64_t max = data_get_int(scaling, "maxReplicas", 0);
	if (!json_is_object(scaling) || !data_get_bool(scaling, "enabled", true))
		return;
	int64_t before = raised_before(s), n = before;
	if (s->now_ms - data_get_int(wish, "at_ms", 0) <= STEP_WISH_FRESH_MS &&
	    !s->everyday.paused && !s->everyday.hibernating &&
	    data_get_int(wish, "replicas", 0) > n)
		n = data_get_int(wish, "replicas", 0);
	n = n > max ? max : n;
	s->members.be_scaled = n;
	if (n > before && n > part->replicas) {
		step_event(s, "Normal", "BackendsAdded",
		           "queries wait for backends: %lld of them are wanted, at most %lld",
		           (long long)n, (long long)max);
		/* A BE that the status does not record would be decommissioned as soon as the scaler requests fewer. */
		step_wait(s, "backends are to be added: their number is noted first");
		step_requeue(s, STEP_NOTED_MS);
		n = before;
	}
	if (n > part->replicas)
		part->replicas = n;
}

/* The status remembers the pool's count, so that no BE leaves while a new operator has yet to list the pools. */
static void follow_pool(struct step *s, struct model_part *part)
{
	const json_t *pool = json_object_get(s->world, "backend_pool");
	const int64_t before = data_get_int(s->m->cr, "status.starRocksBeStatus.poolReplicas", 0);
	const bool unknown = data_get_bool(pool, "unknown", false);
	const int64_t n = unknown ? before : data_get_int(pool, "replicas", 0);
	const int64_t from = before > part->replicas ? before : part->replicas;
	const int64_t to = n > part->replicas ? n : part->replicas;
	s->members.pool_replicas = n;
	/* An empty listing causes no reconciliation. */
	if (unknown && before > 0)
		step_requeue(s, UNLISTED_AGAIN_MS);
	if (from != to)
		step_event(s, "Normal", "BackendPoolScaled",
		           "the BE count changes from %lld to %lld: %s", (long long)from,
		           (long long)to,
		           pool ? "the RoostBackendPool was scaled"
		                : "no RoostBackendPool is left");
	part->replicas = to;
}

void step_scale_backends(struct step *s, struct model_cluster *m)
{
	struct model_part *part = &m->part[MODEL_BE];
	if (!part->present)
		return;
	follow_scaler(s, part);
	follow_pool(s, part);
}
