#include "operator/plan/everyday/lost.h"

#include "lib/data/json.h"

#define COMPONENT "metadata.labels.app\\.kubernetes\\.io/component"

enum { GRACE_S = 30 };

bool step_looks_abandoned(const json_t *pod)
{
	return step_condition_is(step_condition(pod, "Ready"), "False") &&
	       step_condition_is(step_condition(pod, "ContainersReady"), "True") &&
	       !data_get(pod, "spec.readinessGates");
}

/* The verdict on a Node may be seconds old, or inferred from one pod whose Ready condition the kubelet has failed to restore. */
static const json_t *lost_node_in(const json_t *world, const json_t *pod)
{
	const json_t *node = json_object_get(json_object_get(world, "lost_nodes"),
	                                     data_text(pod, "spec.nodeName"));
	if (step_condition_is(step_condition(pod, "Ready"), "True"))
		return NULL;
	return !data_get_bool(node, "inferred", false) || step_looks_abandoned(pod) ? node : NULL;
}

const json_t *step_lost_node(const struct step *s, const json_t *pod)
{
	return lost_node_in(s->world, pod);
}

static bool is_stateless(const json_t *pod)
{
	return data_is(pod, COMPONENT, "cn") || data_is(pod, COMPONENT, "fe-proxy");
}

static bool is_leaving(const json_t *pod)
{
	return data_get_str(pod, "metadata.deletionTimestamp") != NULL;
}

/* Until then an ended pod explains why the cluster is not ready. */
static bool is_replaced(const json_t *world, const json_t *ended)
{
	const char *component = data_text(ended, COMPONENT), *key = NULL;
	json_t *object = NULL;
	int64_t missing = 0;
	json_object_foreach(json_object_get(world, "objects"), key, object)
	{
		if (data_is(object, "kind", "Deployment") &&
		    data_is(data_get(object, "spec.template"), COMPONENT, component))
			missing = data_get_int(object, "spec.replicas", 1);
	}
	DATA_EACH(pod, json_object_get(world, "pods"))
		missing -= data_is(pod, COMPONENT, component) && step_pod_ready(pod);
	return missing <= 0;
}

static bool has_ended(const json_t *pod)
{
	return data_is(pod, "status.phase", "Failed") || data_is(pod, "status.phase", "Succeeded");
}

json_t *step_without_past_pods(const json_t *world)
{
	json_t *copy = json_copy((json_t *)world), *present = json_array(), *past = json_array();
	DATA_EACH(pod, json_object_get(world, "pods")) {
		bool over = is_stateless(pod) && ((is_leaving(pod) && lost_node_in(world, pod)) ||
		                                  (has_ended(pod) && is_replaced(world, pod)));
		json_array_append(over ? past : present, pod);
	}
	json_object_set_new(copy, "pods", present);
	json_object_set_new(copy, "past_pods", past);
	return copy;
}

static void remove_pod(struct step *s, const json_t *pod, const char *reason, const char *why)
{
	const char *name = data_text(pod, "metadata.name");
	if (s->everyday.paused)
		return;
	json_array_append_new(s->writes,
	                      json_pack("{s:s, s:s, s:s, s:s, s:i, s:s}", "verb", "drain", "kind",
	                                "Pod", "name", name, "uid", data_text(pod, "metadata.uid"),
	                                "grace_s", GRACE_S, "why", why));
	step_event(s, "Warning", reason, "pod %s is replaced: %s", name, why);
	json_object_set_new(json_array_get(s->events, json_array_size(s->events) - 1), "of_write",
	                    json_true());
}

/* If no FE works either, the fault may be the control plane's, and the pods may be well. */
static bool some_fe_works(const struct step *s)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_pod_role(s, pod) == MODEL_FE && step_pod_ready(pod))
			return true;
	return step_fe(s) != NULL;
}

void step_lost(struct step *s)
{
	DATA_EACH(pod, json_object_get(s->world, "past_pods")) {
		const char *message = data_get_str(pod, "status.message");
		if (!is_leaving(pod))
			remove_pod(s, pod, "PodEnded", message ? message : "it has ended");
	}
	DATA_EACH(pod, json_object_get(s->world, "pods")) {
		const json_t *node = step_lost_node(s, pod);
		if (!node)
			continue;
		const char *zone = data_text(node, "zone");
		autofree char *why =
			xasprintf("Node %s%s%s does not respond", data_text(pod, "spec.nodeName"),
		                  *zone ? " in zone " : "", zone);
		step_trouble(s, "NodeLost", "pod %s: %s", data_text(pod, "metadata.name"), why);
		if (is_stateless(pod) && some_fe_works(s))
			remove_pod(s, pod, "NodeLost", why);
	}
}
