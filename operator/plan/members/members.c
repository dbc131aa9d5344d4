/* Membership: who a pod is to the FE, how many compute nodes there may be, and which nodes the FE must forget.
 *
 * Rows of the FE: backends {host, port, alive, decommissioned, tablets}, nodes (compute nodes) {host, port,
 * alive, warehouse, running}; load.nodes {address, running, draining}. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/model/live.h"
#include "operator/plan/step_priv.h"

enum { ASK_SOON_MS = 1000, LOAD_FRESH_MS = 2000, LOAD_PATIENCE_MS = 10000 };

/* ---- who is who ---- */
static bool host_is_pod(const char *host, const char *pod)
{
	size_t n = strlen(pod);
	return strncmp(host, pod, n) == 0 && (host[n] == '.' || host[n] == '\0');
}

const json_t *step_pod_named(const struct step *s, const char *name)
{
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const char *n = data_get_str(pod, "metadata.name");
		if (n && strcmp(n, name) == 0)
			return pod;
	}
	return NULL;
}

const json_t *step_row_of(const struct step *s, const json_t *rows, const char *pod)
{
	const char *ip = data_get_str(step_pod_named(s, pod), "status.podIP");
	size_t i;
	const json_t *r;
	json_array_foreach((json_t *)(uintptr_t)rows, i, r)
	{
		const char *host = data_get_str(r, "host");
		if (host && (host_is_pod(host, pod) || (ip && strcmp(host, ip) == 0)))
			return r;
	}
	return NULL;
}

bool step_answer_covers(struct step *s, const char *name)
{
	const json_t *pod = step_pod_named(s, name);
	int64_t ready = 0, made = 0;
	const char *since = data_get_str(step_condition(pod, "Ready"), "lastTransitionTime");
	const char *created = data_get_str(pod, "metadata.creationTimestamp");
	if (since)
		(void)clock_from_rfc3339(since, &ready);
	if (created)
		(void)clock_from_rfc3339(created, &made);
	/* They have whole seconds. */
	if (data_get_int(step_fe(s), "at_ms", 0) >= (ready > made ? ready : made) + 1000)
		return true;
	step_wait(s, "%s is to leave: asking the FE whether it has joined", name);
	step_ask(s, ASK_SOON_MS);
	return false;
}

static bool is_address(const char *host)
{
	return strchr(host, ':') || host[strspn(host, "0123456789.")] == '\0';
}

const char *step_stranger(const struct step *s, const json_t *rows)
{
	size_t i, j;
	const json_t *r, *pod;
	json_array_foreach((json_t *)(uintptr_t)rows, i, r)
	{
		const char *host = data_get_str(r, "host");
		bool known = !host || !is_address(host);
		json_array_foreach(json_object_get(s->world, "pods"), j, pod)
		{
			const char *ip = data_get_str(pod, "status.podIP");
			known = known || (ip && strcmp(ip, host) == 0);
		}
		if (!known)
			return host;
	}
	return NULL;
}

/* StarRocks wants the warehouse named where it has warehouses; Roost's engine has one pool and no such words. */
json_t *step_intent(struct step *s, const char *act, const json_t *row)
{
	const char *warehouse = s->m->engine ? NULL : data_get_str(row, "warehouse");
	json_t *intent = json_pack("{s:s, s:s, s:I, s:I, s:s*}", "do", act, "host",
	                           data_get_str(row, "host"), "port",
	                           (json_int_t)data_get_int(row, "port", 0), "generation",
	                           (json_int_t)s->m->generation, "warehouse", warehouse);
	json_array_append_new(s->intents, intent);
	step_ask(s, ASK_SOON_MS);
	return intent;
}

/* ---- CN ---- */
/* Returns the replica count that an autoscaler starts from if that exceeds the spec's, and otherwise -1. A manifest that enables
 * autoscaling usually omits the count, which the CRD then defaults to 1. */
static int64_t inherited_replicas(const struct step *s, int64_t want)
{
	const int64_t live = step_live_replicas(s, MODEL_CN, 0);
	const bool edited =
		data_get_int(s->m->cr, "status.observedGeneration", -1) < s->m->generation;
	const bool under_way = step_condition_is(step_condition(s->m->cr, "Autoscaled"), "True") ||
	                       data_get(s->m->cr, "status.starRocksCnStatus.drain");
	if (live == 0 || (under_way && want != 1))
		return -1;
	/* Replacements of disrupted CNs can double the live count without any edit. */
	if (!edited && live <= 2 * want)
		return -1;
	const int64_t least = s->m->scaling.enabled ? s->m->scaling.min : 0;
	const int64_t kept = live > least ? live : least;
	return kept > want ? kept : -1;
}

/* While an autoscaler owns the number, only /scale may say it: a manifest that is applied again must not. The
 * last such number is in the status; who wrote the present one is in the CR (observe/store.c). */
