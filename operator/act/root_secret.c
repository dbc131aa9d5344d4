/* The Secret with a generated root password. It has no owner, because the catalog's volumes outlive the cluster's resource. */
#include <errno.h>
#include <string.h>

#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/act/run_priv.h"
#include "operator/render/catalog_key.h"

/* Returns 1 if the object exists, 0 if not, and -1 after an error. A forbidden object counts as missing, so that the rejected write names the
 * missing permission. */
static int find(struct worker *w, const struct kube_ref *ref, json_t **ret, struct err *err)
{
	int rc = kube_get(w->kube, ref, ret, err);
	if (rc != 0 && rc != KUBE_NOT_FOUND && rc != KUBE_FORBIDDEN)
		return -1;
	return rc == 0 && !data_get(*ret, "metadata.deletionTimestamp");
}

static int exists(struct worker *w, const struct kube_ref *ref, struct err *err)
{
	_cleanup_json_ json_t *object = NULL;
	return find(w, ref, &object, err);
}

/* The chart declares the Secret without a value. Argo CD would prune a Secret that it no longer declared. */
static bool awaits_value(const json_t *secret, const char *key)
{
	return data_is(secret, "metadata.annotations.roost\\.io/value", "made-once") &&
	       !json_object_get(data_get(secret, "data"), key);
}

static int has_claim(struct worker *w, const struct model_cluster *m, const char *volume,
                     struct err *err)
{
	autofree char *name = xasprintf("%s-%s-fe-0", volume, m->name);
	return model_name_ok(volume)
	               ? exists(w, &(struct kube_ref){ &KUBE_PVC, m->ns, name, NULL }, err)
	               : 0;
}

/* Returns 1 if an earlier cluster has left its catalog. PVCs without the catalog's key were provisioned in advance, and the key alone outlives
 * deleted PVCs. */
static int is_retained(struct worker *w, const struct model_cluster *m, struct err *err)
{
	autofree char *key = render_catalog_key_name(m);
	int found = exists(w, &(struct kube_ref){ &KUBE_SECRET, m->ns, key, NULL }, err);
	if (found <= 0)
		return found;
	found = has_claim(w, m, "fe-meta", err);
	DATA_EACH(volume, m->part[MODEL_FE].volumes)
		found = found ? found : has_claim(w, m, data_text(volume, "name"), err);
	return found;
}

int act_add_root_secret(struct worker *w, struct record *rec, const struct model_cluster *m,
                        json_t *world, struct err *err)
{
	autofree char *own = model_root_secret(m), *set = xasprintf("StatefulSet/%s-fe", m->name);
	const json_t *named = data_get(m->cr, "spec.rootPasswordSecret");
	bool is_new = !json_object_get(json_object_get(world, "objects"), set);
	bool has_secret = named || is_new || data_get(m->cr, "status.rootPasswordSecret");
	/* Secrets are not watched. Without this one, FEs do not start and the operator cannot log in. */
	bool is_settled = !is_new && rec->root_secret_generation == m->generation &&
	                  act_any_fe_ready(world) && !data_get_bool(world, "fe.denied", false);
	if (!m->engine || !has_secret || is_settled)
		return 0;
	const struct kube_ref ref = { &KUBE_SECRET, m->ns, named ? data_text(named, "name") : own,
		                      NULL };
	_cleanup_json_ json_t *secret = NULL;
	int found = find(w, &ref, &secret, err);
	const char *key = named ? kube_login_root(m->cr).key : "password";
	bool empty = found > 0 && awaits_value(secret, key);
	int retained = found == 0 && is_new && !named ? is_retained(w, m, err) : 0;
	if (found < 0 || retained < 0)
		return -1;
	rec->root_secret_generation = found && !empty ? m->generation : 0;
	json_object_set_new(world, "retained", json_boolean(retained));
	json_object_set_new(world, "root_secret_missing", json_boolean(!found));
	json_object_set_new(world, "root_secret_empty", json_boolean(empty));
	act_note_root_secret(m->uid, secret, key);
	char *known = act_root_password(m->uid);
	json_object_set_new(world, "root_password_known", json_boolean(known));
	mem_free_secret(known);
	return 0;
}

void act_new_password(char out[ACT_PASSWORD_SIZE])
{
	/* The prefix satisfies enable_validate_password. */
	static const char prefix[] = "Ro0";
	memcpy(out, prefix, sizeof(prefix));
	fd_random_hex(out + strlen(prefix), (ACT_PASSWORD_SIZE - sizeof(prefix)) / 2);
}

/* The Secret's resourceVersion protects a value that was set meanwhile. */
static int fill(struct worker *w, const struct kube_ref *ref, const char *key, json_t *values,
                struct err *err)
{
	_cleanup_json_ json_t *secret = NULL;
	int rc = kube_get(w->kube, ref, &secret, err);
	if (rc != 0 || !awaits_value(secret, key))
		return rc;
	json_object_set(secret, "stringData", values);
	return kube_replace(w->kube, ref, secret, NULL, err);
}

/* The caller frees the result with mem_free_secret(). */
static char *password_of(const json_t *write)
{
	const char *uid = data_get_str(write, "restores");
	if (uid)
		return act_root_password(uid);
	char *password = xmalloc(ACT_PASSWORD_SIZE);
	act_new_password(password);
	return password;
}

int act_create_root_secret(struct worker *w, const struct kube_ref *ref, const json_t *write,
                           struct err *err)
{
	char *password = password_of(write);
	const char *key = data_text(write, "key");
	_cleanup_json_ json_t *secret =
		json_pack("{s:s, s:s, s:{s:s, s:s}, s:s, s:{s:s}}", "apiVersion", "v1", "kind",
	                  "Secret", "metadata", "name", ref->name, "namespace", ref->ns, "type",
	                  "Opaque", "stringData", key, password);
	mem_free_secret(password);
	if (!secret)
		return err_set(err, -EINVAL, "cannot restore Secret %s: the password is not UTF-8",
		               ref->name);
	int rc = kube_create(w->kube, ref, secret, NULL, err);
	if (rc == 0)
		observe_metric_add(OBSERVE_WRITES_CREATE, 1);
	return rc == KUBE_EXISTS ? fill(w, ref, key, json_object_get(secret, "stringData"), err)
	                         : rc;
}
