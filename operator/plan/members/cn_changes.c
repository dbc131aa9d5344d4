/* An Event for each change of the CN count, whoever made it. The status remembers the count that was reported last. */
#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

static int64_t count_of(const struct step *s)
{
	if (s->everyday.hibernating)
		return 0;
	/* A manifest's count is reverted while an autoscaler owns it. */
	return s->members.last_scale >= 0 ? s->members.last_scale : s->m->part[MODEL_CN].replicas;
}

static char *cause_of(const struct step *s, int64_t count)
{
	const json_t *owner = s->everyday.autoscaler.owner;
	const json_t *wish = json_object_get(s->world, "wanted");
	const bool fresh = s->now_ms - data_get_int(wish, "at_ms", 0) <= STEP_WISH_FRESH_MS;
	const int64_t wanted = fresh ? data_get_int(wish, "replicas", -1) : -1;
	const char *cause = data_text(wish, "cause");
	if (s->everyday.hibernating || step_condition(s->m->cr, "Hibernated"))
		return xstrdup("spec.hibernate was changed");
	if (wanted == count)
		return xstrdup(*cause ? cause : "the scaler asks for that count");
	autofree char *who =
		owner ? xasprintf("%s %s set the count; its HPA's Events name the metric",
	                          data_text(owner, "kind"), data_text(owner, "metadata.name"))
		      : xstrdup("replicas was changed in the manifest or with kubectl scale");
	return wanted < 0 ? xstrdup(who)
	                  : xasprintf("%s. The scaler asks for %lld%s%s", who, (long long)wanted,
	                              *cause ? ": " : "", cause);
}

int64_t step_report_cn_count(struct step *s)
{
	const int64_t before =
		data_get_int(s->m->cr, "status.starRocksCnStatus.desiredReplicas", -1);
	const int64_t count = count_of(s);
	if (before < 0 || before == count)
		return count;
	if (s->everyday.paused)
		return before;
	autofree char *cause = cause_of(s, count);
	step_event(s, "Normal", count > before ? "ScaledOut" : "ScaledIn",
	           "the CN count changes from %lld to %lld: %s", (long long)before,
	           (long long)count, cause);
	/* The time distinguishes this Event from an earlier one with the same text. */
	json_object_set_new(json_array_get(s->events, json_array_size(s->events) - 1), "scaled_ms",
	                    json_integer(s->now_ms));
	return count;
}
