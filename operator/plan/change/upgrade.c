/* Changing pods in order: which role may take its new template now, and which pod of a StatefulSet is restarted
 * next. While a set changes its strategy is OnDelete and this file restarts its pods one by one (a rolling update
 * goes by ordinals and cannot leave the leader to the end); at rest it is what the CR says. repair.h halts a rollout. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/data/quantity.h"
#include "operator/model/live.h"
#include "operator/plan/change/config_copy.h"
#include "operator/plan/change/data_volumes.h"
#include "operator/plan/change/level.h"
#include "operator/plan/change/repair.h"
#include "operator/plan/everyday/root.h"

enum { VERSION_PARTS = 4, STEP_MS = 2000, ASK_SOON_MS = 1000 };

/* ---- versions ---- */
/* The leading dotted numbers of an image's tag; false when there are not at least two. */
static bool version_of(const char *image, int64_t ret[VERSION_PARTS])
{
	const char *slash = strrchr(image, '/');
	const char *tag = strchr(slash ? slash : image, ':');
	int n = 0;
	memset(ret, 0, VERSION_PARTS * sizeof(*ret));
	tag = tag ? tag + 1 : "";
	tag += *tag == 'v';
	while (n < VERSION_PARTS && *tag >= '0' && *tag <= '9') {
		size_t digits = strspn(tag, "0123456789");
		if (str_to_i64((struct str){ tag, digits }, &ret[n++]) < 0)
			return false;
		tag += digits;
		if (*tag != '.')
			break;
		tag++;
	}
	return n >= 2;
}

int step_version_cmp(const char *a, const char *b)
{
	int64_t va[VERSION_PARTS], vb[VERSION_PARTS];
	if (!version_of(a, va) || !version_of(b, vb))
		return 0;
	for (int i = 0; i < VERSION_PARTS; i++)
		if (va[i] != vb[i])
			return va[i] < vb[i] ? -1 : 1;
	return 0;
}

/* ---- how far a set is ---- */
/* An image that a webhook put in the place of the one that was asked for (a registry of the house) stands for it. */
static const char *asked_image(const struct step *s, const json_t *live, const char *image)
{
	autofree char *key =
		xasprintf("%s/%s", data_get_str(live, "kind"), data_get_str(live, "metadata.name"));
	const json_t *applied = json_object_get(json_object_get(s->world, "applied"), key);
	const char *got = data_get_str(applied, "got"), *asked = data_get_str(applied, "asked");
	return image && got && asked && strcmp(got, image) == 0 ? asked : image;
}

const char *step_live_image(const struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	const char *image = model_set_image(live, MODEL_ROLE_NAME[role]);
	return image ? asked_image(s, live, image) : NULL;
}

static bool observed(const json_t *live)
{
	return data_get_int(live, "status.observedGeneration", 0) >=
	       data_get_int(live, "metadata.generation", 0);
}

int64_t step_ordinal(const struct step *s, enum model_role role, const json_t *pod)
{
	const char *name = data_get_str(pod, "metadata.name");
	autofree char *set = render_object_name(s->m->name, RENDER_ROLE_SET(role));
	size_t n = strlen(set);
	int64_t ordinal = -1;
	if (!name || step_pod_role(s, pod) != role || strncmp(name, set, n) != 0 ||
	    name[n] != '-' || str_to_i64(str_of(name + n + 1), &ordinal) < 0)
		return -1;
	return ordinal;
}

bool step_is_stale(const json_t *pod, const json_t *live)
{
	const char *has = data_get_str(pod, "metadata.labels.controller-revision-hash");
	const char *shall = data_get_str(live, "status.updateRevision");
	return has && shall && strcmp(has, shall) != 0;
}

struct tally {
	int64_t pods, ready, stale, leaving;
	int64_t ready_at_ms; /* the newest change to Ready */
	int64_t available_at_ms; /* when all ready pods have been so for minReadySeconds; 0: none is set */
};

static int64_t ready_since(const json_t *pod)
{
	size_t i;
	const json_t *c;
	int64_t at = 0;
	json_array_foreach(data_get(pod, "status.conditions"), i, c)
	{
		const char *type = data_get_str(c, "type");
		const char *since = data_get_str(c, "lastTransitionTime");
		if (type && since && strcmp(type, "Ready") == 0)
			clock_from_rfc3339(since, &at);
	}
	return at;
}