static int64_t owned_replicas(struct step *s)
{
	int64_t want = s->m->part[MODEL_CN].replicas;
	int64_t last = data_get_int(s->m->cr, "status.starRocksCnStatus.lastScale", -1);
	const char *by = data_get_str(s->m->cr, "metadata.roostScaledBy");
	s->members.last_scale = -1;
	/* The spec decides, because an autoscaler is deleted only after the manifest that replaces it with a fixed count. */
	if (!s->m->scaling.enabled && !s->m->hpa)
		return want;
	if (by && !*by && last < 0 && want == 1) /* the default of the CRD, which nobody said */
		by = NULL;
	if (!by && last < 0)
		last = inherited_replicas(s, want);
	if (by || last < 0) {
		s->members.last_scale = by ? want : -1;
		return want;
	}
	if (s->m->scaling.enabled && !s->everyday.autoscaler.owner) {
		last = last < s->m->scaling.min ? s->m->scaling.min : last;
		last = last > s->m->scaling.max ? s->m->scaling.max : last;
	}
	s->members.last_scale = last;
	if (last == want)
		return want;
	json_array_append_new(s->writes,
	                      json_pack("{s:s, s:s, s:s, s:I, s:s*}", "verb", "scale", "kind",
	                                s->m->warehouse ? s->m->owner_kind : "StarRocksCluster",
	                                "name", s->m->warehouse ? s->m->owner_name : s->m->name,
	                                "replicas", (json_int_t)last, "version", s->m->version));
	step_event(s, "Normal", "ReplicasPutBack",
	           "spec.%s.replicas was set to %lld while an autoscaler owns it; it is %lld "
	           "again",
	           s->m->warehouse ? "template" : "starRocksCnSpec", (long long)want,
	           (long long)last);
	return last;
}

int64_t step_cn_replicas(struct step *s)
{
	if (s->everyday.autoscaler.scales_deployment)
		return s->m->part[MODEL_CN].replicas;
	int64_t want = owned_replicas(s);
	want += step_surge(s, want);
	int64_t have = step_live_replicas(s, MODEL_CN, want);
	const json_t *fe = json_object_get(s->world, "fe");
	bool fresh = data_get_bool(fe, "ok", false) &&
	             s->now_ms - data_get_int(fe, "at_ms", 0) <= LOAD_FRESH_MS;
	if (want >= have) {
		step_stay(s, want, fresh);
		return want;
	}
	/* An FE that does not answer must not hold compute nodes for ever: it runs nothing on them. */
	bool silent = !data_get_bool(fe, "ok", false) &&
	              s->now_ms - data_get_int(fe, "since_ms", 0) > LOAD_PATIENCE_MS;
	if (fresh || (fe && silent))
		return step_leave(s, fresh ? fe : NULL, want, have);
	s->members.drain = json_deep_copy(data_get(s->m->cr, "status.starRocksCnStatus.drain"));
	step_wait(s, "compute nodes are to leave: asking the FE which run least");
	step_ask(s, 1);
	step_requeue(s, ASK_SOON_MS);
	return have;
}

/* Whether a pod of ours is, or may be, the node. */
static bool claimed(const struct step *s, const char *host)
{
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		if (step_pod_role(s, pod) == MODEL_CN && model_pod_claims(pod, host, s->now_ms))
			return true;
	}
	return false;
}

void step_ghosts(struct step *s)
{
	const json_t *fe = step_fe(s);
	size_t i;
	const json_t *n;
	bool dead = false;
	json_array_foreach(json_object_get(fe, "nodes"), i, n)
	{
		const char *host = data_get_str(n, "host");
		const char *house = data_get_str(n, "warehouse");
		if (!host || (house && *house && strcmp(house, "default_warehouse") != 0))
			continue;
		if (claimed(s, host))
			continue;
		/* A node that still answers is not ours to drop: it may be somebody's by hand. */
		if (data_get_bool(n, "alive", true))
			dead = true;
		else
			step_intent(s, "drop_node", n);
	}
	if (dead)
		step_ask(s, 2 * ASK_SOON_MS);
}

void step_members_status(struct step *s, json_t *status)
{
	json_t *be = json_object_get(status, "starRocksBeStatus");
	json_t *cn = json_object_get(status, "starRocksCnStatus");
	if (be && s->members.decommission)
		json_object_set_new(be, "decommission", TAKE_PTR(s->members.decommission));
	if (be && s->members.be_scaled > 0)
		json_object_set_new(be, "scaledTo", json_integer(s->members.be_scaled));
	if (be && s->members.pool_replicas > 0)
		json_object_set_new(be, "poolReplicas", json_integer(s->members.pool_replicas));
	if (cn)
		json_object_set_new(cn, "desiredReplicas", json_integer(step_report_cn_count(s)));
	if (cn && s->members.last_scale >= 0)
		json_object_set_new(cn, "lastScale", json_integer(s->members.last_scale));
	if (cn && s->members.drain)
		json_object_set_new(cn, "drain", TAKE_PTR(s->members.drain));
	json_decref(s->members.decommission);
	json_decref(s->members.drain);
	s->members.decommission = s->members.drain = NULL;
}
