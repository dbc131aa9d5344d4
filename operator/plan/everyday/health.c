#include "operator/plan/everyday/health.h"

#include <string.h>

#include "lib/data/json.h"

enum { UNKNOWN_AGAIN_MS = 5000 };

static void add(json_t *list, const char *type, const char *reason, const char *message)
{
	json_array_append_new(list, json_pack("{s:s, s:s, s:o}", "type", type, "reason", reason,
	                                      "message", data_json_string(message, "(not UTF-8)")));
}

/* The restart of an FE or of the operator is no sign that a fault has ended. */
static void keep(struct step *s, json_t *list, const char *type)
{
	const json_t *before = step_condition(s->m->cr, type);
	if (!before)
		return;
	add(list, type, data_text(before, "reason"), data_text(before, "message"));
	step_requeue(s, UNKNOWN_AGAIN_MS);
}

static void degrade_for(struct step *s, const json_t *list, const char *type)
{
	DATA_EACH(condition, list) {
		const char *reason = data_text(condition, "reason");
		if (data_is(condition, "type", type))
			step_trouble(s, reason, "%s", data_text(condition, "message"));
	}
}

/* ---- object storage ---- */
/* Returns the name of the Secret with the built-in volume's keys, or NULL. */
static const char *keys_secret(const struct step *s)
{
	const struct model_part *fe = &s->m->part[MODEL_FE];
	const struct str file =
		model_conf_exact(str_of(data_text(s->world, "conf.fe")), "aws_s3_secret_key_file");
	DATA_EACH(mount, json_object_get(fe->spec, "secrets")) {
		const char *path = data_text(mount, "mountPath");
		autofree char *directory =
			xasprintf("%s%s", path, str_ends(str_of(path), "/") ? "" : "/");
		if (file.p && (str_starts(file, directory) || str_eqs(file, path)))
			return data_get_str(mount, "name");
	}
	DATA_EACH(variable, fe->env)
		if (data_is(variable, "name", "AWS_SECRET_ACCESS_KEY"))
			return data_get_str(variable, "valueFrom.secretKeyRef.name");
	return NULL;
}

static char *credentials_remedy(const struct step *s, const json_t *volume)
{
	const char *secret = keys_secret(s);
	if (!data_is(volume, "name", "builtin_storage_volume"))
		return xstrdup("correct them with ALTER STORAGE VOLUME, or grant them access");
	if (secret)
		return xasprintf("correct the keys in Secret %s, or grant them access", secret);
	return xstrdup("correct the keys in fe.conf or the role of the FE's ServiceAccount");
}

static void add_storage_fault(const struct step *s, json_t *list, const json_t *volume)
{
	const bool refused = data_is(volume, "state", "REFUSED");
	autofree char *remedy =
		refused ? credentials_remedy(s, volume)
			: xstrdup("check the bucket's name, region and endpoint, and the network");
	autofree char *message = xasprintf(
		"%s storage volume %s (%s): %s. It is %s at %s; the FE's log has the details",
		refused ? "the credentials are refused for" : "the FE cannot reach",
		data_text(volume, "name"), data_text(volume, "error"), remedy,
		data_text(volume, "location"), data_text(volume, "endpoint"));
	add(list, "StorageUnavailable", refused ? "CredentialsRefused" : "BucketUnreachable",
	    message);
}

static void add_storage(struct step *s, json_t *list)
{
	bool unknown = s->m->engine && !step_fe(s);
	DATA_EACH(volume, json_object_get(step_fe(s), "storage")) {
		if (data_is(volume, "state", "REFUSED") ||
		    data_is(volume, "state", "UNREACHABLE")) {
			add_storage_fault(s, list, volume);
			return;
		}
		unknown |= !data_is(volume, "state", "OK");
	}
	if (unknown)
		keep(s, list, "StorageUnavailable");
}

/* ---- BEs ---- */
static const char *first_lost_backend(const struct step *s)
{
	for (int64_t i = 0; i < s->m->part[MODEL_BE].replicas; i++) {
		autofree char *name = xasprintf("%s-be-%lld", s->m->name, (long long)i);
		const json_t *pod = step_pod_named(s, name);
		if (pod && step_fe_lost(s, pod))
			return data_text(pod, "metadata.name");
	}
	return NULL;
}

static char *describe_lost_backend(const struct step *s)
{
	const char *lost = first_lost_backend(s);
	const int64_t stray = step_stray_backend(s);
	if (lost && step_row_of(s, data_get(s->world, "fe.backends"), lost))
		return xasprintf(
			"pod %s is ready, but the FE gets no heartbeat from it; see ErrMsg in "
			"SHOW BACKENDS, and check NetworkPolicies and the ports in be.conf",
			lost);
	if (lost)
		return xasprintf("pod %s is ready, but the FE does not list it as a BE; delete the "
		                 "pod, so that it registers again",
		                 lost);
	if (stray < 0)
		return NULL;
	return xasprintf(
		"pod %s-be-%lld was removed without a decommission, so its tablets are being "
		"copied from other replicas; if it held the only ones, set the BEs' "
		"replicas to %lld until it has returned",
		s->m->name, (long long)stray, (long long)stray + 1);
}

/* ---- backups ---- */
static void add_backup(struct step *s, json_t *list)
{
	const json_t *backup = json_object_get(s->world, "backup");
	const bool overdue = data_get_bool(backup, "overdue", false);
	if (data_get_bool(backup, "unknown", false))
		keep(s, list, "BackupFailing");
	else if (data_get_str(backup, "message"))
		add(list, "BackupFailing", overdue ? "BackupOverdue" : "BackupFailed",
		    data_text(backup, "message"));
}

void step_health(struct step *s, json_t *list)
{
	if (s->m->warehouse || s->everyday.hibernating)
		return;
	autofree char *lost = s->m->part[MODEL_BE].present ? describe_lost_backend(s) : NULL;
	if (lost)
		add(list, "BackendLost", "NotAlive", lost);
	add_storage(s, list);
	degrade_for(s, list, "StorageUnavailable");
	degrade_for(s, list, "BackendLost");
	/* The cluster stays Ready: GitOps tools would roll an upgrade back, and a restore would not start. */
	add_backup(s, list);
}
