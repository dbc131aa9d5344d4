/* Deletes the PVC of a dropped FE (chosen by plan/members/claims.c) before its pod, so that a failure in between cannot orphan it. */
#include <string.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/observe/metrics.h"
#include "operator/act/run_priv.h"

#define OWNER "metadata.labels.app\\.starrocks\\.ownerreference/name"

int act_forget_claim(struct worker *w, const struct kube_ref *ref, const json_t *world,
                     const json_t *write, struct err *err)
{
	_cleanup_json_ json_t *claim = NULL;
	const char *set = data_get_str(write, "set");
	int rc = kube_get(w->kube, ref, &claim, err);
	if (rc == KUBE_NOT_FOUND)
		return 0;
	const char *owner = data_get_str(claim, OWNER);
	if (rc != 0)
		return rc;
	if (data_get_str(claim, "metadata.deletionTimestamp") || !owner || !set ||
	    strcmp(owner, set) != 0 || model_says(claim, MODEL_KEEP_CLAIMS))
		return 0;
	rc = act_guard_cluster(w->kube, json_object_get(world, "cr"), err);
	if (rc == 0)
		rc = kube_delete(w->kube, ref, data_get_str(claim, "metadata.uid"),
		                 data_get_str(claim, "metadata.resourceVersion"), err);
	if (rc == 0) {
		observe_metric_add(OBSERVE_WRITES_DELETE, 1);
		log_info("namespace=%s claim %s of an FE that was dropped is deleted", ref->ns,
		         ref->name);
	}
	return rc == KUBE_NOT_FOUND ? 0 : rc;
}
