/* The switches that a person turns: pause, hibernation, the maintenance window. Pure. */
#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/plan/change/data_volumes.h"
#include "operator/plan/change/level.h"
#include "operator/plan/change/repair.h"
#include "operator/plan/everyday/root.h"

#define NOTE "hibernatedReplicas"
static const char *const status_key[MODEL_ROLES] = { "starRocksFeStatus", "starRocksBeStatus",
	                                             "starRocksCnStatus" };
enum { DAY_MIN = 24 * 60, LOOK_DAYS = 8, MIN_MS = 60000 };

void step_switches(struct step *s)
{
	const json_t *cr = s->m->cr;
	s->everyday.paused = model_says(cr, "roost.io/paused");
	s->everyday.hibernating = data_get_bool(cr, "spec.hibernate", false);
	s->everyday.resuming = !s->everyday.hibernating &&
	                       step_condition_is(step_condition(cr, "Hibernated"), "True");
}

/* ---- pause ---- */
/* What is not done is not told as done. */
static void untell(struct step *s)
{
	static const char *const done[] = { "ReplicasPutBack", "ClaimForgotten", "Fenced",
		                            "Unfenced" };
	for (size_t i = json_array_size(s->events); i > 0; i--) {
		const char *why = data_get_str(json_array_get(s->events, i - 1), "reason");
		for (size_t k = 0; why && k < ARRAY_LEN(done); k++) {
			if (strcmp(why, done[k]) != 0)
				continue;
			json_array_remove(s->events, i - 1);
			break;
		}
	}
}

void step_pause(struct step *s)
{
	size_t n = json_array_size(s->writes) + json_array_size(s->intents);
	if (!s->everyday.paused)
		return;
	untell(s);
	json_array_clear(s->writes);
	json_array_clear(s->intents);
	if (n == 0)
		return;
	/* What waits for a person comes before what waits for pods. */
	s->waiting[0] = '\0';
	step_wait(s, "paused: changes wait until the annotation roost.io/paused is removed");
}

/* ---- hibernation ---- */
static bool has_pods(const struct step *s, enum model_role role)
{
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		if (step_pod_role(s, pod) == role)
			return true;
	}
	return false;
}

/* How many there were when they were stopped: they hold the catalog and the data, whatever the CR says when they wake up.
 * Only with all of them back can those that are too many leave by the book. */
static int64_t noted(const struct step *s, enum model_role role)
{
	autofree char *path = xasprintf("status.%s." NOTE, status_key[role]);
	return role == MODEL_CN ? 0 : data_get_int(s->m->cr, path, 0);
}

/* Whether the role asks for pods and they are all ready. */
static bool all_back(const struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	int64_t n = s->m->part[role].replicas;
	n = noted(s, role) > n ? noted(s, role) : n;
	return !s->m->part[role].present || n == 0 ||
	       (live && data_get_int(live, "spec.replicas", 1) >= n &&
	        data_get_int(live, "status.readyReplicas", 0) >= n);
}

void step_rest_status(const struct step *s, json_t *status)
{
	for (int r = MODEL_FE; r < MODEL_CN; r++) {
		json_t *part = json_object_get(status, status_key[r]);
		int64_t have = step_live_replicas(s, (enum model_role)r, 0);
		int64_t n =
			s->everyday.hibernating && have > 0 ? have : noted(s, (enum model_role)r);
		if (part && n > 0 &&
		    (s->everyday.hibernating || (s->everyday.resuming && have == 0)))
			json_object_set_new(part, NOTE, json_integer(n));
	}
}

/* A set without pods forgets its working revision, so all of them would resume with the failing template. */
static bool awaits_rollout(struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	if (!step_is_halted(live) || !step_is_rolling(s, role, live))
		return false;
	step_wait(s, "hibernating: %s pods stop once their rollout is no longer halted",
	          MODEL_ROLE_NAME[role]);
	return true;
}

/* CN first, then BE, then FE: nobody is asked by a node that is still there. */
static int64_t going_to_sleep(struct step *s, enum model_role role)
{
	static const enum model_role before[MODEL_ROLES][2] = {
		[MODEL_FE] = { MODEL_CN, MODEL_BE },
		[MODEL_BE] = { MODEL_CN, MODEL_CN },
		[MODEL_CN] = { MODEL_ROLES, MODEL_ROLES },
	};
	int64_t have = step_live_replicas(s, role, 0);
	for (int i = 0; i < 2; i++) {
		enum model_role first = before[role][i];
		if (first != MODEL_ROLES && has_pods(s, first)) {
			step_wait(s, "hibernating: %s pods stop first", MODEL_ROLE_NAME[first]);
			return have;
		}
	}
	if (step_data_stays_awake(s, role) || awaits_rollout(s, role))
		return have;
	if (role != MODEL_CN && have > 0 && noted(s, role) != have) {
		step_wait(s, "hibernating: the number of %s pods is noted first",
		          MODEL_ROLE_NAME[role]);
		autofree char *unkept = xasprintf("%s." NOTE, status_key[role]);
		if (data_get(json_object_get(s->world, "unkept"), unkept))
			step_trouble(
				s, "OldCrd",
				"status.%s is not kept by the API server: the CRDs are older than "
				"the operator; nothing is stopped before they are applied anew",
				unkept);
		step_requeue(s, STEP_NOTED_MS);
		return have;
	}
	if (has_pods(s, role))
		step_wait(s, "hibernating: %s pods stop", MODEL_ROLE_NAME[role]);
	return 0;
}

