/* Computes one digest of the files that a role's pods mount besides their configuration file. ConfigMaps are watched, and Secrets are polled. Only
 * digests of a Secret are stored. */
#include <errno.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "operator/act/run_priv.h"
#include "operator/model/data_paths.h"
#include "operator/plan/step.h"

enum { SECRETS_MS = 60000 };

static int of_maps(struct worker *w, const char *key, const struct model_cluster *m,
                   const struct model_part *p, json_t *out, struct err *err)
{
	size_t i;
	const json_t *c;
	json_array_foreach(p->config_maps, i, c)
	{
		const char *name = data_get_str(c, "name");
		char digest[17];
		if (!name || !model_name_ok(name))
			continue;
		const char *but = p->conf_map && strcmp(p->conf_map, name) == 0 ? p->conf_key : "";
		int rc = observe_conf_digest(w->r->config.conf, w->kube, key, m->ns, name, but,
		                             digest, err);
		if (rc != 0)
			return rc;
		json_array_append_new(out, json_sprintf("%s=%s", name, digest));
	}
	return 0;
}

static json_t *digest_of(const json_t *value)
{
	char digest[17];
	step_digest(value, digest);
	return json_string(digest);
}

/* A Secret that cannot be read keeps its previous digests. */
static const json_t *digests_of(struct worker *w, struct record *rec, const char *ns,
                                const char *name, bool again)
{
	_cleanup_json_ json_t *secret = NULL;
	if ((again || !json_object_get(rec->mounts, name)) &&
	    kube_get(w->kube, &(struct kube_ref){ &KUBE_SECRET, ns, name, NULL }, &secret, NULL) ==
	            0) {
		json_t *data = json_object_get(secret, "data"), *keys = json_object(), *value;
		const char *key;
		json_object_foreach(data, key, value)
		{
			json_object_set_new(keys, key, digest_of(value));
		}
		json_object_set_new(rec->mounts, name,
		                    json_pack("{s:o, s:o}", "all", digest_of(data), "keys", keys));
	}
	return json_object_get(rec->mounts, name);
}

/* Returns the digest of a Secret without the files that an FE with this configuration reloads. */
static json_t *lasting_digest(struct str fe_conf, const json_t *mount, const json_t *digests)
{
	json_t *keys = json_object_get(digests, "keys"), *value;
	_cleanup_json_ json_t *lasting = json_object();
	const char *key;
	json_object_foreach(keys, key, value)
	{
		if (!model_is_reloaded(fe_conf, mount, key))
			json_object_set(lasting, key, value);
	}
	return json_object_size(lasting) < json_object_size(keys)
	               ? digest_of(lasting)
	               : json_string(data_text(digests, "all"));
}

static void of_secrets(struct worker *w, struct record *rec, const struct model_cluster *m,
                       enum model_role role, const json_t *world, json_t *all, json_t *lasting)
{
	const char *mounted = data_get_str(world, "mounted_conf.fe");
	const char *fe_conf = mounted ? mounted : data_text(world, "conf.fe");
	const bool due = clock_mono_ms() - rec->mounts_at_ms >= SECRETS_MS;
	struct model_file conf = { 0 };
	(void)model_conf_file(&m->part[role], role, &conf);
	DATA_EACH(mount, m->part[role].secrets) {
		const char *name = data_get_str(mount, "name");
		if (!name)
			continue;
		/* The copy of a configuration file and its digest change in one rollout. */
		const bool has_conf = conf.secret && strcmp(conf.name, name) == 0;
		const json_t *digests = digests_of(w, rec, m->ns, name, due || has_conf);
		_cleanup_json_ json_t *digest = lasting_digest(
			str_of(m->engine && role == MODEL_FE ? fe_conf : ""), mount, digests);
		json_array_append_new(all, json_sprintf("%s=%s", name, data_text(digests, "all")));
		json_array_append_new(lasting,
		                      json_sprintf("%s=%s", name, json_string_value(digest)));
	}
}

int act_add_mounts(struct worker *w, const char *key, struct record *rec,
                   const struct model_cluster *m, json_t *world, struct err *err)
{
	json_t *mounts = json_object(), *lasting_mounts = json_object();
	bool secrets = false;
	json_object_set_new(world, "mounts", mounts);
	json_object_set_new(world, "lasting_mounts", lasting_mounts);
	if (!rec->mounts)
		rec->mounts = json_object();
	for (int r = 0; r < MODEL_ROLES; r++) {
		const struct model_part *p = &m->part[r];
		_cleanup_json_ json_t *list = json_array();
		if (!p->present || !step_restarts_on_change(m, (enum model_role)r))
			continue;
		int rc = of_maps(w, key, m, p, list, err);
		if (rc != 0)
			return rc;
		_cleanup_json_ json_t *lasting = json_copy(list);
		of_secrets(w, rec, m, (enum model_role)r, world, list, lasting);
		secrets = secrets || json_array_size(p->secrets) > 0;
		if (json_array_size(list) == 0)
			continue;
		json_object_set_new(mounts, MODEL_ROLE_NAME[r], digest_of(list));
		json_object_set_new(lasting_mounts, MODEL_ROLE_NAME[r], digest_of(lasting));
	}
	if (!secrets)
		return 0;
	if (clock_mono_ms() - rec->mounts_at_ms >= SECRETS_MS)
		rec->mounts_at_ms = clock_mono_ms();
	observe_queue_add(w->r->config.queue, key, SECRETS_MS);
	return 0;
}
