#include "operator/plan/change/repair.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/model/live.h"
#include "operator/plan/everyday/lost.h"

#define REVISION "metadata.labels.controller-revision-hash"

enum { PROBE_PATIENCE_MS = 120 * 1000 };
/* A new FE leader has a heartbeat from every live BE within this time. */
enum { LOST_PATIENCE_MS = 30 * 1000 };

static bool is_broken(const struct step *s, const json_t *pod)
{
	struct blame b = { 0 };
	int64_t since = s->now_ms;
	if (step_pod_ready(pod) || step_lost_node(s, pod) || !step_pod_blame(pod, s->now_ms, &b) ||
	    step_boot_patience_ms(s, pod, &b) > 0)
		return false;
	(void)clock_from_rfc3339(data_text(step_condition(pod, "Ready"), "lastTransitionTime"),
	                         &since);
	return strcmp(b.reason, "ProbeFailing") != 0 || s->now_ms - since > PROBE_PATIENCE_MS;
}

bool step_has_broken_pod(const struct step *s, enum model_role role)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_pod_role(s, pod) == role && is_broken(s, pod))
			return true;
	return false;
}

bool step_undoes_image(const struct step *s, enum model_role role)
{
	bool runs = false;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		if (step_pod_role(s, pod) != role || !step_pod_ready(pod))
			continue;
		const json_t *container =
			model_container(data_get(pod, "spec"), MODEL_ROLE_NAME[role]);
		if (!data_is(container, "image", s->m->part[role].image))
			return false;
		runs = true;
	}
	return runs && step_has_broken_pod(s, role);
}

static bool revision_works(const struct step *s, enum model_role role, const char *revision)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_ordinal(s, role, pod) >= 0 && step_pod_ready(pod) &&
		    data_is(pod, REVISION, revision))
			return true;
	return false;
}

struct rollout {
	bool settled; /* No pod of the new template is unready or still to be created. */
	bool fails;   /* A pod of the new template is broken. */
	bool works;   /* A pod of the new template is ready. */
	bool serves;  /* A pod of any template is ready. */
};

static struct rollout rollout_of(const struct step *s, enum model_role role, const json_t *live)
{
	struct rollout r = { .settled = true };
	int64_t pods = 0;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		if (step_ordinal(s, role, pod) < 0)
			continue;
		bool updated = !step_is_stale(pod, live), ready = step_pod_ready(pod);
		pods++;
		if ((updated && !ready) || data_get(pod, "metadata.deletionTimestamp"))
			r.settled = false;
		r.fails |= updated && is_broken(s, pod);
		r.works |= updated && ready;
		r.serves |= ready;
	}
	r.settled = r.settled && pods >= data_get_int(live, "spec.replicas", 1);
	return r;
}

/* An old pod may be about to recover in place, so it keeps its template until the new one has proved itself or its own has failed. */
static bool gains(struct step *s, enum model_role role, const json_t *live, const struct rollout *r,
                  const json_t *pod)
{
	if (!is_broken(s, pod))
		return r->settled && !step_window_waits(s, live);
	return r->settled || (!revision_works(s, role, data_text(pod, REVISION)) &&
	                      (r->works || !r->fails || !r->serves));
}

const json_t *step_pod_to_repair(struct step *s, enum model_role role, const json_t *live)
{
	const struct rollout r = rollout_of(s, role, live);
	const json_t *best = NULL;
	int64_t best_rank = -1;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		int64_t ordinal = step_ordinal(s, role, pod);
		/* A pod on a lost Node would only stay Terminating. */
		if (ordinal < 0 || !step_is_stale(pod, live) || step_pod_ready(pod) ||
		    data_get(pod, "metadata.deletionTimestamp") || step_lost_node(s, pod))
			continue;
		int64_t rank = ordinal + (is_broken(s, pod) ? INT32_MAX : 0);
		if (rank > best_rank) {
			best = pod;
			best_rank = rank;
		}
	}
	return best && gains(s, role, live, &r, best) ? best : NULL;
}

static bool backends_stay_lost(const struct step *s)
{
	const int64_t since =
		step_time_of(step_condition(s->m->cr, "BackendLost"), "lastTransitionTime");
	return since >= 0 && s->now_ms - since >= LOST_PATIENCE_MS;
}

const json_t *step_lost_backend_to_repair(struct step *s, const json_t *live)
{
	const json_t *rows = json_object_get(step_fe(s), "backends"), *best = NULL;
	if (!backends_stay_lost(s) || !rollout_of(s, MODEL_BE, live).settled)
		return NULL;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		const int64_t ordinal = step_ordinal(s, MODEL_BE, pod);
		if (ordinal < 0)
			continue;
		/* The rollout stops if a BE with the new template is not alive. */
		if (!step_is_stale(pod, live) &&
		    !step_sees_alive(s, pod, step_row_of(s, rows, data_text(pod, "metadata.name"))))
			return NULL;
		if (step_is_stale(pod, live) && step_fe_lost(s, pod) &&
		    (!best || ordinal > step_ordinal(s, MODEL_BE, best)))
			best = pod;
	}
	return best;
}