/* The condition has whole seconds. A node whose clock is ahead does not prolong the wait. */
static int64_t available_at(const json_t *pod, const json_t *live)
{
	int64_t wait_s = data_get_int(live, "spec.minReadySeconds", 0), since = ready_since(pod);
	int64_t seen = data_get_int(pod, "seen_ms", since);
	if (wait_s <= 0 || !step_pod_ready(pod))
		return 0;
	return (since && since < seen ? since : seen) + 1000 * (wait_s + 1);
}

static void tally_of(const struct step *s, enum model_role role, const json_t *live,
                     struct tally *t)
{
	size_t i;
	const json_t *pod;
	*t = (struct tally){ 0 };
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		if (step_ordinal(s, role, pod) < 0)
			continue;
		/* By our own clock where it is known: the API server's may go otherwise. */
		int64_t at = data_get_int(pod, "seen_ms", ready_since(pod));
		t->pods++;
		t->ready += step_pod_ready(pod);
		t->stale += step_is_stale(pod, live);
		t->leaving += data_get_str(pod, "metadata.deletionTimestamp") != NULL;
		t->ready_at_ms = at > t->ready_at_ms ? at : t->ready_at_ms;
		at = available_at(pod, live);
		t->available_at_ms = at > t->available_at_ms ? at : t->available_at_ms;
	}
}

static bool awaits_min_ready(struct step *s, const struct tally *t)
{
	if (t->available_at_ms <= s->now_ms)
		return false;
	step_requeue(s, t->available_at_ms - s->now_ms);
	return true;
}

static bool moving(struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	int64_t n = data_get_int(live, "spec.replicas", 1);
	struct tally t;
	if (!observed(live))
		return true;
	if (role == MODEL_CN)
		return data_get_int(live, "status.updatedReplicas", 0) < n ||
		       data_get_int(live, "status.availableReplicas", 0) < n;
	tally_of(s, role, live, &t);
	if (t.stale > 0 || t.ready < n || awaits_min_ready(s, &t))
		return true;
	if (!step_unseen_pod(s, role))
		return false;
	step_ask(s, ASK_SOON_MS);
	return true;
}

/* ---- order of the roles ---- */
static bool changes(const struct step *s, enum model_role role, int *ret_cmp)
{
	const struct model_part *p = &s->m->part[role];
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	const char *ignored = data_get_str(live, "metadata.annotations.starrocks\\.com/ignored");
	const char *image = step_live_image(s, role);
	if (!p->present || !live || !image || (ignored && strcmp(ignored, "true") == 0))
		return false;
	*ret_cmp = step_version_cmp(p->image, image);
	if (!*ret_cmp && step_level_is_older(s, p->image, image))
		*ret_cmp = -1;
	return strcmp(image, p->image) != 0;
}

void step_order(struct step *s)
{
	static const enum model_role up[] = { MODEL_BE, MODEL_CN, MODEL_FE };
	static const enum model_role down[] = { MODEL_FE, MODEL_CN, MODEL_BE };
	bool change[MODEL_ROLES] = { false }, back = false;
	for (int r = 0; r < MODEL_ROLES; r++) {
		int cmp = 0;
		change[r] = changes(s, (enum model_role)r, &cmp);
		back = back || (change[r] && cmp < 0);
	}
	const enum model_role *order = back ? down : up;
	for (int i = 1; i < MODEL_ROLES; i++) {
		/* An FE that serves nobody cannot be protected by waiting, and the others may need it. */
		if (!change[order[i]] || (order[i] == MODEL_FE && !s->fe_was_up) ||
		    step_undoes_image(s, order[i]))
			continue;
		for (int j = i - 1; j >= 0; j--) {
			const json_t *live = step_live(s, RENDER_ROLE_SET(order[j]));
			if (change[order[j]] ||
			    (live && s->m->part[order[j]].present && moving(s, order[j])))
				s->change.held_by[order[i]] = order[j];
		}
	}
}

/* ---- does the template differ? ---- */
static bool same_quantity(const json_t *a, const json_t *b)
{
	int64_t x = 0, y = 0;
	if (!json_is_string(a) || !json_is_string(b))
		return false;
	return data_quantity(str_of(json_string_value(a)), &x, NULL) == 0 &&
	       data_quantity(str_of(json_string_value(b)), &y, NULL) == 0 && x == y;
}

