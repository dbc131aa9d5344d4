#include "operator/model/autoscaler.h"

#include <string.h>
#include <strings.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

char *model_pool_path(const struct model_pool *pool)
{
	return xasprintf("/v1/namespaces/%s/clusters/%s/pools/cn", pool->ns, pool->name);
}

char *model_pool_query(const struct model_pool *pool)
{
	return xasprintf("roost_pool_desired{namespace=\"%s\",cluster=\"%s\",pool=\"cn\"}",
	                 pool->ns, pool->name);
}

/* ---- KEDA's pause ---- */
static bool says(const json_t *annotations, const char *key)
{
	const char *value = json_string_value(json_object_get(annotations, key));
	/* What is no boolean is a wish to pause. */
	return value && strcmp(value, "0") != 0 && strcasecmp(value, "f") != 0 &&
	       strcasecmp(value, "false") != 0;
}

struct model_pause model_pause_of(const json_t *scaled)
{
	static const char replicas[] = MODEL_PAUSED "-replicas", all[] = MODEL_PAUSED;
	const json_t *a = data_get(scaled, "metadata.annotations");
	const char *by = json_object_get(a, replicas) ? replicas : says(a, all) ? all : NULL;
	return (struct model_pause){ .by = by,
		                     .out = by || says(a, MODEL_PAUSED "-scale-out"),
		                     .in = by || says(a, MODEL_PAUSED "-scale-in") };
}

/* ---- the owner ---- */
static bool is_scaled_object(const json_t *object)
{
	return data_is(object, "kind", "ScaledObject");
}

bool model_is_autoscaler(const json_t *object)
{
	return is_scaled_object(object) || data_is(object, "kind", "HorizontalPodAutoscaler");
}

static bool targets(const json_t *autoscaler, const char *kind)
{
	const char *named = data_text(autoscaler, "spec.scaleTargetRef.kind");
	return strcmp(*named ? named : "Deployment", kind) == 0;
}

static char *cluster_of_set(const char *name)
{
	static const char *const roles[] = { "-fe", "-be", "-cn" };
	for (size_t i = 0; i < ARRAY_LEN(roles); i++)
		if (str_ends(str_of(name), roles[i]))
			return xstrndup(name, strlen(name) - strlen(roles[i]));
	return NULL;
}

char *model_scaled_pool(const json_t *object)
{
	const char *name = data_get_str(object, "spec.scaleTargetRef.name");
	if (!name || !model_is_autoscaler(object))
		return NULL;
	if (targets(object, "StarRocksCluster"))
		return xstrdup(name);
	if (targets(object, "StarRocksWarehouse"))
		return xasprintf("%s-warehouse", name);
	if (targets(object, "Deployment") && str_ends(str_of(name), "-cn"))
		return xstrndup(name, strlen(name) - strlen("-cn"));
	return targets(object, "StatefulSet") ? cluster_of_set(name) : NULL;
}

static bool has_owner(const json_t *object, const char *field, const char *value)
{
	DATA_EACH(owner, data_get(object, "metadata.ownerReferences"))
		if (data_is(owner, field, value))
			return true;
	return false;
}

/* A derived HPA stands for a ScaledObject that the operator may not read. */
enum origin { UNRELATED, DERIVED, MANAGED, FOREIGN, LEFTOVER, MISDIRECTED };

static bool is_deleted(const json_t *object)
{
	return data_get(object, "metadata.deletionTimestamp") != NULL;
}

static const json_t *parent_of(const json_t *objects, const json_t *hpa)
{
	const char *key = NULL;
	json_t *object = NULL;
	json_object_foreach((json_t *)objects, key, object)
	{
		const char *uid = data_get_str(object, "metadata.uid");
		if (uid && is_scaled_object(object) && has_owner(hpa, "uid", uid))
			return object;
	}
	return NULL;
}

static enum origin origin_of(const json_t *objects, const json_t *object,
                             const struct model_pool *pool)
{
	autofree char *target = model_scaled_pool(object);
	if (!target || strcmp(target, pool->name) != 0 || is_deleted(object))
		return UNRELATED;
	bool derived = has_owner(object, "kind", "ScaledObject");
	const json_t *parent = derived ? parent_of(objects, object) : NULL;
	/* Only KEDA removes its finalizer, so without KEDA both objects stay. */
	if (is_deleted(parent))
		return has_owner(parent, "uid", pool->uid) ? LEFTOVER : UNRELATED;
	bool managed = has_owner(object, "uid", pool->uid);
	if (targets(object, "StatefulSet"))
		return parent || managed ? UNRELATED : MISDIRECTED;
	if (derived)
		return DERIVED;
	return managed ? MANAGED : FOREIGN;
}

/* The order of `objects` is arbitrary, so names break ties. */
static const json_t *first_of(const json_t *objects, const struct model_pool *pool,
                              enum origin origin, const json_t *except)
{
	const char *key = NULL, *first = NULL;
	json_t *object = NULL;
	json_object_foreach((json_t *)objects, key, object)
	{
		if (object != except && origin_of(objects, object, pool) == origin &&
		    (!first || strcmp(key, first) < 0))
			first = key;
	}
	return first ? json_object_get(objects, first) : NULL;
}

/* ---- its health ---- */
static const json_t *condition_of(const json_t *object, const char *type)
{
	DATA_EACH(condition, data_get(object, "status.conditions"))
		if (data_is(condition, "type", type))
			return condition;
	return NULL;
}

