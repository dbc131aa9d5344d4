/* Transfers FE leadership before the leader restarts, so that no catalog change waits for an election. Older StarRocks versions
 * reject the statement, and are restarted without it. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

/* Nobody waits longer for a leader that says yes and stays. */
enum { PATIENCE_MS = 20000 };

static bool is(const json_t *row, const char *role)
{
	const char *r = data_get_str(row, "role");
	return r && strcmp(r, role) == 0;
}

/* A living follower: one that has the new template already rather than one that is to restart as well. */
static const json_t *successor(const struct step *s, const json_t *rows)
{
	const json_t *set = step_live(s, RENDER_FE_SET), *best = NULL, *pod;
	size_t i;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const json_t *row = step_row_of(s, rows, data_get_str(pod, "metadata.name"));
		if (step_pod_role(s, pod) != MODEL_FE || !step_pod_ready(pod) ||
		    !is(row, "FOLLOWER") || !data_get_bool(row, "alive", false))
			continue;
		if (!step_is_stale(pod, set))
			return row;
		best = best ? best : row;
	}
	return best;
}

bool step_hand_over(struct step *s, const char *pod)
{
	const json_t *fe = step_fe(s), *rows = json_object_get(fe, "frontends");
	const json_t *next = successor(s, rows);
	if (!is(step_row_of(s, rows, pod), "LEADER") || !next || data_get_str(fe, "leader_stays") ||
	    data_get_int(s->world, "handover_ms", 0) > PATIENCE_MS)
		return false;
	step_wait(s, "%s leads and is to restart: %s takes over first", pod,
	          data_get_str(next, "host"));
	step_intent(s, STEP_TRANSFER, next);
	return true;
}
