/* The scaler's permissions on one cluster or warehouse: a Role that names each object, and its binding. The scaler's own ClusterRole only reads
 * the custom resources. Roles are not watched, so they are applied again periodically. */
#include <string.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/act/run_priv.h"

#define RBAC "rbac.authorization.k8s.io"

enum { AGAIN_MS = 600000, RETRY_MS = 10000 };

static const struct kube_kind role_kind = { RBAC "/v1", "Role", "roles" };
static const struct kube_kind binding_kind = { RBAC "/v1", "RoleBinding", "rolebindings" };

static void add_name(json_t *names, const char *name)
{
	if (name && *name && !data_has(names, name))
		json_array_append_new(names, json_string(name));
}

/* These are the Secrets of scaler/source/config.c. A warehouse is read through its cluster. */
static json_t *secrets_of(const struct model_cluster *m)
{
	json_t *names = json_array();
	const json_t *tls = data_get(m->cr, m->engine ? "status.tls" : "spec.tls");
	autofree char *token = render_object_name(m->name, RENDER_TOKEN),
		      *user = kube_login_user_secret(m->name);
	if (m->warehouse)
		return names;
	add_name(names, data_get_str(tls, kube_login_ca_field(tls)));
	if (m->engine) {
		add_name(names, data_get_str(m->tls, kube_login_ca_field(m->tls)));
		add_name(names, token);
		return names;
	}
	const char *root = kube_login_root(m->cr).secret;
	add_name(names, root ? root : kube_login_env(m->part[MODEL_FE].env).secret);
	add_name(names, kube_login_user(m->cr) ? user : NULL);
	return names;
}

/* `names` and `verbs` are stolen. A rule without names is omitted, because it would cover every object. */
static void add_rule(json_t *rules, const char *group, const char *resource, json_t *names,
                     json_t *verbs)
{
	_cleanup_json_ json_t *rule =
		json_pack("{s:[s], s:[s], s:o, s:o}", "apiGroups", group, "resources", resource,
	                  "resourceNames", names, "verbs", verbs);
	if (json_array_size(names) > 0)
		json_array_append(rules, rule);
}

static json_t *rules_of(const struct model_cluster *m)
{
	json_t *rules = json_array();
	add_rule(rules, "", "secrets", secrets_of(m), json_pack("[s]", "get"));
	add_rule(rules, "", "configmaps", json_pack("[s+]", m->name, "-roost-history"),
	         json_pack("[s, s, s]", "get", "create", "patch"));
	add_rule(rules, "apps", "deployments/scale", json_pack("[s+]", m->name, "-cn"),
	         json_pack("[s, s]", "get", "patch"));
	return rules;
}

static int apply(struct worker *w, const struct model_cluster *m, const struct kube_kind *kind,
                 json_t *fields, struct err *err)
{
	autofree char *name = xasprintf("%s-roost-scaler", m->name);
	_cleanup_json_ json_t *object =
		json_pack("{s:s, s:s, s:{s:s, s:s, s:[{s:s, s:s, s:s, s:s}]}}", "apiVersion",
	                  kind->api, "kind", kind->kind, "metadata", "name", name, "namespace",
	                  m->ns, "ownerReferences", "apiVersion", KUBE_CLUSTER.api, "kind",
	                  m->owner_kind ? m->owner_kind : KUBE_CLUSTER.kind, "name",
	                  m->owner_name ? m->owner_name : m->name, "uid", m->uid);
	json_object_update(object, fields);
	return kube_apply(w->kube, &(struct kube_ref){ kind, m->ns, name, NULL }, ACT_MANAGER,
	                  object, NULL, err);
}

static json_t *binding_of(const struct model_cluster *m, const char *account)
{
	size_t slash = strcspn(account, "/");
	return json_pack("{s:{s:s, s:s, s:s+}, s:[{s:s, s:s%, s:s}]}", "roleRef", "apiGroup", RBAC,
	                 "kind", role_kind.kind, "name", m->name, "-roost-scaler", "subjects",
	                 "kind", "ServiceAccount", "namespace", account, slash, "name",
	                 account + slash + 1);
}

void act_keep_scaler_role(struct worker *w, const char *key, struct record *rec,
                          const struct model_cluster *m)
{
	const struct act_config *config = &w->r->config;
	if (!config->scaler_account || m->deleting || model_says(m->cr, MODEL_RELEASED))
		return;
	_cleanup_json_ json_t *role = json_pack("{s:o}", "rules", rules_of(m));
	autofree char *text = data_json_text(role);
	uint64_t digest = str_hash(str_of(text), str_hash(str_of(m->uid), 0));
	int64_t now = clock_mono_ms();
	if ((digest != rec->scaler_role || now >= rec->scaler_role_due_ms) &&
	    config->may_write(config->arg)) {
		_cleanup_json_ json_t *binding = binding_of(m, config->scaler_account);
		struct err err = ERR_INIT;
		bool failed = apply(w, m, &role_kind, role, &err) != 0 ||
		              apply(w, m, &binding_kind, binding, &err) != 0;
		if (failed)
			log_warn("cluster=%s could not give the scaler its rights: %s", key,
			         err.msg);
		rec->scaler_role = digest;
		rec->scaler_role_due_ms = now + (failed ? RETRY_MS : AGAIN_MS);
	}
	int64_t left = rec->scaler_role_due_ms - now;
	observe_queue_add(config->queue, key, left > 0 ? left : RETRY_MS);
}
