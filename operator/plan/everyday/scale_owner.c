/* The owner of the CN count, and the conditions that report it. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

/* Errors that pass by themselves: a rejection lasts until KEDA's retry, a metric's error until the next sync of the HPA. */
enum { REJECTION_PATIENCE_MS = 5000, ERROR_PATIENCE_MS = 20000 };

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

void step_pause_misdirected(struct step *s)
{
	const char *key = NULL;
	json_t *object = NULL;
	json_object_foreach(json_object_get(s->world, "objects"), key, object)
	{
		const char *set = data_text(object, "spec.scaleTargetRef.name");
		if (!data_is(object, "kind", KUBE_SCALED_OBJECT.kind) ||
		    !data_is(object, "spec.scaleTargetRef.kind", "StatefulSet") ||
		    str_ends(str_of(set), "-cn") || model_pause_of(object).by ||
		    !step_is_ours(s, step_live_kind(s, "StatefulSet", set)))
			continue;
		json_array_append_new(s->writes,
		                      json_pack("{s:s, s:s, s:s, s:s, s:s, s:s}", "verb",
		                                "annotate", "kind", KUBE_SCALED_OBJECT.kind, "name",
		                                data_text(object, "metadata.name"), "uid",
		                                data_text(object, "metadata.uid"), "key",
		                                MODEL_PAUSED, "value", "true"));
	}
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

/* ---- ScalingFailed ---- */
static void add_misdirected(const struct step *s, json_t *list)
{
	const json_t *object = s->everyday.autoscaler.misdirected;
	const char *set = data_text(object, "spec.scaleTargetRef.name");
	const json_t *live = step_live_kind(s, "StatefulSet", set);
	/* The CNs are a Deployment, so their StatefulSet usually does not exist. */
	bool cns = str_ends(str_of(set), "-cn") && s->m->part[MODEL_CN].present;
	if (!object || (!cns && !step_is_ours(s, live)))
		return;
	autofree char *title = title_of(object);
	add(list, "ScalingFailed", "UnsupportedTarget",
	    cns ? json_sprintf("%s targets the StatefulSet %s, but the CNs run in a Deployment; "
	                       "target the %s",
	                       title, set,
	                       s->m->warehouse ? "StarRocksWarehouse" : "StarRocksCluster")
	        : json_sprintf("%s targets the StatefulSet %s, whose pods hold data%s; delete it. "
	                       "To scale BEs, create one that targets a RoostBackendPool",
	                       title, set,
	                       model_pause_of(object).by ? ", so it is kept paused" : ""));
}

/* KEDA writes its status before it creates the HPA. */
static bool lacks_hpa(struct step *s)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	if (a->hpa || json_object_get(json_object_get(s->world, "refused"), KUBE_HPA.kind))
		return false;
	int64_t left_ms = step_time_of(a->scaled_object, "metadata.creationTimestamp") +
	                  ERROR_PATIENCE_MS - s->now_ms;
	if (left_ms > 0)
		step_requeue(s, left_ms);
	return left_ms <= 0;
}

static void add_failure(struct step *s, json_t *list)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	const struct model_pool pool = { s->m->ns, s->m->name, s->m->uid };
	const json_t *error = model_autoscaler_error(a);
	autofree char *owner = title_of(a->owner ? a->owner : a->scaled_object);
	if (a->rival) {
		autofree char *rival = title_of(a->rival);
		add(list, "ScalingFailed", "SeveralAutoscalers",
		    json_sprintf("%s and %s both scale the CNs; delete one", owner, rival));
	} else if (a->rejection) {
		add(list, "ScalingFailed", "ScaledObjectRejected",
		    json_sprintf("KEDA rejects %s; check roostAutoscaling.keda: %s", owner,
		                 data_text(a->rejection, "message")));
	} else if (step_condition_is(step_condition(a->scaled_object, "Fallback"), "True")) {
		add(list, "ScalingFailed", "TriggerFailing",
		    json_sprintf(
			    "%s uses its fallback because %s is failing; its Events give the cause",
			    owner, failing_metric(a->scaled_object)));
	} else if (error) {
		add(list, "ScalingFailed", "TriggerFailing",
		    json_sprintf("%s: %s: %s", owner, data_text(error, "reason"),
		                 data_text(error, "message")));
	} else if (a->stalled ? lacks_hpa(s)
	                      : !a->hpa && !data_get(a->owner, "status.conditions.0")) {
		add(list, "ScalingFailed", "NotReconciled",
		    json_sprintf("KEDA has not reconciled %s; check that KEDA is running", owner));
	} else if (s->m->scaling.enabled && model_ignores_queue(a, &pool)) {
		add(list, "ScalingFailed", "QueueIgnored",
		    json_sprintf(
			    "%s does not read the query queue, so waiting queries get no CN "
			    "despite roostAutoscaling; delete it and use "
			    "roostAutoscaling.keda.triggers, or add the scaler's trigger to it",
			    owner));
	}
}

