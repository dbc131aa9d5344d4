#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/render/render.h"

#define MOUNT "/etc/roost/cluster-tls"

static json_t *file_of(const char *secret, const char *key)
{
	return json_pack("{s:{s:s, s:[{s:s, s:s}]}}", "secret", "name", secret, "items", "key", key,
	                 "path", key);
}

static void add_variable(json_t *pod, const char *name, const char *value)
{
	json_array_append_new(json_object_get(pod, "env"),
	                      json_pack("{s:s, s:s}", "name", name, "value", value));
}

void render_tls(const struct model_cluster *m, enum model_role role, json_t *pod)
{
	if (kube_login_tls_mode(m->cr) == TLS_OFF)
		return;
	const json_t *tls = data_get(m->cr, "status.tls");
	const char *secret = data_text(tls, "secretName"), *mode = data_text(tls, "mode");
	add_variable(pod, "ROOST_TLS_DIR", MOUNT);
	add_variable(pod, "ROOST_TLS_MODE", tls_mode_name(kube_login_tls_mode(m->cr)));
	add_variable(pod, "ROOST_TLS_SERVER_NAME", data_text(tls, "serverName"));
	if (data_is(tls, "mode", KUBE_TLS_INTERNAL))
		add_variable(pod, "ROOST_TLS_INTERNAL_REQUIRED", "true");
	/* With a keystore, the engine refuses the connectors' reads unless fe.conf allows them. */
	if (role == MODEL_FE && m->tls && !data_get_bool(m->tls, "allPorts", false))
		add_variable(pod, RENDER_CLEAR_TEXT_SCANS,
		             m->part[role].ports.keystore ? "false" : "true");
	json_object_set_new(json_object_get(pod, "labels"), RENDER_TLS_LABEL, json_string(mode));
	json_array_append_new(
		json_object_get(pod, "volumes"),
		json_pack("{s:s, s:{s:[o, o, o]}}", "name", RENDER_TLS_VOLUME, "projected",
	                  "sources", file_of(secret, "tls.crt"), file_of(secret, "tls.key"),
	                  file_of(data_text(tls, kube_login_ca_field(tls)), "ca.crt")));
	json_array_append_new(json_object_get(pod, "mounts"),
	                      json_pack("{s:s, s:s, s:b}", "name", RENDER_TLS_VOLUME, "mountPath",
	                                MOUNT, "readOnly", 1));
}
