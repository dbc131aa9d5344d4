#include "operator/plan/change/data_volumes.h"

#include <string.h>
#include <strings.h>

#include "lib/data/json.h"
#include "operator/model/data_paths.h"

#define REMEDY                                                                                  \
	"restore a backup into a new cluster, which has PersistentVolumeClaims, or accept the " \
	"loss with an entry in storageVolumes that has this mountPath and storageClassName: "   \
	"emptyDir"

static const struct {
	const char *spec, *volume, *size;
} defaults[] = {
	[MODEL_FE] = { "spec.starRocksFeSpec", "fe-meta", "10Gi" },
	[MODEL_BE] = { "spec.starRocksBeSpec", "be-data", "20Gi" },
};

/* Secrets are not watched, so a missing one is polled at this interval. */
enum { MISSING_CONF_MS = 5000 };

static const json_t *observed(const struct step *s, const char *field, enum model_role role)
{
	return json_object_get(json_object_get(s->world, field), MODEL_ROLE_NAME[role]);
}

static json_t *paths_of(const struct step *s, enum model_role role)
{
	const json_t *mounted = observed(s, "mounted_conf", role);
	return model_data_paths(&s->m->part[role], role,
	                        data_str(mounted ? mounted : observed(s, "conf", role)));
}

static const json_t *named(const json_t *list, const char *name)
{
	DATA_EACH(item, list)
		if (data_is(item, "name", name))
			return item;
	return NULL;
}

/* Returns the innermost mount that contains the path, or NULL. */
static const json_t *mount_of(const json_t *mounts, const char *path)
{
	const json_t *best = NULL;
	int best_depth = -1;
	DATA_EACH(mount, mounts) {
		int depth = model_path_depth(data_text(mount, "mountPath"), path);
		if (depth > best_depth) {
			best = mount;
			best_depth = depth;
		}
	}
	return best;
}

static const json_t *volume_of(const json_t *pod_spec, enum model_role role, const char *path)
{
	const json_t *container = named(data_get(pod_spec, "containers"), MODEL_ROLE_NAME[role]);
	const json_t *mount = mount_of(data_get(container, "volumeMounts"), path);
	return mount ? named(data_get(pod_spec, "volumes"), data_text(mount, "name")) : NULL;
}

static bool asks_for_empty_dir(const struct step *s, enum model_role role, const char *path)
{
	const json_t *entry = mount_of(s->m->part[role].volumes, path);
	return !render_is_dropped(entry) &&
	       strcasecmp(data_text(entry, "storageClassName"), "emptyDir") == 0;
}

static bool is_lasting(const json_t *volume)
{
	return data_get(volume, "persistentVolumeClaim") || data_get(volume, "hostPath") ||
	       data_get(volume, "csi");
}

/* Returns a copy of the first path that has neither a persistent volume nor an explicit emptyDir in such a pod, or NULL. */
static char *first_ephemeral(const struct step *s, enum model_role role, const json_t *paths,
                             const json_t *pod_spec)
{
	DATA_EACH(item, paths) {
		const char *path = data_str(item).p;
		if (path && !is_lasting(volume_of(pod_spec, role, path)) &&
		    !asks_for_empty_dir(s, role, path))
			return xstrdup(path);
	}
	return NULL;
}

/* Applies first_ephemeral() to the configured paths and the StatefulSet's pod template. */
static char *ephemeral_path(const struct step *s, enum model_role role, const json_t *set)
{
	_cleanup_json_ json_t *paths = paths_of(s, role);
	return first_ephemeral(s, role, paths, data_get(set, "spec.template.spec"));
}

/* Returns the configured paths, without those that only a running pod can resolve. */
static json_t *resolved_paths(const struct step *s, enum model_role role)
{
	_cleanup_json_ json_t *paths = paths_of(s, role);
	json_t *resolved = json_array();
	DATA_EACH(path, paths)
		if (str_starts(data_str(path), "/") && !strstr(data_str(path).p, "${"))
			json_array_append(resolved, path);
	return resolved;
}

/* Running pods may predate the configuration, so the status records their paths. */
static json_t *used_paths(const struct step *s, enum model_role role)
{
	json_t *recorded =
		json_object_get(data_get(s->m->cr, "status.dataPaths"), MODEL_ROLE_NAME[role]);
	return recorded ? json_deep_copy(recorded) : resolved_paths(s, role);
}

