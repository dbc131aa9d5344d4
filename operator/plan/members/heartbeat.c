/* Whether the FE has had a heartbeat from a pod's current process.
 *
 * StarRocks reports a stopped node as alive for about 20 s, so after a quick restart Alive still describes the old process. */
#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

/* After STALE_MS, Alive cannot stem from the old process. This also bounds the wait when clocks disagree. */
enum { STALE_MS = 120000, ZONE_STEP_MS = 15 * 60 * 1000 };

static bool heartbeat_is_due(const struct step *s, const json_t *pod, const json_t *row)
{
	int64_t started = data_get_int(row, "started_ms", -1);
	int64_t fe_now = data_get_int(s->world, "fe.clock_ms", -1);
	int64_t created = 0, ready = 0;
	if (s->m->engine || fe_now < 0 ||
	    clock_from_rfc3339(data_text(pod, "metadata.creationTimestamp"), &created) < 0 ||
	    clock_from_rfc3339(data_text(step_condition(pod, "Ready"), "lastTransitionTime"),
	                       &ready) < 0)
		return false;
	if (s->now_ms - STALE_MS > ready ||
	    s->now_ms - STALE_MS > data_get_int(pod, "seen_ms", ready))
		return false;
	/* The FE prints local time. The pod has only just become ready, so the difference is the FE's UTC offset. */
	int64_t ahead = fe_now - ready;
	int64_t offset = (ahead + (ahead < 0 ? -ZONE_STEP_MS : ZONE_STEP_MS) / 2) / ZONE_STEP_MS *
	                 ZONE_STEP_MS;
	return !data_get_bool(row, "alive", false) || (started >= 0 && started < created + offset);
}

bool step_sees_alive(const struct step *s, const json_t *pod, const json_t *row)
{
	return data_get_bool(row, "alive", false) && !heartbeat_is_due(s, pod, row);
}

const char *step_unseen_pod(const struct step *s, enum model_role role)
{
	const json_t *rows =
		json_object_get(step_fe(s), role == MODEL_FE ? "frontends" : "backends");
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		const char *name = data_text(pod, "metadata.name");
		const json_t *row =
			step_ordinal(s, role, pod) >= 0 ? step_row_of(s, rows, name) : NULL;
		if (row && heartbeat_is_due(s, pod, row))
			return name;
	}
	return NULL;
}
