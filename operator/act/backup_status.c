#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/resources_priv.h"

json_t *act_backup_time(int64_t ms)
{
	char text[CLOCK_RFC3339_MAX];
	clock_rfc3339(ms, text);
	return json_sprintf("%.19sZ", text);
}

int64_t act_backup_ms(const json_t *object, const char *path)
{
	int64_t ms = 0;
	return clock_from_rfc3339(data_text(object, path), &ms) < 0 ? 0 : ms;
}

json_t *act_restore_request(const json_t *restore)
{
	const char *source = data_text(restore, "spec.source");
	return json_sprintf("%s%s%s%s into %s", data_text(restore, "spec.snapshot"),
	                    data_text(restore, "spec.pointInTime"), *source ? " of " : "", source,
	                    data_text(restore, "spec.cluster"));
}

static bool has_new_request(const json_t *object)
{
	const json_t *completed = data_get(object, "status.request");
	_cleanup_json_ json_t *wanted = completed ? act_restore_request(object) : NULL;
	return completed && !json_equal(completed, wanted);
}

/* A failed one runs again when its spec is corrected, and a completed restore when it asks for other data. */
bool act_backup_is_finished(const json_t *object)
{
	return (data_is(object, "status.phase", "Completed") && !has_new_request(object)) ||
	       (data_is(object, "status.phase", "Failed") &&
	        json_equal(data_get(object, "status.observedGeneration"),
	                   data_get(object, "metadata.generation")));
}

bool act_restore_is_complete(const struct act_pass *p, const json_t *restore)
{
	const char *filled = data_get_str(restore, "status.clusterUID");
	return data_is(restore, "status.phase", "Completed") &&
	       (!filled || !p->cr || data_is(p->cr, "metadata.uid", filled));
}

bool act_restore_is_outstanding(const struct act_pass *p, const json_t *restore)
{
	return !act_restore_is_complete(p, restore) && !act_restore_is_withdrawn(p->cr, restore);
}

void act_backup_report(struct act_pass *p, const json_t *object, json_t *fields, bool ready,
                       const char *reason, const char *message)
{
	const json_t *before = data_get(object, "status.conditions.0");
	const char *value = ready ? "True" : "False";
	json_t *since = data_is(before, "status", value)
	                        ? json_incref(data_get(before, "lastTransitionTime"))
	                        : act_backup_time(clock_real_ms());
	json_object_set(fields, "observedGeneration", data_get(object, "metadata.generation"));
	json_object_set_new(fields, "conditions",
	                    json_pack("[{s:s, s:s, s:s, s:o, s:o*}]", "type", "Ready", "status",
	                              value, "reason", reason, "message",
	                              data_json_string(message, "?"), "lastTransitionTime", since));
	/* The uid keeps the result of a long job from an object that was recreated meanwhile. */
	_cleanup_json_ json_t *patch =
		json_pack("{s:{s:s}, s:o}", "metadata", "uid", data_text(object, "metadata.uid"),
	                  "status", fields);
	_cleanup_json_ json_t *merged = json_copy(data_get(object, "status"));
	json_object_update(merged, fields);
	const struct kube_ref ref = observe_resource_ref(object);
	struct err err = ERR_INIT;
	if (!json_equal(merged, data_get(object, "status")) &&
	    act_pass_patch(p, object, "status", patch, &err) != 0)
		log_warn("%s=%s/%s could not write the status: %s", ref.kind->kind, ref.ns,
		         ref.name, err.msg);
}