/* Returns a copy of a path whose data a restart would delete, or NULL. The pods may predate their StatefulSet, and `live` may be NULL. */
static char *endangered_path(const struct step *s, enum model_role role, const json_t *live)
{
	_cleanup_json_ json_t *paths = used_paths(s, role);
	char *path =
		live ? first_ephemeral(s, role, paths, data_get(live, "spec.template.spec")) : NULL;
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (!path && step_ordinal(s, role, pod) >= 0 &&
		    named(data_get(pod, "spec.containers"), MODEL_ROLE_NAME[role]))
			path = first_ephemeral(s, role, paths, data_get(pod, "spec"));
	return path;
}

static bool has_ephemeral_orphan(const struct step *s, enum model_role role)
{
	autofree char *path = endangered_path(s, role, NULL);
	return path != NULL;
}

/* ---- the default PVC ---- */
/* A volume of a parent directory does not count, because the renderer mounts its emptyDir on top. */
static bool needs_default(const struct step *s, enum model_role role, const json_t *volumes,
                          const char *directory)
{
	_cleanup_json_ json_t *paths = paths_of(s, role);
	DATA_EACH(item, paths) {
		const char *path = json_string_value(item);
		const char *mount = data_text(mount_of(volumes, path), "mountPath");
		if (model_path_depth(directory, path) >= 0 &&
		    model_path_depth(directory, mount) < 0)
			return true;
	}
	return false;
}

static bool has_default(const json_t *set, enum model_role role)
{
	const json_t *claim = step_claim(set, defaults[role].volume);
	return data_is(claim, "spec.resources.requests.storage", defaults[role].size) &&
	       !data_get(claim, "spec.storageClassName");
}

json_t *step_data_volumes(const struct step *s, enum model_role role, const json_t *live)
{
	autofree char *directory = model_default_data_path(&s->m->part[role], role);
	json_t *volumes = json_array();
	DATA_EACH(volume, s->m->part[role].volumes)
		if (!render_is_dropped(volume))
			json_array_append(volumes, volume);
	bool wanted =
		live ? has_default(live, role)
		     : needs_default(s, role, volumes, directory) && !has_ephemeral_orphan(s, role);
	if (wanted && !named(volumes, defaults[role].volume))
		json_array_append_new(volumes,
		                      json_pack("{s:s, s:s, s:s}", "name", defaults[role].volume,
		                                "mountPath", directory, "storageSize",
		                                defaults[role].size));
	return volumes;
}

/* ---- pods without a PVC ---- */
/* StarRocks' BEs only cache in shared-data mode. */
static bool stores_data(const struct step *s, enum model_role role)
{
	return role == MODEL_FE ||
	       (role == MODEL_BE && (s->m->engine || !s->m->part[MODEL_FE].ports.shared_data));
}

static bool may_have_data(const struct step *s, enum model_role role)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_ordinal(s, role, pod) >= 0 && !data_is(pod, "status.phase", "Pending"))
			return stores_data(s, role);
	return false;
}

static bool has_stale_pod(const struct step *s, enum model_role role, const json_t *live)
{
	DATA_EACH(pod, json_object_get(s->world, "pods"))
		if (step_ordinal(s, role, pod) >= 0 && step_is_stale(pod, live))
			return true;
	return false;
}

static bool refuses_path(struct step *s, enum model_role role, const json_t *desired)
{
	autofree char *path = ephemeral_path(s, role, desired);
	if (path)
		step_trouble(
			s, "DataPathWithoutVolume",
			"%s: no pod is created, because the data path %.160s is on no "
			"persistent volume; add an entry with this mountPath to storageVolumes, "
			"or change %s",
			defaults[role].spec, path,
			role == MODEL_FE ? "meta_dir" : "storage_root_path");
	return path != NULL;
}

static bool refuses_new(struct step *s, enum model_role role, json_t *desired)
{
	if (has_ephemeral_orphan(s, role)) {
		data_set(desired, "spec.updateStrategy", json_pack("{s:s}", "type", "OnDelete"));
		return false;
	}
	/* A StatefulSet's volumeClaimTemplates are immutable, and depend on the configuration. */
	const char *missing = json_string_value(observed(s, "conf_missing", role));
	if (missing) {
		step_trouble(s, "FailedMount", "%s: no pod is created until %s exists",
		             defaults[role].spec, missing);
		step_requeue(s, MISSING_CONF_MS);
		return true;
	}
	return refuses_path(s, role, desired);
}

