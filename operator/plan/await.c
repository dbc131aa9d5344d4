/* Explains why a role is not ready although its pods exist. Pure. */
#include <stdio.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum { ASK_SOON_MS = 1000, NAMES_MAX = 200, JOIN_MS = 60000 };

/* ---- pods that keep the old template ---- */
static void add_name(char *list, const char *name)
{
	size_t used = strlen(list);
	if (used < NAMES_MAX - 64)
		snprintf(list + used, NAMES_MAX - used, "%s%s", used ? ", " : "", name);
}

/* Names of the role's pods that its set no longer makes so. */
static void old_pods(const struct step *s, enum model_role role, const json_t *live, char *list)
{
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		if (step_ordinal(s, role, pod) >= 0 && step_is_stale(pod, live))
			add_name(list, data_get_str(pod, "metadata.name"));
	}
}

static bool report_old(struct step *s, enum model_role role, const json_t *live)
{
	const json_t *strategy = s->m->part[role].update_strategy;
	const char *type = data_get_str(strategy, "type");
	int64_t partition = data_get_int(strategy, "rollingUpdate.partition", 0);
	char list[NAMES_MAX] = "";
	old_pods(s, role, live, list);
	if (!list[0])
		return false;
	if (type && strcmp(type, "OnDelete") == 0)
		step_wait(s,
		          "%s: updateStrategy is OnDelete, so the change waits for you to "
		          "delete %s",
		          MODEL_ROLE_NAME[role], list);
	else if (partition > 0)
		step_wait(s,
		          "%s: updateStrategy.rollingUpdate.partition is %lld, and below it %s "
		          "keep the old template",
		          MODEL_ROLE_NAME[role], (long long)partition, list);
	else
		step_wait(s, "%s: %s still to be replaced", MODEL_ROLE_NAME[role], list);
	return true;
}

/* ---- what the FE makes of them ---- */
static int64_t alive(const json_t *rows)
{
	size_t i;
	const json_t *r;
	int64_t n = 0;
	json_array_foreach((json_t *)(uintptr_t)rows, i, r) n += data_get_bool(r, "alive", false);
	return n;
}

/* A node under a name that is none of ours counts too. */
static bool is_seen(const struct step *s, const json_t *pod, const json_t *rows, int64_t ready)
{
	const json_t *row = step_row_of(s, rows, data_text(pod, "metadata.name"));
	return step_sees_alive(s, pod, row) || (!row && alive(rows) >= ready);
}

bool step_fe_misses(const struct step *s, const json_t *pod)
{
	const enum model_role role = step_pod_role(s, pod);
	const json_t *rows = json_object_get(step_fe(s), role == MODEL_BE ? "backends" : "nodes");
	int64_t ready = 0;
	if (!rows || !step_pod_ready(pod))
		return false;
	DATA_EACH(other, json_object_get(s->world, "pods"))
		ready += step_pod_role(s, other) == role && step_pod_ready(other);
	return !is_seen(s, pod, rows, ready);
}

bool step_fe_lost(const struct step *s, const json_t *pod)
{
	return s->now_ms - data_get_int(pod, "seen_ms", s->now_ms) > JOIN_MS &&
	       step_fe_misses(s, pod);
}

bool step_unusable(struct step *s, enum model_role role, const char *const *ready, size_t n)
{
	const json_t *fe = json_object_get(s->world, "fe");
	const json_t *rows = json_object_get(fe, role == MODEL_BE ? "backends" : "nodes");
	/* A pod that changes in any other way is as good as it was. */
	bool was = step_condition_is(step_condition(s->m->cr, "Ready"), "True");
	if (role == MODEL_FE || s->everyday.hibernating)
		return false;
	for (size_t i = 0; rows && data_get_bool(fe, "ok", false) && i < n; i++) {
		const json_t *pod = step_pod_named(s, ready[i]);
		bool asked = was || data_get_int(fe, "at_ms", 0) >= data_get_int(pod, "seen_ms", 0);
		if (asked && is_seen(s, pod, rows, (int64_t)n))
			continue;
		step_ask(s, ASK_SOON_MS);
		/* step_health() reports a lost BE, also during a rollout. */
		if (role == MODEL_CN && step_fe_lost(s, pod))
			step_trouble(s, "NotAlive",
			             "pod %s is ready, and the FE does not see it alive: it "
			             "cannot reach it, or knows it by another address",
			             ready[i]);
		step_wait(s,
		          asked ? "%s: the FE does not see %s alive yet"
		                : "%s: asking the FE whether it sees %s",
		          MODEL_ROLE_NAME[role], ready[i]);
		return true;
	}
	return role == MODEL_BE && step_await_replicas(s);
}

/* ---- all of it ---- */
void step_await(struct step *s, enum model_role role, const char *const *ready, size_t n,
                const char *missing)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	const char *name = MODEL_ROLE_NAME[role];
	int64_t want = s->everyday.hibernating ? 0 : s->m->part[role].replicas;
	if ((int64_t)n < want)
		step_wait(s, "%s: %zu of %lld pods are ready%s%s", name, n, (long long)want,
		          missing ? "; next is " : "", missing ? missing : "");
	else if ((int64_t)n > want)
		step_wait(s, "%s: %zu pods are ready, %lld are wanted", name, n, (long long)want);
	else if (live && report_old(s, role, live))
		return;
	else if (missing)
		step_wait(s, "%s: %s is there besides the %lld that are wanted", name, missing,
		          (long long)want);
	else if (!step_unusable(s, role, ready, n))
		step_wait(s, "%s: Kubernetes has yet to take the change up", name);
}
