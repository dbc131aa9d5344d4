/* The status of a cluster: upstream's fields, and conditions that name what is to blame. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "operator/model/live.h"
#include "operator/plan/everyday/health.h"
#include "operator/plan/everyday/restore.h"

static const char *const status_key[MODEL_ROLES] = { "starRocksFeStatus", "starRocksBeStatus",
	                                             "starRocksCnStatus" };

/* ---- one role ---- */
static int by_name(const void *a, const void *b)
{
	return strcmp(*(const char *const *)a, *(const char *const *)b);
}

static void put_names(json_t *out, const char *key, const char **names, size_t n)
{
	if (n == 0)
		return;
	json_t *list = json_array();
	qsort(names, n, sizeof(*names), by_name);
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, json_string(names[i]));
	json_object_set_new(out, key, list);
}

typedef VEC(const char *) names_t;

struct count {
	names_t ready, creating, failed;
	struct blame blame;
	char blamed[256]; /* the pod */
};

static void blame_pod(struct step *s, const json_t *pod, const char *name, struct count *c)
{
	if (!step_pod_blame(pod, s->now_ms, &c->blame) && !step_warned(s, pod, &c->blame))
		return;
	int64_t patience_ms = step_boot_patience_ms(s, pod, &c->blame);
	if (patience_ms == 0) {
		snprintf(c->blamed, sizeof(c->blamed), "%s", name);
		return;
	}
	step_wait(s, "pod %s waits for a machine: %s", name, c->blame.message);
	step_requeue(s, patience_ms);
	c->blame.reason[0] = '\0';
}

static void count_pods(struct step *s, enum model_role role, struct count *c)
{
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const char *name = data_get_str(pod, "metadata.name");
		const char *phase = data_get_str(pod, "status.phase");
		if (!name || step_pod_role(s, pod) != role)
			continue;
		if (step_pod_ready(pod))
			vec_push(&c->ready, name);
		else if (phase && strcmp(phase, "Failed") == 0)
			vec_push(&c->failed, name);
		else
			vec_push(&c->creating, name);
		if (!c->blame.reason[0])
			blame_pod(s, pod, name, c);
	}
}

static bool set_settled(const struct step *s, enum model_role role, const struct count *c)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	int64_t n = s->everyday.hibernating ? 0 : s->m->part[role].replicas;
	return live && data_get_int(live, "spec.replicas", 1) == n &&
	       data_get_int(live, "status.observedGeneration", -1) >=
	               data_get_int(live, "metadata.generation", 0) &&
	       data_get_int(live, "status.replicas", 0) == n &&
	       data_get_int(live, "status.updatedReplicas", 0) >= n && (int64_t)c->ready.n == n &&
	       c->creating.n == 0 && c->failed.n == 0;
}

/* The number that an HPA compares with: the CR's own as long as the Deployment has not taken it over, since
 * an HPA that still reads the old number writes it back. For that reason an autoscaler is not shown surge pods either. */
static int64_t scale_replicas(const struct step *s)
{
	const json_t *live = step_live(s, RENDER_CN_SET);
	int64_t want = s->m->part[MODEL_CN].replicas;
	if (!live || s->everyday.autoscaler.owner ||
	    data_get_int(live, "spec.replicas", 1) != want ||
	    data_get_int(live, "status.observedGeneration", -1) <
	            data_get_int(live, "metadata.generation", 0))
		return want;
	return data_get_int(live, "status.replicas", 0);
}

static void cn_fields(const struct step *s, json_t *out)
{
	autofree char *selector = render_selector(s->m->name, MODEL_CN);
	json_object_set_new(out, "replicas", json_integer(scale_replicas(s)));
	json_object_set_new(out, "selector", json_string(selector));
	if (s->m->hpa) {
		autofree char *name = render_object_name(s->m->name, RENDER_CN_HPA);
		json_object_set_new(out, "horizontalScaler",
		                    json_pack("{s:s, s:s}", "name", name, "version", "v2"));
	}
}

