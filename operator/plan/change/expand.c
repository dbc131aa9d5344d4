/* Volumes that grow: the claims first, then the StatefulSet, whose claim templates cannot be edited, is deleted
 * without its pods and made anew; it takes the pods over. */
#include <string.h>

#include "lib/data/json.h"
#include "lib/data/quantity.h"
#include "operator/plan/step_priv.h"

#define STORAGE "spec.resources.requests.storage"

static int64_t bytes_of(const json_t *claim)
{
	const char *text = data_get_str(claim, STORAGE);
	int64_t bytes = -1;
	return text && data_quantity(str_of(text), &bytes, NULL) == 0 ? bytes : -1;
}

static void grow(struct step *s, const json_t *live, const char *volume, const char *size)
{
	const char *set = data_get_str(live, "metadata.name");
	int64_t n = data_get_int(live, "spec.replicas", 1);
	int64_t first = data_get_int(live, "spec.ordinals.start", 0);
	for (int64_t i = first; i < first + n; i++) {
		autofree char *claim = xasprintf("%s-%s-%lld", volume, set, (long long)i);
		json_array_append_new(s->writes, json_pack("{s:s, s:s, s:s, s:s, s:o}", "verb",
		                                           "grow", "kind", "PersistentVolumeClaim",
		                                           "name", claim, "size", size, "volume",
		                                           json_sprintf("%s/%s", set, volume)));
	}
}

/* The one that is desired keeps the live size meanwhile: returns whether any grows. */
static bool compare(struct step *s, const json_t *live, json_t *desired)
{
	bool any = false;
	size_t i;
	json_t *claim;
	json_array_foreach(data_get(desired, "spec.volumeClaimTemplates"), i, claim)
	{
		const char *volume = data_get_str(claim, "metadata.name");
		const json_t *old = step_claim(live, volume);
		if (bytes_of(old) < 0 || bytes_of(claim) <= bytes_of(old))
			continue;
		grow(s, live, volume, data_get_str(claim, STORAGE));
		any = true;
		data_set(claim, STORAGE, json_deep_copy(data_get(old, STORAGE)));
	}
	return any;
}

bool step_expand(struct step *s, enum model_role role, const json_t *live, json_t *desired)
{
	bool by_us = step_is_rolling(s, role, live);
	size_t before = json_array_size(s->writes);
	if (!compare(s, live, desired))
		return true;
	/* A set that is made anew gets all that is asked for, and must not get what its pods cannot have. */
	if (s->change.storage_refused)
		return true;
	/* A recreated set would begin a rollout again, and none is created while the configuration is missing. */
	if (by_us || json_object_get(data_get(s->world, "conf_missing"), MODEL_ROLE_NAME[role])) {
		while (json_array_size(s->writes) > before)
			json_array_remove(s->writes, json_array_size(s->writes) - 1);
		step_wait(s, "volumes of %s grow %s", MODEL_ROLE_NAME[role],
		          by_us ? "after the change of its pods" : "once its configuration exists");
		return true;
	}
	step_wait(s, "volumes of %s grow", MODEL_ROLE_NAME[role]);
	/* A new template rolls out first, because a recreated set has no working revision to which a halted rollout could return. */
	if (step_template_changes(desired, live))
		return true;
	json_array_append_new(s->writes,
	                      json_pack("{s:s, s:s, s:s*, s:s*, s:s*}", "verb", "orphan", "kind",
	                                "StatefulSet", "name", data_get_str(live, "metadata.name"),
	                                "uid", data_get_str(live, "metadata.uid"), "version",
	                                data_get_str(live, "metadata.resourceVersion")));
	return false;
}