/* Whether what is desired is there; what the server added besides is its own affair. */
static bool within(const json_t *desired, const json_t *live)
{
	const char *key;
	json_t *value;
	size_t i;
	json_t *d = (json_t *)(uintptr_t)desired;
	bool empty = json_is_null(desired) ||
	             (json_is_object(desired) && json_object_size(desired) == 0) ||
	             (json_is_array(desired) && json_array_size(desired) == 0);
	if (!live)
		return empty || json_is_false(desired);
	if (json_is_object(desired) && json_is_object(live)) {
		json_object_foreach(d, key, value)
		{
			if (!within(value, json_object_get(live, key)))
				return false;
		}
		return true;
	}
	if (json_is_array(desired) && json_is_array(live)) {
		if (json_array_size(desired) != json_array_size(live))
			return false;
		json_array_foreach(d, i, value)
		{
			if (!within(value, json_array_get(live, i)))
				return false;
		}
		return true;
	}
	return json_equal(desired, live) || same_quantity(desired, live);
}

bool step_template_differs(const json_t *desired, const json_t *live)
{
	_cleanup_json_ json_t *d = json_copy(data_get(desired, "spec.template"));
	json_t *metadata = json_copy(json_object_get(d, "metadata"));
	/* The server drops these two of a template. */
	json_object_del(metadata, "name");
	json_object_del(metadata, "namespace");
	json_object_set_new(d, "metadata", metadata);
	return !within(d, data_get(live, "spec.template"));
}

/* ---- one pod after the other ---- */
static bool answer_is_newer(struct step *s, const struct tally *t)
{
	const json_t *fe = step_fe(s);
	/* Conditions have whole seconds. */
	if (fe && data_get_int(fe, "at_ms", 0) >= t->ready_at_ms + 1000)
		return true;
	autofree char *why = step_silence(s);
	step_wait(s, "the next pod restarts once the FE answers%s", why);
	return false;
}

static bool backends_are_well(struct step *s)
{
	const json_t *fe = step_fe(s);
	const char *error = data_get_str(fe, "health_error");
	int64_t bad = data_get_int(fe, "unhealthy", -1);
	size_t i;
	const json_t *pod;
	s->change.want_health = true;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		if (step_ordinal(s, MODEL_BE, pod) < 0)
			continue;
		const char *name = data_get_str(pod, "metadata.name");
		const json_t *row = step_row_of(s, json_object_get(fe, "backends"), name);
		if (!step_sees_alive(s, pod, row)) {
			step_wait(s, "the next backend restarts once the FE sees %s alive", name);
			return false;
		}
	}
	if (bad == 0 || step_predates_health(s))
		return true;
	if (error)
		step_trouble(s, "UpgradeHalted",
		             "the next backend is not restarted: the FE does not say whether "
		             "tablets are short of copies: %s",
		             error);
	else if (bad > 0)
		step_wait(s, "the next backend restarts once %lld tablets have their copies",
		          (long long)bad);
	else
		step_wait(s, "the next backend restarts once the FE tells of its tablets");
	return false;
}

static bool frontends_are_well(struct step *s, int64_t pods)
{
	const json_t *rows = json_object_get(step_fe(s), "frontends");
	struct quorum q;
	step_quorum(rows, NULL, &q);
	const char *unseen = step_unseen_pod(s, MODEL_FE);
	if (unseen) {
		step_wait(s, "the next FE restarts once the leader has a heartbeat from %s",
		          unseen);
		return false;
	}
	if (q.leaders == 1 && q.alive == q.voters && (q.voters >= pods || s->m->engine))
		return true;
	step_wait(s,
	          "the next FE restarts once all FEs are alive and one leads "
	          "(%lld of %lld are)",
	          (long long)q.alive, (long long)q.voters);
	return false;
}

static bool leads(const struct step *s, const json_t *pod)
{
	const json_t *rows = json_object_get(step_fe(s), "frontends");
	const json_t *row = step_row_of(s, rows, data_get_str(pod, "metadata.name"));
	const char *role = data_get_str(row, "role");
	return role && strcmp(role, "LEADER") == 0;
}

/* The highest ordinal first; a leader after all others. */
static const json_t *next_pod(const struct step *s, enum model_role role, const json_t *live)
{
	size_t i;
	const json_t *pod, *best = NULL;
	bool best_leads = false;
	json_array_foreach(json_object_get(s->world, "pods"), i, pod)
	{
		int64_t n = step_ordinal(s, role, pod);
		if (n < 0 || !step_is_stale(pod, live))
			continue;
		bool lead = role == MODEL_FE && leads(s, pod);
		if (best &&
		    (lead > best_leads || (lead == best_leads && n < step_ordinal(s, role, best))))
			continue;
		best = pod;
		best_leads = lead;
	}
	return best;
}