/* ---- all conditions ---- */
static void add_owner(const struct step *s, json_t *list)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	autofree char *owner = title_of(a->owner);
	if (a->owner)
		add(list, "Autoscaled", data_text(a->owner, "kind"),
		    json_sprintf("%s sets the CN count%s", owner,
		                 a->scales_deployment
		                         ? "; it targets the Deployment, so the operator "
		                           "cannot choose which CN leaves"
		                         : ""));
	else if (s->m->scaling.enabled)
		add(list, "Autoscaled", "Operator",
		    json_sprintf("the operator sets the CN count%s",
		                 a->scaled_object ? " until KEDA reconciles the ScaledObject"
		                                  : ""));
}

static void add_cn_conditions(struct step *s, json_t *list)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	const struct model_scaling *m = &s->m->scaling;
	const char *paused_by = model_pause_of(a->scaled_object).by;
	if (s->everyday.hibernating && a->scales_deployment && a->scaled_object && !paused_by)
		add(list, "ScalingFailed", "Hibernating",
		    json_sprintf("ScaledObject %s targets the Deployment and can restart its CNs; "
		                 "pause it during hibernation",
		                 data_text(a->scaled_object, "metadata.name")));
	if (!s->m->part[MODEL_CN].present || s->everyday.hibernating)
		return;
	add_owner(s, list);
	if (paused_by)
		add(list, "ScalingPaused", "HeldByAnnotation",
		    json_sprintf(
			    "%s is set on the ScaledObject: the number of compute nodes is held",
			    paused_by));
	else if (a->owner || a->rejection)
		add_failure(s, list);
	else if (m->enabled && data_get_str(s->world, "queue_unknown"))
		add(list, "ScalingFailed", "QueueUnknown",
		    json_sprintf("the CN count does not change, because the queue is unknown: %s",
		                 data_text(s->world, "queue_unknown")));
	if (!paused_by && model_pause_of(a->scaled_object).out)
		add(list, "ScalingPaused", "HeldByAnnotation",
		    json_string(MODEL_PAUSED
		                "-scale-out is set on the ScaledObject: no CN is added"));
	if (m->enabled && (json_array_size(m->triggers) || m->behavior) &&
	    (!a->owner || a->foreign) && !a->rejection)
		add(list, "KedaSettingsIgnored", a->foreign ? "OtherAutoscaler" : "NoKeda",
		    json_string("roostAutoscaling.keda.triggers and behavior apply only while KEDA "
		                "runs the operator's ScaledObject"));
}

static const json_t *failure_in(const json_t *list)
{
	DATA_EACH(condition, list)
		if (data_is(condition, "type", "ScalingFailed"))
			return condition;
	return NULL;
}

void step_scaling_conditions(struct step *s, json_t *list)
{
	add_cn_conditions(s, list);
	if (!failure_in(list))
		add_misdirected(s, list);
	const char *forecast_error = data_get_str(s->world, "forecast_error");
	if (!failure_in(list) && forecast_error && s->m->scaling.enabled)
		add(list, "ScalingFailed", "ForecastInvalid",
		    json_sprintf("the CNs follow only the queue, because the scaler cannot read "
		                 "the calendar: %s",
		                 forecast_error));
}

/* ---- Degraded ---- */
static bool has_ready_cn(const struct step *s)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_pod_role(s, pod) == MODEL_CN && step_pod_ready(pod))
			return true;
	return false;
}

/* Since when an error has been KEDA's own. A trigger also fails while the queue is unknown, as when the FE starts, and one on CPU or
 * memory does until the first CN runs. */
static int64_t blamed_since(const struct step *s, int64_t failed_ms)
{
	const json_t *error = model_autoscaler_error(&s->everyday.autoscaler);
	int64_t known_ms = data_get_int(s->world, "wanted.since_ms", 0);
	if (s->now_ms - data_get_int(s->world, "wanted.at_ms", 0) > STEP_WISH_FRESH_MS ||
	    (str_ends(str_of(data_text(error, "reason")), "ResourceMetric") && !has_ready_cn(s)))
		return s->now_ms;
	return known_ms > failed_ms ? known_ms : failed_ms;
}

void step_scaling_trouble(struct step *s, const json_t *list)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	const json_t *failure = failure_in(list);
	const char *message = data_text(failure, "message");
	if (!a->stalled || !failure || data_is(failure, "reason", "UnsupportedTarget"))
		return;
	int64_t since =
		step_time_of(step_condition(s->m->cr, "ScalingFailed"), "lastTransitionTime");
	since = since < 0 ? s->now_ms : since;
	int64_t due_ms = a->rejection ? since + REJECTION_PATIENCE_MS
	                              : blamed_since(s, since) + ERROR_PATIENCE_MS +
	                                        1000 * s->m->scaling.poll_s;
	if (due_ms <= s->now_ms) {
		step_trouble(s, a->rejection ? "ScaledObjectRejected" : "AutoscalerFailing",
		             "the operator scales out in place of KEDA. %s", message);
		return;
	}
	if (a->rejection)
		step_wait(s, "%s", message);
	step_requeue(s, due_ms - s->now_ms);
}