/* The scaler reads them here, so that it need not watch the Service. Defaults are left out. */
static void fe_ports(const struct step *s, json_t *out)
{
	const json_t *service = step_live(s, RENDER_FE_SERVICE);
	int query = model_service_port(service, "query", render_fe_query_port(s->m));
	int http = model_service_port(service, "http", render_fe_http_port(s->m));
	if (query != 9030)
		json_object_set_new(out, "queryPort", json_integer(query));
	if (http != 8030)
		json_object_set_new(out, "httpPort", json_integer(http));
}

/* Pods that could not be made at all: a Deployment has a condition for it, a StatefulSet only Events. */
static void set_failure(struct step *s, enum model_role role)
{
	const json_t *set = step_live(s, RENDER_ROLE_SET(role));
	const json_t *c = step_condition(set, "ReplicaFailure");
	const json_t *late = step_condition(set, "Progressing");
	const char *message = data_get_str(c, "message");
	const char *reason = data_get_str(c, "reason");
	const char *late_reason = data_get_str(late, "reason");
	struct blame b = { 0 };
	if (step_condition_is(c, "True"))
		step_trouble(s, step_failure_reason(reason ? reason : "ReplicaFailure", message),
		             "%s", message ? message : "pods cannot be created");
	else if (step_warned(s, set, &b))
		step_trouble(s, b.reason, "%s", b.message);
	if (step_condition_is(late, "False") && late_reason)
		step_trouble(s, late_reason, "%s", data_get_str(late, "message"));
}

/* *ret_running: whether the role is all there. */
static json_t *role_status(struct step *s, enum model_role role, const char **ret_phase)
{
	struct count c = { 0 };
	json_t *out = json_object();
	autofree char *set = render_object_name(s->m->name, RENDER_ROLE_SET(role));
	autofree char *service =
		render_object_name(s->m->name, (enum render_object)(RENDER_ROLE_FIRST(role) + 1));
	count_pods(s, role, &c);
	const char *phase = "reconciling";
	const char *missing = c.creating.n ? c.creating.v[0] : c.failed.n ? c.failed.v[0] : NULL;
	if (c.failed.n > 0)
		phase = "failed";
	else if (set_settled(s, role, &c) && !step_unusable(s, role, c.ready.v, c.ready.n))
		phase = "running";
	json_object_set_new(out, "phase", json_string(phase));
	json_object_set_new(out, "serviceName", json_string(service));
	json_object_set_new(out, "resourceNames", json_pack("[s]", set));
	if (c.blame.reason[0]) {
		json_object_set_new(
			out, "reason",
			json_sprintf("pod %s: %s: %s", c.blamed, c.blame.reason, c.blame.message));
		step_trouble(s, c.blame.reason, "pod %s: %s", c.blamed, c.blame.message);
	}
	if (c.blame.again_ms)
		step_requeue(s, c.blame.again_ms);
	set_failure(s, role);
	put_names(out, "runningInstances", c.ready.v, c.ready.n);
	put_names(out, "creatingInstances", c.creating.v, c.creating.n);
	put_names(out, "failedInstances", c.failed.v, c.failed.n);
	if (role == MODEL_CN)
		cn_fields(s, out);
	if (role == MODEL_FE)
		fe_ports(s, out);
	if (strcmp(phase, "running") != 0)
		step_await(s, role, c.ready.v, c.ready.n, missing);
	vec_free(&c.ready);
	vec_free(&c.creating);
	vec_free(&c.failed);
	*ret_phase = phase;
	return out;
}

/* ---- conditions ---- */
/* A message that was cut inside a character would not be JSON. */
static json_t *message_json(const char *message)
{
	size_t n = strlen(message);
	json_t *j = NULL;
	for (size_t cut = 0; !j && cut <= 3 && cut <= n; cut++)
		j = json_stringn(message, n - cut);
	return j ? j : json_string("(a message that is not UTF-8)");
}

