/* spec.restore: the cluster owns a RoostRestore while its FE awaits one. With MODEL_AWAIT_RESTORE, someone else provides it. */
#include "lib/data/json.h"
#include "operator/act/resources_priv.h"
#include "operator/act/run_priv.h"

static bool is_owned(const json_t *cr, const json_t *restore)
{
	autofree char *name = xasprintf("%s-initial", data_text(cr, "metadata.name"));
	return data_is(restore, "metadata.name", name) &&
	       json_equal(data_get(restore, "metadata.ownerReferences.0.uid"),
	                  data_get(cr, "metadata.uid"));
}

bool act_restore_is_initial(const json_t *cr, const json_t *restore)
{
	return data_get(cr, "spec.restore")
	               ? is_owned(cr, restore)
	               : data_is(restore, "metadata.name", data_text(cr, MODEL_AWAIT_RESTORE));
}

bool act_restore_is_withdrawn(const json_t *cr, const json_t *restore)
{
	return !data_get(cr, "spec.restore") && is_owned(cr, restore);
}

static json_t *desired_restore(const json_t *cr)
{
	const char *name = data_text(cr, "metadata.name");
	json_t *spec = json_deep_copy(data_get(cr, "spec.restore"));
	json_object_set_new(spec, "cluster", json_string(name));
	return json_pack("{s:s, s:s, s:{s:s+, s:s, s:[{s:s, s:s, s:s, s:s, s:b}]}, s:o}",
	                 "apiVersion", OBSERVE_RESTORE_KIND.api, "kind", OBSERVE_RESTORE_KIND.kind,
	                 "metadata", "name", name, "-initial", "namespace",
	                 data_text(cr, "metadata.namespace"), "ownerReferences", "apiVersion",
	                 KUBE_CLUSTER.api, "kind", KUBE_CLUSTER.kind, "name", name, "uid",
	                 data_text(cr, "metadata.uid"), "controller", true, "spec", spec);
}

static void fail(json_t *world, const char *message)
{
	json_object_set_new(
		world, "restore",
		json_pack("{s:b, s:o}", "failed", true, "message", data_json_string(message, "?")));
}

static void describe(json_t *world, const json_t *restore)
{
	const char *message = data_text(restore, "status.conditions.0.message");
	bool failed = act_backup_is_finished(restore) && data_is(restore, "status.phase", "Failed");
	json_object_set_new(world, "restore",
	                    json_pack("{s:b, s:o}", "failed", failed, "message",
	                              json_sprintf("RoostRestore %s is %s%s%s",
	                                           data_text(restore, "metadata.name"),
	                                           data_get(restore, "status.phase")
	                                                   ? data_text(restore, "status.phase")
	                                                   : "Pending",
	                                           *message ? ": " : "", message)));
}

static void describe_named(json_t *world, const json_t *cr, const json_t *restores)
{
	json_object_set_new(world, "restore",
	                    json_pack("{s:s+}", "message", "there is no RoostRestore ",
	                              data_text(cr, MODEL_AWAIT_RESTORE)));
	DATA_EACH(one, restores)
		if (act_restore_is_initial(cr, one))
			describe(world, one);
}

void act_keep_restore(struct worker *w, const char *key, json_t *world)
{
	const struct act_config *config = &w->r->config;
	const json_t *cr = json_object_get(world, "cr"), *live = NULL;
	if (!data_is(world, "fe.restore", "awaited") || act_cluster_obstacle(cr) ||
	    data_get(cr, "metadata.deletionTimestamp"))
		return;
	if (!config->backups) {
		fail(world, "a restore requires the operator's flag --backups");
		return;
	}
	_cleanup_json_ json_t *all =
		observe_resources_of(config->resources, &OBSERVE_RESTORE_KIND, key);
	if (!data_get(cr, "spec.restore")) {
		describe_named(world, cr, all);
		return;
	}
	_cleanup_json_ json_t *desired = desired_restore(cr), *applied = NULL;
	const struct kube_ref ref = observe_resource_ref(desired);
	DATA_EACH(one, all)
		live = data_is(one, "metadata.name", ref.name) ? one : live;
	if (json_equal(data_get(live, "spec"), data_get(desired, "spec")) &&
	    json_equal(data_get(live, "metadata.ownerReferences"),
	               data_get(desired, "metadata.ownerReferences"))) {
		describe(world, live);
		return;
	}
	struct err err = ERR_INIT;
	if (!config->may_write(config->arg))
		return;
	int rc = kube_apply(w->kube, &ref, ACT_MANAGER, desired, &applied, &err);
	if (rc == 0)
		observe_resources_created(config->resources, applied);
	else if (rc > 0 && rc != KUBE_BUSY)
		fail(world, err.msg);
}