/* The only way to a working pod's restart: every other pod is ready, and the FE has confirmed since that it can be spared. */
static const json_t *spare_pod(struct step *s, enum model_role role, const json_t *live)
{
	struct tally t;
	int64_t n = data_get_int(live, "spec.replicas", 1);
	tally_of(s, role, live, &t);
	if (t.leaving > 0 || t.pods < n) {
		step_wait(s, "%s: %lld of %lld pods have the new template", MODEL_ROLE_NAME[role],
		          (long long)(t.pods - t.stale), (long long)n);
		return NULL;
	}
	if (t.ready < t.pods) {
		step_wait(s, "%s: the change halts until the pods that have it are ready",
		          MODEL_ROLE_NAME[role]);
		return NULL;
	}
	if (t.stale > 0 && awaits_min_ready(s, &t)) {
		step_wait(s,
		          "%s: the next pod restarts once all have been ready for minReadySeconds",
		          MODEL_ROLE_NAME[role]);
		return NULL;
	}
	if (step_window_waits(s, live) || !answer_is_newer(s, &t) ||
	    (role == MODEL_BE ? !backends_are_well(s) : !frontends_are_well(s, n)))
		return NULL;
	const json_t *pod = next_pod(s, role, live);
	return pod && role == MODEL_FE && step_hand_over(s, data_get_str(pod, "metadata.name"))
	               ? NULL
	               : pod;
}

/* A pod is deleted only under the strategy that recreates it with the intended template. */
static void restart_next(struct step *s, enum model_role role, const json_t *live, bool halts)
{
	step_requeue(s, STEP_MS);
	step_ask(s, ASK_SOON_MS);
	if (halts || step_is_halted(live)) {
		const json_t *failed =
			halts && step_is_halted(live) ? step_pod_to_roll_back(s, role, live) : NULL;
		step_wait(s, "%s: the change halts until the pods that have it are ready",
		          MODEL_ROLE_NAME[role]);
		if (failed)
			step_delete(s, "Pod", failed);
		return;
	}
	const json_t *victim = step_pod_to_repair(s, role, live);
	if (!victim && role == MODEL_BE)
		victim = step_lost_backend_to_repair(s, live);
	if (!victim)
		victim = spare_pod(s, role, live);
	if (!victim)
		return;
	step_wait(s, "%s restarts with the new template", data_get_str(victim, "metadata.name"));
	step_delete(s, "Pod", victim);
}

/* ---- a set on its way out ---- */
static bool ours_to_roll(const struct model_part *p)
{
	const char *type = data_get_str(p->update_strategy, "type");
	return (!type || strcmp(type, "RollingUpdate") == 0) &&
	       data_get_int(p->update_strategy, "rollingUpdate.partition", 0) == 0;
}

bool step_is_rolling(const struct step *s, enum model_role role, const json_t *live)
{
	const struct model_part *p = &s->m->part[role];
	if (step_is_halted(live))
		return ours_to_roll(p);
	return data_is(live, "spec.updateStrategy.type", "OnDelete") &&
	       !data_is(p->update_strategy, "type", "OnDelete");
}

/* What differs although it was applied was changed on its way in, by a webhook: that is not ours to change again. */
static bool template_differs(const struct step *s, enum model_role role, const json_t *desired,
                             const json_t *live)
{
	if (!step_template_differs(desired, live))
		return false;
	_cleanup_json_ json_t *by_hand = json_deep_copy(desired);
	const struct step_rollout was = step_rollout_was(live);
	if (step_is_rolling(s, role, live))
		step_set_rollout(by_hand, was);
	else
		step_set_fallback(by_hand, was.fallback);
	return !step_up_to_date(s, by_hand, live) && !step_up_to_date(s, desired, live);
}

/* With OrderedReady, Kubernetes does not replace a pod that is not ready. */
static void repair_single_pod(struct step *s, enum model_role role, const json_t *live)
{
	if (!observed(live) || !step_has_broken_pod(s, role))
		return;
	const json_t *pod = step_pod_to_repair(s, role, live);
	if (pod)
		step_delete(s, "Pod", pod);
}

