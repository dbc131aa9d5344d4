/* Events: how what a step says gets told without filling etcd. */
#include <string.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/observe/metrics.h"
#include "operator/act/run_priv.h"
#include "operator/plan/step.h"

/* The same event at most so often; of different ones so many at once, and one more each minute. */
enum { EVENT_EVERY_MS = 300000, EVENT_BURST = 20, EVENT_REFILL_MS = 60000 };
enum { EVENTS_KEPT = 64 };
/* A missing right is a line in the log each so often, not one for each event of each cluster. */
enum { RIGHT_EVERY_MS = 600000 };

static bool may_tell(struct event_budget *budget, int64_t now)
{
	int64_t refill = (now - budget->at_ms) / EVENT_REFILL_MS;
	if (budget->at_ms == 0 || budget->left + refill >= EVENT_BURST) {
		budget->left = EVENT_BURST;
		budget->at_ms = now;
	} else if (refill > 0) {
		budget->left += (int)refill;
		budget->at_ms += refill * EVENT_REFILL_MS;
	}
	if (budget->left <= 0)
		return false;
	budget->left--;
	return true;
}

/* What is remembered of one event, by its digest: {count, first, told_ms}. */
static json_t *memory_of(struct record *rec, const char *digest, const char *now_text)
{
	json_t *m = json_object_get(rec->events, digest);
	if (m)
		return m;
	if (!rec->events || json_object_size(rec->events) >= EVENTS_KEPT) {
		json_decref(rec->events);
		rec->events = json_object();
	}
	m = json_pack("{s:i, s:s, s:I}", "count", 0, "first", now_text, "told_ms",
	              (json_int_t)INT64_MIN / 2);
	json_object_set_new(rec->events, digest, m);
	return m;
}

static json_t *event_object(const json_t *cr, const json_t *event, const char *digest,
                            const json_t *memory, const char *now_text)
{
	const char *ns = data_get_str(cr, "metadata.namespace");
	const char *name = data_get_str(cr, "metadata.name");
	const char *kind = data_get_str(cr, "kind");
	json_t *o = json_pack(
		"{s:s, s:s, s:{s:o, s:s}, s:{s:s, s:s, s:s, s:s, s:s*}, s:s, s:s, s:O, s:{s:s}, "
		"s:s, s:s, s:s, s:I}",
		"apiVersion", KUBE_EVENT.api, "kind", KUBE_EVENT.kind, "metadata", "name",
		json_sprintf("%s.%s", name, digest), "namespace", ns, "involvedObject",
		"apiVersion", KUBE_CLUSTER.api, "kind", kind ? kind : KUBE_CLUSTER.kind,
		"namespace", ns, "name", name, "uid", data_get_str(cr, "metadata.uid"), "type",
		data_get_str(event, "type"), "reason", data_get_str(event, "reason"), "message",
		json_object_get(event, "message"), "source", "component", ACT_MANAGER,
		"reportingComponent", ACT_MANAGER, "firstTimestamp", data_get_str(memory, "first"),
		"lastTimestamp", now_text, "count", (json_int_t)data_get_int(memory, "count", 1));
	return o;
}

void act_tell_right(struct act *r, enum event_right which, int rc, const struct err *err)
{
	static const char *const without[] = {
		[EVENT_READ] = "what only events tell (quota, volumes) is not seen",
		[EVENT_WRITE] = "what happens is told in conditions and in this log only",
		[LOG_READ] = "why a container ends is not told, only how",
	};
	int64_t now = clock_mono_ms(), told = atomic_load(&r->told_ms[which]);
	if (rc != KUBE_FORBIDDEN || (told && now - told < RIGHT_EVERY_MS))
		return;
	/* Of workers that come here at once one tells. */
	if (atomic_compare_exchange_strong(&r->told_ms[which], &told, now))
		log_warn("%s: %s", without[which], err->msg);
}

static void tell(struct worker *w, struct record *rec, const json_t *cr, const json_t *event)
{
	char digest[17], at[CLOCK_RFC3339_MAX];
	struct err err = ERR_INIT;
	int64_t now = clock_mono_ms();
	_cleanup_json_ json_t *id = json_pack("[O, O]", data_get(cr, "metadata.uid"), event);
	if (!id || !data_get_str(event, "reason") || !data_get_str(event, "message"))
		return;
	step_digest(id, digest);
	clock_rfc3339(clock_real_ms() / 1000 * 1000, at);
	memcpy(at + 19, "Z", 2);
	json_t *m = memory_of(rec, digest, at);
	json_object_set_new(m, "count", json_integer(data_get_int(m, "count", 0) + 1));
	struct event_budget *budget =
		json_object_get(event, "scaled_ms") ? &rec->scaling_events : &rec->other_events;
	if (now - data_get_int(m, "told_ms", 0) < EVENT_EVERY_MS || !may_tell(budget, now))
		return;
	_cleanup_json_ json_t *o = event_object(cr, event, digest, m, at);
	struct kube_ref ref = { &KUBE_EVENT, data_get_str(cr, "metadata.namespace"),
		                data_get_str(o, "metadata.name"), NULL };
	/* Nothing depends on an event: one that cannot be told is let go. */
	int rc = kube_apply(w->kube, &ref, ACT_MANAGER, o, NULL, &err);
	observe_count(rc == 0 ? OBSERVE_WRITES : OBSERVE_REFUSED, "apply", KUBE_EVENT.kind);
	if (rc == 0)
		json_object_set_new(m, "told_ms", json_integer(now));
	else
		log_debug("cluster=%s/%s event: %s", ref.ns, data_get_str(cr, "metadata.name"),
		          err.msg);
	act_tell_right(w->r, EVENT_WRITE, rc, &err);
}

void act_write_events(struct worker *w, struct record *rec, const json_t *world, const json_t *plan)
{
	size_t i;
	const json_t *event;
	json_array_foreach(json_object_get(plan, "events"), i, event)
	{
		if (w->r->config.may_write(w->r->config.arg))
			tell(w, rec, json_object_get(world, "cr"), event);
	}
}
