/* The operator's ScaledObject and TriggerAuthentication, where KEDA is installed and the user has no autoscaler for the CNs. */
#include <string.h>

#include "lib/data/json.h"
#include "operator/plan/step_priv.h"

enum { SECRET_CHECK_MS = 60000 };

/* Where Kubernetes drops `tolerance`, an HPA ignores a step of up to 10%, and queries would wait for good. A higher minimum makes it take
 * that step. The maximum is never lowered: that would overrule other triggers, and outlast an operator that stops. */
static int64_t minimum(struct step *s)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	const struct model_scaling *m = &s->m->scaling;
	int64_t current = s->m->part[MODEL_CN].replicas,
		n = data_get_int(s->world, "wanted.replicas", 0);
	int64_t left_ms =
		data_get_int(s->world, "wanted.at_ms", 0) + STEP_WISH_FRESH_MS - s->now_ms;
	if (n <= current || n > current + current / 10 || n < m->min || n > m->max || left_ms <= 0)
		return m->min;
	if (!a->hpa || data_get(a->hpa, "spec.behavior.scaleUp.tolerance") ||
	    data_get(m->behavior, "scaleUp") || model_pause_of(a->scaled_object).out ||
	    step_condition_is(step_condition(a->scaled_object, "Fallback"), "True"))
		return m->min;
	step_requeue(s, left_ms);
	return n;
}

/* The scaler has its own windows, so by default the HPA follows it at once. The rules apply to all triggers, though. */
static json_t *rules_of(const struct model_scaling *m, const char *direction, int64_t window_s)
{
	const json_t *own = json_object_get(m->behavior, direction);
	return own ? json_deep_copy(own)
	           : json_pack("{s:I, s:s*, s:[{s:s, s:i, s:i}]}", "stabilizationWindowSeconds",
	                       (json_int_t)window_s, "tolerance", window_s ? NULL : "0", "policies",
	                       "type", "Pods", "value", 1000, "periodSeconds", 15);
}

/* KEDA's metrics-api trigger takes a CA only with a client certificate; its prometheus trigger takes one with a token. */
static void add_trigger(const struct step *s, const json_t *keda, json_t *scale)
{
	const struct model_pool pool = { s->m->ns, s->m->name, s->m->uid };
	const char *url = data_text(keda, "url"), *secret = data_get_str(keda, "token");
	const char *mode = json_object_get(scale, "authRef") ? "bearer" : NULL;
	autofree char *path = model_pool_path(&pool), *query = model_pool_query(&pool);
	if (secret && data_get_bool(keda, "ca", false) && !s->m->scaling.auth)
		json_object_update_new(
			scale,
			json_pack("{s:s, s:s, s:{s:s, s:s, s:s}, s:{s:s, s:s, s:s, s:s, s:s, s:s}}",
		                  "type", "prometheus", "tokenParameter", "bearerToken", "caRef",
		                  "parameter", "ca", "name", secret, "key", "ca.crt", "metadata",
		                  "serverAddress", url, "query", query, "threshold", "1",
		                  "ignoreNullValues", "false", "timeout", "800", "authModes",
		                  mode));
	else
		json_object_update_new(scale, json_pack("{s:s, s:s, s:{s:s+, s:s, s:s, s:s, s:s*}}",
		                                        "type", "metrics-api", "tokenParameter",
		                                        "token", "metadata", "url", url, path,
		                                        "valueLocation", "desired", "targetValue",
		                                        "1", "timeout", "800ms", "authMode", mode));
}

/* The values of both templates. */
static json_t *scale_of(struct step *s, const json_t *keda)
{
	const struct model_scaling *m = &s->m->scaling;
	const char *secret = data_get_str(keda, "token");
	int64_t fallback = m->fallback ? m->fallback : (m->min ? m->min : 1);
	json_t *scale = json_pack(
		"{s:I, s:I, s:I, s:I, s:I, s:s*, s:o, s:o, s:o*}", "min", (json_int_t)minimum(s),
		"max", (json_int_t)m->max, "fallback", (json_int_t)fallback, "poll",
		(json_int_t)m->poll_s, "cooldown", (json_int_t)m->cooldown_s, "secret", secret,
		"up", rules_of(m, "scaleUp", 0), "down", rules_of(m, "scaleDown", m->hold_s),
		"triggers", json_deep_copy(m->triggers));
	if (s->everyday.scale_in_paused)
		json_object_set_new(
			scale, "annotations",
			json_pack("{s:s}", "autoscaling.keda.sh/paused-scale-in", "true"));
	if (json_is_object(m->auth)) {
		json_object_set_new(scale, "authRef", json_deep_copy(m->auth));
	} else if (secret) {
		autofree char *auth = render_object_name(s->m->name, RENDER_CN_KEDA_AUTH);
		json_object_set_new(scale, "authRef", json_pack("{s:s}", "name", auth));
	}
	add_trigger(s, keda, scale);
	return scale;
}

/* An HPA enforces its maximum without metrics, and a KEDA that cannot act does not update it. KEDA creates a new HPA when it recovers. */
static bool hpa_undoes_scale_out(const struct step *s)
{
	const struct model_autoscaler *a = &s->everyday.autoscaler;
	int64_t max = data_get_int(a->hpa, "spec.maxReplicas", INT64_MAX);
	return a->stalled && max < s->m->scaling.max &&
	       max < data_get_int(s->world, "wanted.replicas", 0);
}

void step_keda(struct step *s)
{
	const json_t *keda = json_object_get(s->world, "keda");
	const char *secret = data_get_str(keda, "token");
	bool wanted = s->m->scaling.enabled && s->m->scaling.keda && s->m->part[MODEL_CN].present &&
	              !s->everyday.hibernating && !s->everyday.autoscaler.foreign;
	/* It would go on enforcing its bounds. */
	if (s->everyday.autoscaler.leftover)
		step_delete(s, KUBE_HPA.kind, s->everyday.autoscaler.leftover);
	if (!keda && wanted)
		step_refused(s, KUBE_SCALED_OBJECT.kind);
	if (!keda)
		return;
	if (!wanted) {
		step_unwanted(s, RENDER_CN_KEDA);
		step_unwanted(s, RENDER_CN_KEDA_AUTH);
		return;
	}
	if (hpa_undoes_scale_out(s))
		step_delete(s, KUBE_HPA.kind, s->everyday.autoscaler.hpa);
	_cleanup_json_ json_t *scale = scale_of(s, keda);
	struct render_values values = { .scale = scale };
	if (secret && !s->m->scaling.auth) {
		if (!data_get_bool(keda, "have", false))
			json_array_append_new(s->writes,
			                      json_pack("{s:s, s:s, s:s}", "verb", "scaler_secret",
			                                "kind", "Secret", "name", secret));
		step_requeue(s, SECRET_CHECK_MS);
		step_want_as(s, RENDER_CN_KEDA_AUTH, &values);
	} else {
		step_unwanted(s, RENDER_CN_KEDA_AUTH);
	}
	step_want_as(s, RENDER_CN_KEDA, &values);
}