/* Checks a StatefulSet whose pods have not started, as after hibernation. A StatefulSet without PVCs predates this rule, and may start. */
static bool refuses_start(struct step *s, enum model_role role, const json_t *live,
                          const json_t *desired)
{
	bool starts =
		step_template_changes(desired, live) ||
		data_get_int(desired, "spec.replicas", 0) > data_get_int(live, "spec.replicas", 0);
	return starts && stores_data(s, role) && data_get(live, "spec.volumeClaimTemplates") &&
	       refuses_path(s, role, desired);
}

bool step_data_holds(struct step *s, enum model_role role, const json_t *live, json_t *desired)
{
	if (role == MODEL_CN)
		return false;
	if (!live)
		return refuses_new(s, role, desired);
	if (!may_have_data(s, role))
		return refuses_start(s, role, live, desired);
	autofree char *path = endangered_path(s, role, live);
	if (!path)
		path = ephemeral_path(s, role, desired);
	if (!path)
		return false;
	/* A recreated StatefulSet stays OnDelete until its controller has reported which pods are stale. */
	if (!step_template_changes(desired, live) && !has_stale_pod(s, role, live))
		return data_is(live, "spec.updateStrategy.type", "OnDelete") &&
		       !data_get(live, "status.updateRevision");
	step_trouble(s, "RestartWouldLoseData",
	             "%s: the pods are not restarted, because the data path %.160s is on no "
	             "persistent volume; undo the change, " REMEDY,
	             defaults[role].spec, path);
	step_scale(s, live, data_get_int(desired, "spec.replicas", 0));
	return true;
}

static char *live_ephemeral_path(const struct step *s, enum model_role role)
{
	const json_t *live = step_live(s, RENDER_ROLE_SET(role));
	if (!live || !s->m->part[role].present || !stores_data(s, role))
		return NULL;
	char *path = may_have_data(s, role) ? endangered_path(s, role, live) : NULL;
	return path ? path : ephemeral_path(s, role, live);
}

/* The record follows the configuration only while that hides no endangered data and names no path that was refused. */
void step_data_status(const struct step *s, json_t *status)
{
	for (enum model_role role = MODEL_FE; role <= MODEL_BE; role++) {
		autofree char *path = live_ephemeral_path(s, role),
			      *field = xasprintf("dataPaths.%s", MODEL_ROLE_NAME[role]);
		bool keeps =
			may_have_data(s, role) && (path || !step_live(s, RENDER_ROLE_SET(role)));
		if (!s->m->part[role].present)
			continue;
		/* Without the configuration, the default path would be a guess. */
		bool unknown = observed(s, "conf_missing", role);
		if (unknown && !data_get(data_get(s->m->cr, "status"), field))
			continue;
		data_set(status, field,
		         keeps || unknown ? used_paths(s, role) : resolved_paths(s, role));
	}
}

bool step_data_stays_awake(struct step *s, enum model_role role)
{
	autofree char *path = may_have_data(s, role) ? live_ephemeral_path(s, role) : NULL;
	if (path)
		step_trouble(s, "RestartWouldLoseData",
		             "%s: the pods do not hibernate, because the data path %.160s is on no "
		             "persistent volume; " REMEDY,
		             defaults[role].spec, path);
	return path != NULL;
}

char *step_ephemeral_data(const struct step *s)
{
	for (enum model_role role = MODEL_FE; role <= MODEL_BE; role++) {
		autofree char *path = live_ephemeral_path(s, role);
		if (path)
			return xasprintf("%s: the data in %.160s is deleted with its pod; " REMEDY,
			                 defaults[role].spec, path);
	}
	return NULL;
}

void step_classless_claim(struct step *s)
{
	const char *claim = data_get_str(s->world, "classless");
	if (claim)
		step_trouble(
			s, "NoStorageClass",
			"PersistentVolumeClaim %s cannot be bound, because there is no default "
			"StorageClass; mark one as the default, or set storageClassName in "
			"storageVolumes and delete this claim and its StatefulSet",
			claim);
}
