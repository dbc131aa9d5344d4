#include "operator/plan/everyday/restore.h"

#include "lib/data/json.h"

enum { ASK_MS = 2000 };

void step_restore(struct step *s, json_t *conditions)
{
	const json_t *cr = s->m->cr, *fe = step_fe(s);
	if (!data_get(cr, "spec.restore") || s->everyday.hibernating || s->reason[0] ||
	    s->waiting[0])
		return;
	if (!s->m->engine || data_is(fe, "restore", "unsupported")) {
		step_trouble(
			s, "RestoreUnsupported",
			"spec.restore requires Roost's engine 0.2.1 or later; for an earlier one, "
			"remove the field and create a RoostRestore");
	} else if (data_is(fe, "restore", "awaited")) {
		const char *progress = data_get_str(s->world, "restore.message");
		json_array_append_new(
			conditions,
			json_pack("{s:s, s:s, s:s}", "type", "AwaitingRestore", "reason", "Offline",
		                  "message", "clients are rejected until spec.restore completes"));
		if (data_get_bool(s->world, "restore.failed", false))
			step_trouble(s, "RestoreFailed", "%s", progress);
		else
			step_wait(s, "%s", progress ? progress : "the restore has not started");
		step_ask(s, ASK_MS);
	} else if (!data_get(fe, "restore") &&
	           !step_condition_is(step_condition(cr, "Ready"), "True")) {
		step_wait(s, "the FE has not reported whether it awaits spec.restore");
		step_ask(s, ASK_MS);
	}
}