int64_t step_rest_replicas(struct step *s, enum model_role role)
{
	int64_t have = step_live_replicas(s, role, 0);
	if (s->everyday.hibernating)
		return going_to_sleep(s, role);
	/* Back in the other order; a set that was never stopped is left alone. */
	if (!s->everyday.resuming || have > 0)
		return -1;
	for (int r = MODEL_FE; r < (int)role; r++) {
		if (!all_back(s, (enum model_role)r)) {
			step_wait(s, "resuming: %s before %s", MODEL_ROLE_NAME[r],
			          MODEL_ROLE_NAME[role]);
			return 0;
		}
	}
	return noted(s, role) > s->m->part[role].replicas ? noted(s, role) : -1;
}

static bool all_asked_for(const struct step *s)
{
	for (int r = 0; r < MODEL_ROLES; r++)
		if (s->m->part[r].present &&
		    (s->m->part[r].replicas > 0 || noted(s, (enum model_role)r) > 0) &&
		    step_live_replicas(s, (enum model_role)r, 0) == 0)
			return false;
	return true;
}

static bool any_pod(const struct step *s)
{
	size_t i;
	const json_t *pod;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		const char *component =
			data_get_str(pod, "metadata.labels.app\\.kubernetes\\.io/component");
		if (component && strcmp(component, "fe-proxy") == 0)
			return true;
	}
	for (int r = 0; r < MODEL_ROLES; r++)
		if (has_pods(s, (enum model_role)r))
			return true;
	return step_observer_pods(s);
}

/* ---- the window ---- */
static const char *const day_names[] = { "Sun", "Mon", "Tue", "Wed", "Thu", "Fri", "Sat" };

static bool day_allowed(const json_t *days, int64_t day)
{
	size_t i;
	const json_t *d;
	if (json_array_size(days) == 0)
		return true;
	json_array_foreach((json_t *)(uintptr_t)days, i, d)
	{
		/* The first of January 1970 was a Thursday. */
		const char *name = json_string_value(d);
		if (name && strcmp(name, day_names[(day + 4) % 7]) == 0)
			return true;
	}
	return false;
}

/* "HH:MM" in minutes; -1 when it is none. */
static int64_t minutes_of(const char *text)
{
	int64_t h = 0, m = 0;
	if (!text || strlen(text) != 5 || text[2] != ':' ||
	    str_to_i64((struct str){ text, 2 }, &h) < 0 ||
	    str_to_i64((struct str){ text + 3, 2 }, &m) < 0 || h < 0 || h > 23 || m < 0 || m > 59)
		return -1;
	return h * 60 + m;
}

bool step_window_closed(const json_t *window, int64_t now_ms, int64_t *ret_opens_ms)
{
	const char *zone = data_get_str(window, "timeZone");
	const json_t *days = json_object_get(window, "days");
	int64_t start = minutes_of(data_get_str(window, "start"));
	int64_t length = data_get_int(window, "durationMinutes", 0);
	int64_t shift = 0;
	if (zone && (*zone == '+' || *zone == '-') && minutes_of(zone + 1) >= 0)
		shift = (*zone == '-' ? -1 : 1) * minutes_of(zone + 1);
	/* What cannot be read holds nothing back: the schema refuses it. */
	if (!json_is_object(window) || start < 0 || length <= 0)
		return false;
	int64_t now = now_ms / MIN_MS + shift, today = now / DAY_MIN;
	for (int64_t day = today - LOOK_DAYS; day <= today; day++) {
		int64_t at = day * DAY_MIN + start;
		if (day_allowed(days, day) && at <= now && now < at + length)
			return false;
	}
	for (int64_t day = today; day <= today + LOOK_DAYS; day++) {
		int64_t at = day * DAY_MIN + start;
		if (!day_allowed(days, day) || at <= now)
			continue;
		*ret_opens_ms = (at - shift) * MIN_MS;
		return true;
	}
	return false;
}

/* Whether pods have to wait for the window; says so of the set. */
bool step_window_waits(struct step *s, const json_t *live)
{
	const json_t *window = data_get(s->m->cr, "spec.maintenanceWindow");
	const char *name = data_get_str(live, "metadata.name");
	int64_t opens = 0;
	/* A set without a ready pod has nothing to lose, nor has a cluster that rejects clients. */
	if (!json_is_object(window) || !name || data_is(step_fe(s), "restore", "awaited") ||
	    data_get_int(live, "status.readyReplicas", 0) == 0 ||
	    !step_window_closed(window, s->now_ms, &opens))
		return false;
	size_t used = strlen(s->everyday.held);
	snprintf(s->everyday.held + used, sizeof(s->everyday.held) - used, "%s%s", used ? ", " : "",
	         name);
	s->everyday.held_until_ms = opens;
	step_requeue(s, opens - s->now_ms + 1);
	return true;
}

