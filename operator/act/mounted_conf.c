/* Observes the parts of a role's configuration file that the planner needs beyond world.conf, as when the file comes from a Secret. */
#include "lib/data/base64.h"
#include "lib/data/json.h"
#include "operator/act/run_priv.h"
#include "operator/model/data_paths.h"
#include "operator/plan/step.h"

enum { SECRET_MAX = 1024 * 1024 };

/* *ret stays NULL if the Secret does not exist or may not be read. */
static int read_secret(struct worker *w, const char *ns, const struct model_file *file, char **ret,
                       char digest[17], struct err *err)
{
	_cleanup_json_ json_t *secret = NULL;
	_cleanup_buf_ struct buf text = BUF_INIT(SECRET_MAX);
	int rc = kube_get(w->kube, &(struct kube_ref){ &KUBE_SECRET, ns, file->name, NULL },
	                  &secret, err);
	if (rc != 0)
		return rc == KUBE_NOT_FOUND || rc == KUBE_FORBIDDEN ? 0 : rc;
	const json_t *value = json_object_get(data_get(secret, "data"), file->key);
	if (value)
		step_digest(value, digest);
	if (data_base64_decode(data_str(value), &text) == 0)
		*ret = xstrdup(buf_cstr(&text));
	return 0;
}

/* *ret stays NULL if the ConfigMap does not exist. */
static int read_config_map(struct worker *w, const char *cluster, const char *ns,
                           const struct model_file *file, char **ret, struct err *err)
{
	autofree char *text = NULL;
	int rc = observe_conf_get(w->r->config.conf, w->kube, cluster, ns, file->name, file->key,
	                          &text, err);
	if (rc == 0 && (*text || observe_conf_has(w->r->config.conf, ns, file->name, NULL)))
		*ret = TAKE_PTR(text);
	return rc;
}

static void note(json_t *world, const char *field, enum model_role role, json_t *value)
{
	autofree char *path = xasprintf("%s.%s", field, MODEL_ROLE_NAME[role]);
	data_set(world, path, value);
}

void act_note_missing_conf(json_t *world, enum model_role role, const char *kind, const char *name)
{
	note(world, "conf_missing", role, json_sprintf("%s %s", kind, name));
}

/* The file may hold credentials, so only its paths enter the observed state. */
static void note_paths(json_t *world, enum model_role role, const char *text)
{
	_cleanup_buf_ struct buf lines = BUF_INIT(SECRET_MAX);
	const char *key = model_data_key(role);
	(void)buf_addf(&lines, "%s = %.*s", key, STR_ARG(model_conf_exact(str_of(text), key)));
	for (const char *const *reloaded = MODEL_RELOADED_KEYS; *reloaded; reloaded++) {
		struct str path = model_conf_exact(str_of(text), *reloaded);
		if (path.len)
			(void)buf_addf(&lines, "\n%s = %.*s", *reloaded, STR_ARG(path));
	}
	note(world, "mounted_conf", role, data_json_string(buf_cstr(&lines), ""));
}

static int add_role(struct worker *w, const char *key, const struct model_cluster *m,
                    enum model_role role, json_t *world, struct err *err)
{
	const struct model_part *p = &m->part[role];
	struct model_file file;
	char *text = NULL, digest[17] = "";
	if (!p->present || !model_conf_file(p, role, &file) || !model_name_ok(file.name))
		return 0;
	int rc = file.secret ? read_secret(w, m->ns, &file, &text, digest, err)
	                     : read_config_map(w, key, m->ns, &file, &text, err);
	if (rc != 0)
		return rc;
	if (!text) {
		act_note_missing_conf(world, role, file.secret ? "Secret" : "ConfigMap", file.name);
		return 0;
	}
	if (*digest)
		note(world, "conf_file", role, json_pack("{s:s}", "digest", digest));
	else if (!file.secret &&
	         (*text ? !model_is_conf_map(p, &file)
	                : observe_conf_has(w->r->config.conf, m->ns, file.name, file.key)))
		note(world, "conf_file", role, json_pack("{s:s}", "text", text));
	if (*text && role != MODEL_CN && model_mounted_conf(p, role, &file))
		note_paths(world, role, text);
	mem_free_secret(text);
	return 0;
}

int act_add_mounted_conf(struct worker *w, const char *key, const struct model_cluster *m,
                         json_t *world, struct err *err)
{
	int rc = 0;
	for (enum model_role role = MODEL_FE; rc == 0 && role < MODEL_ROLES; role++)
		rc = add_role(w, key, m, role, world, err);
	return rc;
}