static void choose_strategy(struct step *s, enum model_role role, const json_t *live,
                            json_t *desired)
{
	struct tally t;
	if (!ours_to_roll(&s->m->part[role]))
		return;
	bool differs = template_differs(s, role, desired, live);
	if (data_get_int(live, "spec.replicas", 1) <= 1) {
		if (!differs)
			repair_single_pod(s, role, live);
		return;
	}
	struct step_rollout next =
		observed(live) ? step_rollout_now(s, role, live) : step_rollout_was(live);
	next.halts = next.halts && !differs;
	tally_of(s, role, live, &t);
	/* The new revision becomes the current one only when all its pods are ready. Until then a further edit needs the fallback. */
	const bool needs_fallback = next.fallback &&
	                            !data_is(live, "status.updateRevision", next.fallback) &&
	                            !step_has_broken_pod(s, role);
	const bool last_starts = needs_fallback && t.ready < data_get_int(live, "spec.replicas", 1);
	const bool unfinished = t.stale > 0 || next.halts || last_starts || !observed(live);
	if (!differs && !(step_is_rolling(s, role, live) && unfinished)) {
		/* A pod may restart before the StatefulSet controller has seen all of them ready. */
		if (needs_fallback && data_is(live, STEP_FALLBACK, next.fallback))
			step_set_fallback(desired, next.fallback);
		return;
	}
	step_set_rollout(desired, next);
	if (!differs && observed(live))
		restart_next(s, role, live, next.halts);
}

/* A set that is made anew around its pods may bring another template: they are replaced in order then, too. */
static void choose_first_strategy(const struct step *s, enum model_role role, json_t *desired)
{
	struct tally t;
	tally_of(s, role, NULL, &t);
	if (role != MODEL_CN && t.pods > 1 && ours_to_roll(&s->m->part[role]))
		data_set(desired, "spec.updateStrategy", json_pack("{s:s}", "type", "OnDelete"));
}

void step_scale(struct step *s, const json_t *live, int64_t replicas)
{
	if (data_get_int(live, "spec.replicas", 1) == replicas)
		return;
	json_array_append_new(s->writes, json_pack("{s:s, s:s, s:s, s:I, s:s*}", "verb", "scale",
	                                           "kind", data_text(live, "kind"), "name",
	                                           data_text(live, "metadata.name"), "replicas",
	                                           (json_int_t)replicas, "version",
	                                           data_get_str(live, "metadata.resourceVersion")));
}

void step_only_replicas(struct step *s, const json_t *live, const json_t *desired)
{
	step_requeue(s, STEP_MS);
	step_scale(s, live, data_get_int(desired, "spec.replicas", 0));
}

/* Whether a new template may be a repair, and restarts no working pod that would not restart anyway. */
static bool may_repair(const struct step *s, enum model_role role, const json_t *live)
{
	bool harmless = role == MODEL_CN ? data_get_int(live, "status.updatedReplicas", 0) <
	                                           data_get_int(live, "status.replicas", 0)
	                                 : ours_to_roll(&s->m->part[role]) &&
	                                           data_get_int(live, "spec.replicas", 1) > 1;
	return harmless && step_has_failed_pod(s, role);
}

void step_tell_order(struct step *s)
{
	for (int r = 0; r < MODEL_ROLES; r++)
		if (s->change.held_by[r] != MODEL_ROLES)
			step_wait(s, "%s keeps its image until %s is done", MODEL_ROLE_NAME[r],
			          MODEL_ROLE_NAME[s->change.held_by[r]]);
}

bool step_shape_set(struct step *s, enum model_role role, const json_t *live, json_t *desired)
{
	if (live && (step_level_refuses(s, role) || step_root_holds(s, role))) {
		step_only_replicas(s, live, desired);
		return false;
	}
	if (!step_configure(s, role, live, desired, false) ||
	    step_data_holds(s, role, live, desired))
		return false;
	if (!live) {
		choose_first_strategy(s, role, desired);
		return true;
	}
	if (role != MODEL_CN)
		step_fixed(s, role, live, desired);
	if (role != MODEL_CN && !step_expand(s, role, live, desired))
		return false;
	if (!may_repair(s, role, live) && step_window_holds(s, live, desired))
		return false;
	if (s->change.held_by[role] != MODEL_ROLES ||
	    (role == MODEL_FE && step_observers_first(s))) {
		step_only_replicas(s, live, desired);
		return false;
	}
	if (role != MODEL_CN)
		choose_strategy(s, role, live, desired);
	return true;
}
