/* The Secret of the operator's own database user (spec.sqlUser). */
#include <errno.h>
#include <string.h>

#include "lib/data/json.h"
#include "operator/observe/metrics.h"
#include "operator/act/run_priv.h"

/* Made once; whoever deletes it gets a new password, which root gives to the user. */
int act_create_sql_secret(struct worker *w, const struct kube_ref *ref, const json_t *world,
                          const json_t *write, struct err *err)
{
	const json_t *cr = json_object_get(world, "cr");
	const char *cluster = data_get_str(cr, "metadata.name");
	char password[ACT_PASSWORD_SIZE];
	act_new_password(password);
	_cleanup_json_ json_t *secret = json_pack(
		"{s:s, s:s, s:{s:s, s:s, s:{s:s, s:s}, s:[{s:s, s:s, s:s, s:s, s:b}]}, s:s, "
		"s:{s:s, s:s}}",
		"apiVersion", "v1", "kind", "Secret", "metadata", "name", ref->name, "namespace",
		ref->ns, "labels", "app.kubernetes.io/component", "fe",
		"app.starrocks.ownerreference/name", cluster, "ownerReferences", "apiVersion",
		KUBE_CLUSTER.api, "kind", KUBE_CLUSTER.kind, "name", cluster, "uid",
		data_get_str(cr, "metadata.uid"), "controller", 1, "type", "Opaque", "stringData",
		"username", data_get_str(write, "user"), "password", password);
	explicit_bzero(password, sizeof(password));
	int rc = secret ? kube_create(w->kube, ref, secret, NULL, err) : KUBE_INVALID;
	if (rc == 0)
		observe_metric_add(OBSERVE_WRITES_CREATE, 1);
	return rc == KUBE_EXISTS ? 0 : rc;
}
