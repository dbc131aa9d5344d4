/* The owner of the CN count, and the conditions that report it. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

void step_find_autoscaler(struct step *s, struct model_cluster *m)
{
	struct model_autoscaler *a = &s->everyday.autoscaler;
	*a = model_autoscaler_of(json_object_get(s->world, "objects"),
	                         &(struct model_pool){ m->ns, m->name, m->uid });
	if (!a->scales_deployment)
		return;
	/* An HPA cannot leave zero, where hibernation puts the Deployment. */
	int64_t live = step_live_replicas(s, MODEL_CN, m->part[MODEL_CN].replicas);
	if (live > 0 || a->scaled_object)
		m->part[MODEL_CN].replicas = live;
}

static char *title_of(const json_t *object)
{
	return xasprintf("%s %s", data_text(object, "kind"), data_text(object, "metadata.name"));
}

/* Takes over the message. */
static void add(json_t *list, const char *type, const char *reason, json_t *message)
{
	json_array_append_new(list, json_pack("{s:s, s:s, s:o}", "type", type, "reason", reason,
	                                      "message", message));
}

static const char *failing_metric(const json_t *scaled)
{
	const char *name = NULL;
	json_t *health = NULL;
	json_object_foreach(data_get(scaled, "status.health"), name, health)
	{
		if (data_is(health, "status", "Failing"))
			return name;
	}
	return "a trigger";
}

/* The condition in which KEDA or the HPA controller reports an error, or NULL. */
static const json_t *error_of(const struct model_autoscaler *a)
{
	const json_t *ready = step_condition(a->scaled_object, "Ready");
	const json_t *active = step_condition(a->hpa, "ScalingActive");
	const json_t *able = step_condition(a->hpa, "AbleToScale");
	if (step_condition_is(ready, "False") || data_is(ready, "reason", "PartialTriggerError"))
		return ready;
	if (step_condition_is(active, "False") && !data_is(active, "reason", "ScalingDisabled"))
		return active;
	return step_condition_is(able, "False") ? able : NULL;
}

static void add_failure(const struct model_autoscaler *a, const char *owner, json_t *list)
{
	const json_t *error = error_of(a);
	if (a->rival) {
		autofree char *rival = title_of(a->rival);
		add(list, "ScalingFailed", "SeveralAutoscalers",
		    json_sprintf("%s and %s both scale the CNs; delete one", owner, rival));
	} else if (step_condition_is(step_condition(a->scaled_object, "Fallback"), "True")) {
		add(list, "ScalingFailed", "TriggerFailing",
		    json_sprintf(
			    "%s uses its fallback because %s is failing; its Events give the cause",
			    owner, failing_metric(a->scaled_object)));
	} else if (!a->hpa && !data_get(a->owner, "status.conditions.0")) {
		add(list, "ScalingFailed", "NotReconciled",
		    json_sprintf("KEDA has not reconciled %s; check that KEDA is running", owner));
	} else if (error) {
		add(list, "ScalingFailed", "TriggerFailing",
		    json_sprintf("%s: %s: %s", owner, data_text(error, "reason"),
		                 data_text(error, "message")));
	}
}

static void add_owner(const struct model_autoscaler *a, json_t *list)
{
	autofree char *owner = title_of(a->owner);
	const char *paused_by = model_pause_of(a->scaled_object).by;
	add(list, "Autoscaled", data_text(a->owner, "kind"),
	    json_sprintf("%s sets the CN count%s", owner,
	                 a->scales_deployment ? "; it targets the Deployment, so the operator "
	                                        "cannot choose which CN leaves"
	                                      : ""));
	if (paused_by)
		add(list, "ScalingPaused", "HeldByAnnotation",
		    json_sprintf(
			    "%s is set on the ScaledObject: the number of compute nodes is held",
			    paused_by));
	else
		add_failure(a, owner, list);
}

void step_scaling_conditions(const struct step *s, json_t *list)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	const struct model_scaling *m = &s->m->scaling;
	if (s->everyday.hibernating && a->scales_deployment && a->scaled_object &&
	    !model_pause_of(a->scaled_object).by)
		add(list, "ScalingFailed", "Hibernating",
		    json_sprintf("ScaledObject %s targets the Deployment and can restart its CNs; "
		                 "pause it during hibernation",
		                 data_text(a->scaled_object, "metadata.name")));
	if (!s->m->part[MODEL_CN].present || s->everyday.hibernating)
		return;
	if (a->owner)
		add_owner(a, list);
	else if (m->enabled)
		add(list, "Autoscaled", "Operator",
		    json_sprintf("the operator sets the CN count%s",
		                 a->scaled_object ? " until KEDA reconciles the ScaledObject"
		                                  : ""));
	if (m->enabled && (json_array_size(m->triggers) || m->behavior) &&
	    (!a->owner || a->foreign))
		add(list, "KedaSettingsIgnored", a->foreign ? "OtherAutoscaler" : "NoKeda",
		    json_string("roostAutoscaling.keda.triggers and behavior apply only while KEDA "
		                "runs the operator's ScaledObject"));
}