static void condition(json_t *list, const json_t *before, int64_t now, int64_t generation,
                      const char *type, bool status, const char *reason, const char *message)
{
	const char *value = status ? "True" : "False";
	char at[CLOCK_RFC3339_MAX];
	const char *since = NULL;
	size_t i;
	const json_t *c;
	json_array_foreach((json_t *)(uintptr_t)before, i, c)
	{
		const char *t = data_get_str(c, "type");
		const char *v = data_get_str(c, "status");
		if (t && v && strcmp(t, type) == 0 && strcmp(v, value) == 0)
			since = data_get_str(c, "lastTransitionTime");
	}
	if (!since) {
		/* Kubernetes' Time has whole seconds. */
		clock_rfc3339(now / 1000 * 1000, at);
		memcpy(at + 19, "Z", 2);
		since = at;
	}
	json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:o, s:s, s:I}", "type", type,
	                                      "status", value, "reason", reason, "message",
	                                      message_json(message), "lastTransitionTime", since,
	                                      "observedGeneration", (json_int_t)generation));
}

/* What is waited for, and since when it has been just that: the condition's own time is that of the first wait. */
static char *waiting_since(const json_t *before, const char *waiting, int64_t now)
{
	char at[CLOCK_RFC3339_MAX];
	size_t i, n = strlen(waiting);
	const json_t *c;
	json_array_foreach((json_t *)(uintptr_t)before, i, c)
	{
		const char *type = data_get_str(c, "type"), *was = data_get_str(c, "message");
		if (type && was && strcmp(type, "Progressing") == 0 &&
		    strncmp(was, waiting, n) == 0 && strncmp(was + n, " (since ", 8) == 0)
			return xstrdup(was);
	}
	clock_rfc3339(now / 1000 * 1000, at);
	return xasprintf("%s (since %.19sZ)", waiting, at);
}

/* Troubles that time may mend by itself; of the others kstatus (Flux, Argo CD) is told that waiting is no use. */
static bool transient(const char *reason)
{
	static const char *const list[] = {
		"Unschedulable",     "ProbeFailing",   "QuotaExceeded",      "FailedCreate",
		"ErrImagePull",      "FailedMount",    "FailedAttachVolume", "ProvisioningFailed",
		"NotAlive",          "SchedulerError", "NodeLost",           "Evicted",
		"AutoscalerFailing", "NoStorageClass", "CredentialsRefused", "BucketUnreachable"
	};
	for (size_t i = 0; i < ARRAY_LEN(list); i++)
		if (strcmp(list[i], reason) == 0)
			return true;
	return false;
}

/* switches: more conditions that are true, may be NULL; asleep: no pods, by wish: who waits for Ready (Flux) has what was asked for. */
static json_t *conditions(const json_t *cr, int64_t now, int64_t generation, const char *reason,
                          const char *message, const char *waiting, const json_t *switches,
                          bool asleep)
{
	size_t i;
	const json_t *c;
	const json_t *before = data_get(cr, "status.conditions");
	json_t *list = json_array();
	bool degraded = reason[0], progressing = waiting[0];
	bool ready = !degraded && !progressing;
	const char *why = degraded      ? reason
	                  : progressing ? "Progressing"
	                  : asleep      ? "Hibernated"
	                                : "Running";
	const char *text = degraded      ? message
	                   : progressing ? waiting
	                   : asleep      ? "no pods run, by wish"
	                                 : "all nodes are ready";
	condition(list, before, now, generation, "Ready", ready, why, text);
	autofree char *since = progressing ? waiting_since(before, waiting, now) : xstrdup("");
	condition(list, before, now, generation, "Progressing", progressing,
	          progressing ? "Waiting" : "Settled", since);
	condition(list, before, now, generation, "Degraded", degraded,
	          degraded ? reason : "AsExpected", degraded ? message : "");
	if (degraded && !transient(reason))
		condition(list, before, now, generation, "Stalled", true, reason, message);
	json_array_foreach((json_t *)(uintptr_t)switches, i, c)
	{
		condition(list, before, now, generation, data_get_str(c, "type"), true,
		          data_get_str(c, "reason"), data_get_str(c, "message"));
	}
	return list;
}

