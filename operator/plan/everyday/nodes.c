/* Compute nodes and the machines below them.
 *
 * A machine that is about to go (spot interruption, its Node or NodeClaim being deleted): its CN is replaced at once
 * (step_replace_detached()), and takes queries for as long as they can finish. It is then deleted, tells its FE that it drains, and
 * leaves the catalog like any other that went. A machine that has come: its startup taint goes when its compute node
 * serves. do-not-disrupt is set only while queries run there, so that Karpenter may tidy up at any other time.
 *
 * In a planned disruption the CN serves on, and step_surge() starts its replacement first. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/model/live.h"
#include "operator/plan/step_priv.h"

/* A spot notice gives 120 s, less its delivery. */
enum { SPOT_GRACE_S = 110, FINISH_MIN_S = 10 };
#define DO_NOT_DISRUPT "karpenter.sh/do-not-disrupt"
#define NOTICED_AT "roost.io/noticed-at"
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

static void annotate(struct step *s, const json_t *pod, const char *key, const char *value)
{
	json_t *w = write_of("annotate", "Pod", data_get_str(pod, "metadata.name"));
	json_object_set_new(w, "uid", json_string(data_get_str(pod, "metadata.uid")));
	json_object_set_new(w, "key", json_string(key));
	json_object_set_new(w, "value", value ? json_string(value) : json_null());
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
	annotate(s, pod, DO_NOT_DISRUPT, shall ? "true" : NULL);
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

static const char *notice_of(const struct step *s, const json_t *pod)
{
	const json_t *node = node_of(s, pod);
	return came_after(pod, data_get_str(node, "notice_since")) ? NULL
	                                                           : data_get_str(node, "notice");
}

/* A taint has no time, so the pod records when the operator first saw the notice. */
static int64_t noticed_at(const struct step *s, const json_t *pod)
{
	int64_t given = step_time_of(node_of(s, pod), "notice_at");
	int64_t seen = step_time_of(pod, "metadata.annotations.roost\\.io/noticed-at");
	seen = seen < 0 ? s->now_ms : seen;
	return given >= 0 && given < seen ? given : seen;
}

/* Only Roost's FE reports how long queries take, and retries the tasks of those that take longer. */
int64_t step_notice_left_ms(const struct step *s, const json_t *pod)
{
	const json_t *load = s->m->warehouse ? NULL : data_get(step_fe(s), "load");
	if (!notice_of(s, pod) || !s->m->engine || !load || !step_pod_ready(pod) ||
	    !data_get(pod, "metadata.labels.pod-template-hash") ||
	    !step_takes_work(step_fe(s), data_text(pod, "status.podIP")))
		return 0;
	double finish_s = 2 * data_get_num(load, "cn.service_time_s.p95",
	                                   data_get_num(load, "service_time_s.p95", SPOT_GRACE_S));
	if (finish_s >= (double)SPOT_GRACE_S)
		return 0;
	finish_s = finish_s < (double)FINISH_MIN_S ? (double)FINISH_MIN_S : finish_s;
	int64_t left_ms = noticed_at(s, pod) + (int64_t)(((double)SPOT_GRACE_S - finish_s) * 1000) -
	                  s->now_ms;
	return left_ms > 0 ? left_ms : 0;
}

static void handle_notice(struct step *s, const json_t *pod)
{
	const json_t *annotations = data_get(pod, "metadata.annotations");
	int64_t left_ms = step_notice_left_ms(s, pod);
	if (left_ms == 0) {
		leave(s, pod, data_text(pod, "spec.nodeName"), notice_of(s, pod));
		return;
	}
	/* Karpenter would evict it at once. */
	if (!json_object_get(annotations, DO_NOT_DISRUPT))
		annotate(s, pod, DO_NOT_DISRUPT, "true");
	if (!json_object_get(annotations, NOTICED_AT)) {
		char at[CLOCK_RFC3339_MAX];
		clock_rfc3339(noticed_at(s, pod), at);
		annotate(s, pod, NOTICED_AT, at);
	}
	step_requeue(s, left_ms);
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
		const char *why = notice_of(s, pod);
		bool leaving = data_get_str(pod, "metadata.deletionTimestamp") != NULL;
		if (!node || step_pod_role(s, pod) != MODEL_CN)
			continue;
		if (data_get_str(node, "notice"))
			s->everyday.scale_in_paused = true;
		if (!leaving && is_asked_to_move(s, pod) && attracts_replacements(s, node))
			annotate(s, pod, STAYS, "true");
		/* A pod that leaves before it served must not keep its machine from being judged. */
		if (!why && (leaving || step_pod_ready(pod)))
			untaint(s, name, node);
		if (why && !leaving)
			handle_notice(s, pod);
		else if (!leaving && data_get_bool(node, "karpenter", false))
			protect(s, fe, pod);
	}
}
