/* Guards for stored data: the record of the cluster's founding, replica health, and the zones of backends. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum { ASK_SOON_MS = 1000, HEARTBEAT_MS = 1000 };

void step_founded(struct step *s)
{
	const json_t *set = step_live(s, RENDER_FE_SET);
	/* Only on an answer: deleting the ConfigMap while no FE runs permits a new start. */
	if (!s->m->engine || !set || !step_fe(s) || !s->fe_was_up)
		return;
	struct render_values values = { 0 };
	DATA_EACH(claim, data_get(set, "spec.volumeClaimTemplates"))
		values.persistent |= !str_ends(str_of(data_text(claim, "metadata.name")), "log");
	step_want_as(s, RENDER_FE_FOUNDED, &values);
}

bool step_predates_health(const struct step *s)
{
	return s->m->engine && strstr(data_text(step_fe(s), "health_error"),
	                              "Proc path '/statistic' doesn't exist");
}

/* Whether the FE was asked after it can have heard of each backend's present process. */
static bool answer_is_current(const struct step *s, const json_t *fe, bool was_ready)
{
	int64_t ready = 0;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		if (step_pod_role(s, pod) == MODEL_BE && step_pod_ready(pod))
			ready +=
				was_ready || data_get_int(fe, "at_ms", 0) >=
						     data_get_int(pod, "seen_ms", 0) + HEARTBEAT_MS;
	}
	return ready >= step_live_replicas(s, MODEL_BE, 0);
}

bool step_replicas_incomplete(struct step *s)
{
	const json_t *fe = step_fe(s);
	bool was_ready = step_condition_is(step_condition(s->m->cr, "Ready"), "True");
	/* No tablet exists before the first answer. */
	if (!s->m->engine || s->everyday.hibernating || !step_live_replicas(s, MODEL_BE, 0) ||
	    (!fe && !step_live(s, RENDER_FE_FOUNDED)))
		return false;
	s->change.want_health = true;
	/* An operator that has just started keeps the last verdict until it has asked. */
	bool unasked = was_ready && !json_object_get(s->world, "fe");
	bool complete =
		unasked || step_predates_health(s) || data_get_int(fe, "under_replicated", -1) == 0;
	return !complete || !answer_is_current(s, fe, was_ready);
}

bool step_await_replicas(struct step *s)
{
	const json_t *fe = step_fe(s);
	int64_t n = data_get_int(fe, "under_replicated", 0);
	const char *error = step_predates_health(s) ? "" : data_text(fe, "health_error");
	if (!step_replicas_incomplete(s))
		return false;
	step_ask(s, ASK_SOON_MS);
	if (n > 0)
		step_wait(s, "be: %lld tablets are under-replicated, %lld are being copied",
		          (long long)n, (long long)data_get_int(fe, "cloning", 0));
	else
		step_wait(s, "be: waiting for the FE to report replica health%s%s",
		          *error ? ": " : "", error);
	return true;
}

json_t *step_backend_machines(const struct step *s)
{
	const json_t *rows = data_get(s->world, "fe.backends");
	json_t *machines = NULL;
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		const char *machine = data_get_str(pod, "spec.nodeName");
		const json_t *row = machine && step_pod_role(s, pod) == MODEL_BE
		                            ? step_row_of(s, rows, data_text(pod, "metadata.name"))
		                            : NULL;
		if (!json_object_get(row, "location") || s->everyday.paused)
			continue;
		machines = machines ? machines : json_object();
		json_object_set_new(machines, data_text(row, "host"), json_string(machine));
	}
	return machines;
}