/* ---- halting ---- */
/* No StatefulSet has a pod at or above this partition. */
enum { HALT = MODEL_REPLICAS_MAX };

bool step_is_halted(const json_t *live)
{
	return data_get_int(live, "spec.updateStrategy.rollingUpdate.partition", 0) == HALT;
}

struct step_rollout step_rollout_was(const json_t *live)
{
	return (struct step_rollout){ step_is_halted(live), data_get_str(live, STEP_FALLBACK) };
}

void step_set_fallback(json_t *desired, const char *revision)
{
	if (revision)
		data_set(desired, STEP_FALLBACK, json_string(revision));
}

void step_set_rollout(json_t *desired, struct step_rollout rollout)
{
	data_set(desired, "spec.updateStrategy",
	         rollout.halts ? json_pack("{s:s, s:{s:i}}", "type", "RollingUpdate",
	                                   "rollingUpdate", "partition", HALT)
	                       : json_pack("{s:s}", "type", "OnDelete"));
	step_set_fallback(desired, rollout.fallback);
}

/* A failing probe may be the effect of another pod's failure, as in a lost quorum. */
static bool fails_by_itself(const struct step *s, const json_t *pod)
{
	struct blame b = { 0 };
	return is_broken(s, pod) && step_pod_blame(pod, s->now_ms, &b) &&
	       strcmp(b.reason, "ProbeFailing") != 0;
}

/* A wrong port or network leaves a BE's pod ready, so only a heartbeat proves its template. */
static bool works(const struct step *s, const json_t *pod)
{
	return step_pod_ready(pod) &&
	       !(step_pod_role(s, pod) == MODEL_BE && step_fe_misses(s, pod));
}

static bool has_failed(const struct step *s, const json_t *pod)
{
	return is_broken(s, pod) ||
	       (step_pod_role(s, pod) == MODEL_BE && step_fe_lost(s, pod) && backends_stay_lost(s));
}

bool step_has_failed_pod(const struct step *s, enum model_role role)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_pod_role(s, pod) == role && has_failed(s, pod))
			return true;
	return false;
}

struct revision {
	int64_t pods, ready, broken, failing;
};

static struct revision pods_of(const struct step *s, enum model_role role, const char *revision)
{
	struct revision r = { 0 };
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		if (step_ordinal(s, role, pod) < 0 || !data_is(pod, REVISION, revision))
			continue;
		r.pods++;
		r.ready += works(s, pod);
		r.broken += has_failed(s, pod);
		r.failing += fails_by_itself(s, pod);
	}
	return r;
}

static bool lacks_pods(const struct step *s, enum model_role role, const json_t *live)
{
	int64_t pods = 0;
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		pods += step_ordinal(s, role, pod) >= 0;
	return pods < data_get_int(live, "spec.replicas", 1);
}

struct step_rollout step_rollout_now(const struct step *s, enum model_role role, const json_t *live)
{
	const char *current = data_text(live, "status.currentRevision");
	const char *update = data_text(live, "status.updateRevision");
	const struct revision old = pods_of(s, role, current), new = pods_of(s, role, update);
	const bool old_fails = old.pods > 0 && (new.failing ? old.failing : old.broken) == old.pods;
	/* No FE is ready while a majority restarts, which says nothing against their revision. */
	const bool only_restarts = strcmp(current, update) == 0 && old.pods > 0 && !old.broken;
	const bool trusted = only_restarts || data_is(live, STEP_FALLBACK, current);
	if (!*current || (!old.ready && (old_fails || !trusted)))
		return (struct step_rollout){ 0 };
	const bool unfinished = new.pods < data_get_int(live, "spec.replicas", 1);
	/* The pod that is missing may be the one that failed. */
	const bool tried = new.pods > 0 || (step_is_halted(live) && lacks_pods(s, role, live));
	const bool halts = new.ready ? (new.broken > 0 && unfinished) : tried;
	return (struct step_rollout){ halts && strcmp(current, update) != 0, current };
}

const json_t *step_pod_to_roll_back(const struct step *s, enum model_role role, const json_t *live)
{
	/* With OrderedReady, no pod is created after one that is not ready. */
	bool keep_one = !data_is(live, "spec.podManagementPolicy", "OrderedReady") ||
	                !lacks_pods(s, role, live);
	const json_t *kept = NULL;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		if (step_ordinal(s, role, pod) < 0 || works(s, pod) ||
		    data_get(pod, "metadata.deletionTimestamp"))
			continue;
		if (keep_one && !step_is_stale(pod, live) &&
		    (!kept || step_ordinal(s, role, pod) > step_ordinal(s, role, kept)))
			kept = pod;
	}
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (pod != kept && step_ordinal(s, role, pod) >= 0 && has_failed(s, pod) &&
		    !data_get(pod, "metadata.deletionTimestamp") &&
		    !data_is(pod, REVISION, data_text(live, "status.currentRevision")))
			return pod;
	return NULL;
}