bool step_window_holds(struct step *s, const json_t *live, const json_t *desired)
{
	int64_t n = data_get_int(desired, "spec.replicas", 0);
	if (!json_is_object(data_get(s->m->cr, "spec.maintenanceWindow")) ||
	    !step_template_differs(desired, live) || !step_window_waits(s, live))
		return false;
	step_scale(s, live, n);
	return true;
}

/* ---- the root password ---- */
void step_password(struct step *s)
{
	const json_t *fe = json_object_get(s->world, "fe");
	const char *error = data_get_str(fe, "error");
	if (data_get_bool(fe, "rotated", false))
		step_event(s, "Normal", "RootPasswordChanged",
		           "root's password is now the one of the Secret");
	if (data_get_bool(fe, "denied", false))
		step_trouble(s, "RootPasswordRefused", "%s", error ? error : "access denied");
}

void step_tls(struct step *s)
{
	const json_t *fe = json_object_get(s->world, "fe");
	const char *error = data_get_str(fe, "error");
	if ((s->m->tls || json_is_object(data_get(s->m->cr, "spec.tls"))) &&
	    data_get_bool(fe, "tls_refused", false))
		step_trouble(s, "TlsRefused", "%s", error ? error : "no trusted TLS");
}

/* ---- what the CRD takes and nothing serves yet ---- */
void step_not_built(struct step *s)
{
	if (s->m->engine && s->m->part[MODEL_FE].observers > 0)
		step_trouble(s, "NotBuilt",
		             "spec.starRocksFeSpec.observers: Roost's engine has no observers yet");
}

/* ---- what the status says of them ---- */
static void add(json_t *list, const char *type, const char *reason, const char *message)
{
	json_array_append_new(list, json_pack("{s:s, s:s, s:s}", "type", type, "reason", reason,
	                                      "message", message));
}

static void add_failed_user(const struct step *s, json_t *list)
{
	DATA_EACH(user, data_get(s->m->cr, "status.users")) {
		if (!data_get(user, "reason"))
			continue;
		add(list, "UserNotAdded", data_text(user, "reason"), data_text(user, "message"));
		return;
	}
}

json_t *step_switch_conditions(struct step *s)
{
	json_t *list = json_array();
	if (s->everyday.held[0]) {
		char at[CLOCK_RFC3339_MAX];
		clock_rfc3339(s->everyday.held_until_ms, at);
		memcpy(at + 19, "Z", 2);
		step_wait(s,
		          "%s: a change that restarts pods waits for the maintenance "
		          "window at %s",
		          s->everyday.held, at);
	}
	if (s->everyday.paused)
		add(list, "Paused", "Paused",
		    "roost.io/paused is true: nothing is written but this status");
	autofree char *root = step_root_sql(s);
	if (root)
		add(list, "RootSql", "SqlUserRefused", root);
	autofree char *open = step_root_warning(s);
	if (open)
		add(list, "RootWithoutPassword", "NoPassword", open);
	add_failed_user(s, list);
	autofree char *ephemeral = step_ephemeral_data(s);
	if (ephemeral)
		add(list, "EphemeralData", "NoPersistentVolume", ephemeral);
	autofree char *held = step_level_held(s);
	if (held)
		add(list, "FeatureLevelHeld", "Held", held);
	autofree char *off = step_queue_off(s);
	if (off)
		add(list, "QueryQueueOff", "QueueOff", off);
	const char *unlimited = step_queue_unlimited(s), *kept = step_last_node_kept(s);
	if (unlimited)
		add(list, "QueryQueueUnlimited", "NoLimit", unlimited);
	if (kept)
		add(list, "ComputeNodeKept", "NoBackends", kept);
	const char *rival = data_get_str(s->world, "rival");
	if (rival) {
		autofree char *text =
			xasprintf("%s is written by field manager " MODEL_UPSTREAM_MANAGER
		                  " again and again: upstream's operator serves this cluster as "
		                  "well; stop one "
		                  "of the two",
		                  rival);
		add(list, "AnotherOperator", "FieldsTakenBack", text);
		step_requeue(s, MIN_MS);
	}
	step_scaling_conditions(s, list);
	if (s->without[0])
		add(list, "RightsMissing", "Forbidden", s->without);
	if (s->everyday.fenced[0]) {
		autofree char *text = xasprintf("out of service and kept: %s", s->everyday.fenced);
		add(list, "Fenced", "Fenced", text);
	}
	if (s->everyday.hibernating && !any_pod(s)) {
		s->everyday.asleep = true;
		add(list, "Hibernated", "Hibernated",
		    "spec.hibernate is true: no pods run, every volume is kept");
	} else if (s->everyday.hibernating) {
		add(list, "Hibernated", "Hibernating", "spec.hibernate is true: the pods stop");
	} else if (s->everyday.resuming && !all_asked_for(s)) {
		add(list, "Hibernated", "Resuming", "FE, BE and CN come back in this order");
	}
	return list;
}