const json_t *model_autoscaler_error(const struct model_autoscaler *a)
{
	const json_t *ready = condition_of(a->scaled_object, "Ready");
	const json_t *active = condition_of(a->hpa, "ScalingActive");
	const json_t *able = condition_of(a->hpa, "AbleToScale");
	if (data_is(ready, "status", "False") || data_is(ready, "reason", "PartialTriggerError"))
		return ready;
	if (data_is(active, "status", "False") && !data_is(active, "reason", "ScalingDisabled"))
		return active;
	return data_is(able, "status", "False") ? able : NULL;
}

static void assess_managed(struct model_autoscaler *a)
{
	const json_t *ready = condition_of(a->scaled_object, "Ready");
	/* KEDA's CRDs may be installed without a KEDA that serves this namespace. */
	if (!a->hpa && !ready) {
		a->owner = NULL;
		return;
	}
	if (data_is(ready, "status", "False") &&
	    data_is(ready, "reason", "ScaledObjectCheckFailed"))
		a->rejection = ready;
	a->stalled = !a->hpa || model_autoscaler_error(a) ||
	             data_is(condition_of(a->scaled_object, "Fallback"), "status", "True");
	/* KEDA builds all triggers or none. Without an earlier HPA there is no decision to undo. */
	if (a->rejection && !a->hpa)
		a->owner = NULL;
}

struct model_autoscaler model_autoscaler_of(const json_t *objects, const struct model_pool *pool)
{
	struct model_autoscaler a = { .owner = first_of(objects, pool, FOREIGN, NULL),
		                      .hpa = first_of(objects, pool, DERIVED, NULL),
		                      .leftover = first_of(objects, pool, LEFTOVER, NULL),
		                      .misdirected = first_of(objects, pool, MISDIRECTED, NULL) };
	a.foreign = a.owner != NULL;
	const json_t *managed = first_of(objects, pool, MANAGED, NULL);
	if (!a.foreign)
		a.owner = managed;
	else if (managed && !is_scaled_object(managed)) /* of autoScalingPolicy */
		a.rival = managed;
	else
		a.rival = first_of(objects, pool, FOREIGN, a.owner);
	if (!a.owner)
		a.owner = a.hpa;
	a.scales_deployment = a.owner && targets(a.owner, "Deployment");
	if (!is_scaled_object(a.owner)) {
		a.hpa = a.owner;
		return a;
	}
	a.scaled_object = a.owner;
	if (!a.foreign && !model_pause_of(a.owner).by)
		assess_managed(&a);
	return a;
}

/* ---- what it reads ---- */
/* The scaler's series, and those of the FE's queue. */
static bool names_queue_metric(const char *text)
{
	return strstr(text, "roost_pool_") || strstr(text, "roost_queue_") ||
	       strstr(text, "query_queue");
}

bool model_ignores_queue(const struct model_autoscaler *a, const struct model_pool *pool)
{
	autofree char *path = model_pool_path(pool);
	if (!a->foreign)
		return false;
	DATA_EACH(trigger, data_get(a->owner, "spec.triggers")) {
		const json_t *m = json_object_get(trigger, "metadata");
		if (strstr(data_text(m, "url"), path) ||
		    names_queue_metric(data_text(m, "query")) ||
		    names_queue_metric(data_text(m, "valueLocation")))
			return false;
	}
	DATA_EACH(metric, data_get(a->owner, "spec.metrics"))
		if (names_queue_metric(data_text(metric, "external.metric.name")) ||
		    names_queue_metric(data_text(metric, "object.metric.name")))
			return false;
	return true;
}

/* ---- waking from zero ---- */
static bool is_zero(const json_t *metadata, const char *key)
{
	return !data_get(metadata, key) || data_is(metadata, key, "0");
}

/* Whether any demand activates the ScaledObject at KEDA's next poll. Otherwise KEDA would undo a wake. */
static bool follows_demand(const json_t *scaled, const struct model_pool *pool)
{
	autofree char *path = model_pool_path(pool), *query = model_pool_query(pool);
	if (data_get(scaled, "spec.advanced.scalingModifiers.formula") ||
	    data_get_int(scaled, "spec.fallback.replicas", 1) == 0)
		return false;
	DATA_EACH(trigger, data_get(scaled, "spec.triggers")) {
		const json_t *m = json_object_get(trigger, "metadata");
		if (str_ends(str_of(data_text(m, "url")), path) &&
		    data_is(m, "valueLocation", "desired") && is_zero(m, "activationTargetValue"))
			return true;
		if (data_is(m, "query", query) && is_zero(m, "activationThreshold"))
			return true;
	}
	return false;
}

int64_t model_direct_replicas(const json_t *objects, const struct model_pool *pool, int64_t current,
                              int64_t desired)
{
	struct model_autoscaler a = model_autoscaler_of(objects, pool);
	struct model_pause pause = model_pause_of(a.scaled_object);
	if (desired > current ? pause.out : pause.in)
		return current;
	if (!a.owner || (a.stalled && desired > current))
		return desired;
	if (current > 0 || desired == 0)
		return current;
	if (a.scaled_object)
		return !a.scales_deployment && follows_demand(a.scaled_object, pool) ? 1 : 0;
	/* An HPA is disabled at zero, unless its own minimum is zero. */
	return origin_of(objects, a.hpa, pool) != DERIVED &&
	                       data_get_int(a.hpa, "spec.minReplicas", 1) > 0
	               ? 1
	               : 0;
}
