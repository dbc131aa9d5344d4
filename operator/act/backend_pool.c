/* A RoostBackendPool gives an autoscaler a scale subresource for the BEs. The cluster's own subresource scales the CNs, and the StatefulSet's
 * removes pods without a decommission. */
#include "operator/act/backend_pool.h"

#include "lib/data/json.h"
#include "operator/act/resources_priv.h"
#include "operator/render/render.h"

static void report(struct act_pass *p, const json_t *pool, const json_t *oldest)
{
	autofree char *selector = render_selector(data_text(pool, "spec.cluster"), MODEL_BE);
	autofree char *duplicate =
		xasprintf("the BEs follow RoostBackendPool %s", data_text(oldest, "metadata.name"));
	/* Within its tolerance an HPA writes status.replicas back, so that field repeats the requested count. */
	json_t *status = json_pack("{s:O*, s:s}", "replicas", data_get(pool, "spec.replicas"),
	                           "selector", selector);
	if (!data_get(p->cr, "spec.starRocksBeSpec"))
		act_backup_report(
			p, pool, status, false, "ClusterUnavailable",
			"spec.cluster names no StarRocksCluster with BEs in this namespace");
	else if (pool != oldest)
		act_backup_report(p, pool, status, false, "Duplicate", duplicate);
	else
		act_backup_report(p, pool, status, true, "Applied", "");
}

/* Setting p->memory causes one more pass after the last pool is deleted. */
void act_reconcile_backend_pools(struct act_pass *p)
{
	const json_t *pools = act_pass_list(p, &OBSERVE_BACKEND_POOL_KIND);
	DATA_EACH(pool, pools)
		report(p, pool, json_array_get(pools, 0));
	p->memory = json_array_size(pools) ? json_true() : NULL;
	observe_queue_add(p->config->queue, p->cluster, 0);
}

void act_add_backend_pool(const struct act_config *config, const char *cluster, json_t *world)
{
	if (!config->backend_pools)
		return;
	_cleanup_json_ json_t *pools =
		observe_resources_of(config->resources, &OBSERVE_BACKEND_POOL_KIND, cluster);
	if (!pools)
		json_object_set_new(world, "backend_pool", json_pack("{s:b}", "unknown", true));
	DATA_EACH(pool, pools) {
		if (data_get(pool, "metadata.deletionTimestamp"))
			continue;
		json_object_set_new(
			world, "backend_pool",
			json_pack("{s:O*}", "replicas", data_get(pool, "spec.replicas")));
		return;
	}
}