/* ---- the columns of kubectl get ---- */
static const char *main_reason(const json_t *status)
{
	static const char *const faults[] = { "Degraded", "BackupFailing", "ScalingFailed" };
	for (size_t i = 0; i < ARRAY_LEN(faults); i++) {
		const json_t *c = step_condition_in(status, faults[i]);
		if (step_condition_is(c, "True"))
			return data_text(c, "reason");
	}
	return data_text(step_condition_in(status, "Ready"), "reason");
}

static json_t *summary(const struct step *s, const json_t *status)
{
	json_t *out = json_pack("{s:s}", "reason", main_reason(status));
	for (int r = 0; r < MODEL_ROLES; r++) {
		const json_t *role = json_object_get(status, status_key[r]);
		const int64_t desired = s->everyday.hibernating ? 0 : s->m->part[r].replicas;
		if (role)
			json_object_set_new(out, MODEL_ROLE_NAME[r],
			                    json_sprintf("%zu/%lld",
			                                 json_array_size(json_object_get(
								 role, "runningInstances")),
			                                 (long long)desired));
	}
	return out;
}

/* ---- all of it ---- */
static void take_problem(struct step *s)
{
	const json_t *p = json_object_get(s->world, "problem");
	const char *reason = data_get_str(p, "reason");
	const char *message = data_get_str(p, "message");
	if (reason && message)
		step_trouble(s, reason, "%s", message);
}

json_t *step_status(struct step *s)
{
	json_t *status = json_object();
	const char *phase = "running";
	const json_t *recovery = data_get(s->m->cr, "status.disasterRecoveryStatus");
	const json_t *users = data_get(s->m->cr, "status.users");
	_cleanup_json_ json_t *switches = step_switch_conditions(s);
	take_problem(s);
	step_ignored(s);
	if (data_get_bool(s->world, "unwritten", false))
		step_wait(s, "changes are on their way to the API server");
	for (int r = 0; r < MODEL_ROLES; r++) {
		const char *role_phase = NULL;
		if (!s->m->part[r].present)
			continue;
		json_object_set_new(status, status_key[r],
		                    role_status(s, (enum model_role)r, &role_phase));
		if (strcmp(phase, "running") == 0 || strcmp(role_phase, "failed") == 0)
			phase = role_phase;
	}
	step_restore(s, switches);
	step_health(s, switches);
	step_scaling_trouble(s, switches);
	if (recovery)
		json_object_set_new(status, "disasterRecoveryStatus", json_deep_copy(recovery));
	if (users) /* act/users.c writes it */
		json_object_set_new(status, "users", json_deep_copy(users));
	json_object_set_new(status, "phase", json_string(phase));
	if (s->reason[0])
		json_object_set_new(status, "reason",
		                    json_sprintf("%s: %s", s->reason, s->message));
	json_object_set_new(status, "observedGeneration", json_integer(s->m->generation));
	json_object_set_new(status, "conditions",
	                    conditions(s->m->cr, s->now_ms, s->m->generation, s->reason, s->message,
	                               s->waiting, switches, s->everyday.asleep));
	json_object_set_new(status, "summary", summary(s, status));
	return status;
}

json_t *step_status_invalid(const json_t *world, const char *message)
{
	const json_t *cr = json_object_get(world, "cr");
	const json_t *before = json_object_get(cr, "status");
	int64_t generation = data_get_int(cr, "metadata.generation", 0);
	json_t *status = json_is_object(before) ? json_deep_copy(before) : json_object();
	json_object_set_new(status, "phase", json_string("failed"));
	json_object_set_new(status, "reason", json_sprintf("InvalidSpec: %s", message));
	json_object_set_new(status, "observedGeneration", json_integer(generation));
	json_object_set_new(status, "conditions",
	                    conditions(cr, data_get_int(world, "now_ms", 0), generation,
	                               "InvalidSpec", message, "", NULL, false));
	(void)data_set(status, "summary.reason", json_string(main_reason(status)));
	return status;
}
