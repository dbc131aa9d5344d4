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
	return NULL;
}

static bool has_owner(const json_t *object, const char *field, const char *value)
{
	DATA_EACH(owner, data_get(object, "metadata.ownerReferences"))
		if (data_is(owner, field, value))
			return true;
	return false;
}

/* In order of precedence. A derived HPA stands for a ScaledObject that the operator may not read. */
enum origin { UNRELATED, DERIVED, MANAGED, FOREIGN };

static enum origin origin_of(const json_t *object, const struct model_pool *pool)
{
	autofree char *target = model_scaled_pool(object);
	if (!target || strcmp(target, pool->name) != 0 ||
	    data_get(object, "metadata.deletionTimestamp"))
		return UNRELATED;
	if (has_owner(object, "kind", "ScaledObject"))
		return DERIVED;
	return has_owner(object, "uid", pool->uid) ? MANAGED : FOREIGN;
}

/* The order of `objects` is arbitrary, so names break ties. */
static const json_t *first_of(const json_t *objects, const struct model_pool *pool,
                              enum origin origin, const json_t *except)
{
	const char *key = NULL, *first = NULL;
	json_t *object = NULL;
	json_object_foreach((json_t *)objects, key, object)
	{
		if (object != except && origin_of(object, pool) == origin &&
		    (!first || strcmp(key, first) < 0))
			first = key;
	}
	return first ? json_object_get(objects, first) : NULL;
}

struct model_autoscaler model_autoscaler_of(const json_t *objects, const struct model_pool *pool)
{
	struct model_autoscaler a = { .owner = first_of(objects, pool, FOREIGN, NULL),
		                      .hpa = first_of(objects, pool, DERIVED, NULL) };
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
	/* KEDA's CRDs may be installed without a KEDA that serves this namespace. */
	if (!a.foreign && !a.hpa && !data_get(a.owner, "status.conditions.0") &&
	    !model_pause_of(a.owner).by)
		a.owner = NULL;
	return a;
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
	if (!a.owner)
		return desired;
	if (current > 0 || desired == 0)
		return current;
	if (a.scaled_object)
		return !a.scales_deployment && follows_demand(a.scaled_object, pool) ? 1 : 0;
	/* An HPA is disabled at zero, unless its own minimum is zero. */
	return origin_of(a.hpa, pool) != DERIVED && data_get_int(a.hpa, "spec.minReplicas", 1) > 0
	               ? 1
	               : 0;
}
