/* Compute nodes and the machines below them.
 *
 * A machine that is about to go (spot interruption, its Node or NodeClaim being deleted): its pods are
 * deleted now, with 110 seconds to finish, before an eviction or the end of the machine takes them. The ReplicaSet makes
 * the replacement at once, since a pod that is leaving does not count; the node itself tells its FE that it drains, and
 * leaves the catalog like any other that went. A machine that has come: its startup taint goes when its compute node
 * serves. do-not-disrupt is set only while queries run there, so that Karpenter may tidy up at any other time.
 *
 * In a planned disruption the CN serves on, and step_surge() starts its replacement first. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/model/live.h"
#include "operator/plan/step_priv.h"

enum { SPOT_GRACE_S = 110 };
#define DO_NOT_DISRUPT "karpenter.sh/do-not-disrupt"
#define STAYS "roost.io/stays-on-node"

static json_t *write_of(const char *verb, const char *kind, const char *name)
{
	return json_pack("{s:s, s:s, s:s}", "verb", verb, "kind", kind, "name", name);
}

static void leave(struct step *s, const json_t *pod, const char *node, const char *why)
{
	const char *name = data_get_str(pod, "metadata.name");
	int64_t grace = data_get_int(pod, "spec.terminationGracePeriodSeconds", SPOT_GRACE_S);
	json_t *w = write_of("drain", "Pod", name);
	json_object_set_new(w, "uid", json_string(data_get_str(pod, "metadata.uid")));
	json_object_set_new(w, "grace_s",
	                    json_integer(grace < SPOT_GRACE_S ? grace : SPOT_GRACE_S));
	json_object_set_new(w, "why", json_sprintf("node %s: %s", node, why));
	json_array_append_new(s->writes, w);
	step_wait(s, "%s leaves its node: %s", name, why);
}

static void untaint(struct step *s, const char *name, const json_t *node)
{
	json_t *left = model_taints_left(json_object_get(node, "taints"));
	if (!left)
		return;
	json_t *w = write_of("taints", "Node", name);
	json_object_set_new(w, "version", json_string(data_get_str(node, "version")));
	json_object_set_new(w, "taints", left);
	json_array_append_new(s->writes, w);
}

static void annotate(struct step *s, const json_t *pod, const char *key, bool set)
{
	json_t *w = write_of("annotate", "Pod", data_get_str(pod, "metadata.name"));
	json_object_set_new(w, "uid", json_string(data_get_str(pod, "metadata.uid")));
	json_object_set_new(w, "key", json_string(key));
	json_object_set_new(w, "value", set ? json_string("true") : json_null());
	json_array_append_new(s->writes, w);
}

static void protect(struct step *s, const json_t *fe, const json_t *pod)
{
	const char *ip = data_get_str(pod, "status.podIP");
	bool is = data_get_str(pod, "metadata.annotations.karpenter\\.sh/do-not-disrupt") != NULL;
	bool shall = fe && ip && step_running_on(fe, ip) > 0;
	/* What the CR itself asks for is not ours to take. */
	if (!fe || !ip || is == shall ||
	    data_get(s->m->part[MODEL_CN].spec, "annotations.karpenter\\.sh/do-not-disrupt"))
		return;
	annotate(s, pod, DO_NOT_DISRUPT, shall);
}

/* Nobody taints a machine that an Event alone speaks of, so the replacement may land there: driven away again and again, it
 * would never serve. */
static bool came_after(const json_t *pod, const char *since)
{
	return since && strcmp(data_text(pod, "metadata.creationTimestamp"), since) > 0;
}

static const json_t *node_of(const struct step *s, const json_t *pod)
{
	return json_object_get(json_object_get(s->world, "nodes"), data_text(pod, "spec.nodeName"));
}

/* A replacement is often created within the second of the recommendation. */
bool step_is_needless_replacement(const struct step *s, const json_t *pod)
{
	const char *since = data_get_str(node_of(s, pod), "planned_since");
	return since && strcmp(data_text(pod, "metadata.creationTimestamp"), since) >= 0;
}

static bool tolerates(const json_t *pod, const char *taint)
{
	DATA_EACH(t, data_get(pod, "spec.tolerations"))
		if ((!*data_text(t, "key") || data_is(t, "key", taint)) &&
		    (!*data_text(t, "effect") || data_is(t, "effect", "NoSchedule")))
			return true;
	return false;
}

static bool is_asked_to_move(const struct step *s, const json_t *pod)
{
	const char *why = data_get_str(node_of(s, pod), "planned");
	if (!data_get(node_of(s, pod), "planned_since"))
		return why && !tolerates(pod, why);
	return !step_is_needless_replacement(s, pod) &&
	       !json_object_get(data_get(pod, "metadata.annotations"), STAYS);
}

/* A replacement on the same machine would only trade a warm cache for a cold one. */
static bool attracts_replacements(const struct step *s, const json_t *node)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (node_of(s, pod) == node && step_pod_role(s, pod) == MODEL_CN &&
		    step_is_needless_replacement(s, pod))
			return true;
	return false;
}

bool step_is_retiring(const struct step *s, const json_t *pod)
{
	const json_t *node = node_of(s, pod);
	return is_asked_to_move(s, pod) && !attracts_replacements(s, node);
}

void step_nodes(struct step *s)
{
	const json_t *nodes = json_object_get(s->world, "nodes");
	const json_t *fe = step_fe(s);
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const char *name = data_get_str(pod, "spec.nodeName");
		const json_t *node = name ? json_object_get(nodes, name) : NULL;
		const char *why = data_get_str(node, "notice");
		bool leaving = data_get_str(pod, "metadata.deletionTimestamp") != NULL;
		if (!node || step_pod_role(s, pod) != MODEL_CN)
			continue;
		if (why)
			s->everyday.scale_in_paused = true;
		if (why && came_after(pod, data_get_str(node, "notice_since")))
			why = NULL;
		if (!leaving && is_asked_to_move(s, pod) && attracts_replacements(s, node))
			annotate(s, pod, STAYS, true);
		/* A pod that leaves before it served must not keep its machine from being judged. */
		if (!why && (leaving || step_pod_ready(pod)))
			untaint(s, name, node);
		if (why && !leaving)
			leave(s, pod, name, why);
		else if (!leaving && data_get_bool(node, "karpenter", false))
			protect(s, fe, pod);
	}
}
