#include "operator/plan/everyday/restore.h"

#include "lib/data/json.h"
#include "operator/model/live.h"

enum { ASK_MS = 2000 };

static bool has_variable(const json_t *pod)
{
	return model_variable(data_get(pod, "spec"), "fe", "ROOST_AWAIT_RESTORE") != NULL;
}

bool step_fe_may_await_restore(const json_t *world)
{
	DATA_EACH(pod, json_object_get(world, "pods"))
		if (has_variable(pod))
			return true;
	return false;
}

void step_restore_begin(const struct step *s, struct model_cluster *m)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(MODEL_FE));
	if (!m->engine || data_get(m->cr, "spec.restore") || !data_get(m->cr, MODEL_AWAIT_RESTORE))
		return;
	m->awaits_named_restore = live ? has_variable(data_get(live, "spec.template"))
	                               : step_live_replicas(s, MODEL_FE, 0) == 0 ||
	                                          step_fe_may_await_restore(s->world);
}

void step_restore(struct step *s, json_t *conditions)
{
	const json_t *cr = s->m->cr, *fe = step_fe(s);
	bool required = data_get(cr, "spec.restore") != NULL;
	if ((!required && !s->m->awaits_named_restore) || s->everyday.hibernating || s->reason[0] ||
	    s->waiting[0])
		return;
	if (required && (!s->m->engine || data_is(fe, "restore", "unsupported"))) {
		step_trouble(
			s, "RestoreUnsupported",
			"spec.restore requires Roost's engine 0.2.1 or later; for an earlier one, "
			"remove the field and create a RoostRestore");
	} else if (data_is(fe, "restore", "awaited")) {
		const char *progress = data_get_str(s->world, "restore.message");
		json_array_append_new(
			conditions,
			json_pack("{s:s, s:s, s:s}", "type", "AwaitingRestore", "reason", "Offline",
		                  "message", "clients are rejected until the restore completes"));
		if (data_get_bool(s->world, "restore.failed", false))
			step_trouble(s, "RestoreFailed", "%s", progress);
		else
			step_wait(s, "%s", progress ? progress : "the restore has not started");
		step_ask(s, ASK_MS);
	} else if (!data_get(fe, "restore") &&
	           !step_condition_is(step_condition(cr, "Ready"), "True")) {
		autofree char *why = step_silence(s);
		step_wait(s, "the FE has not reported whether it awaits a restore%s", why);
		step_ask(s, ASK_MS);
	}
}
