#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/render/render.h"

#define MOUNT "/etc/roost/cluster-tls"

static json_t *file_of(const char *secret, const char *key)
{
	return json_pack("{s:{s:s, s:[{s:s, s:s}]}}", "secret", "name", secret, "items", "key", key,
	                 "path", key);
}

void render_tls(const struct model_cluster *m, json_t *pod)
{
	if (kube_login_tls_mode(m->cr) == TLS_OFF)
		return;
	const json_t *tls = data_get(m->cr, "status.tls");
	const char *secret = data_text(tls, "secretName"), *mode = data_text(tls, "mode");
	const char *const env[][2] = { { "ROOST_TLS_DIR", MOUNT },
		                       { "ROOST_TLS_MODE", mode },
		                       { "ROOST_TLS_SERVER_NAME", data_text(tls, "serverName") } };
	for (size_t i = 0; i < ARRAY_LEN(env); i++)
		json_array_append_new(
			json_object_get(pod, "env"),
			json_pack("{s:s, s:s}", "name", env[i][0], "value", env[i][1]));
	json_object_set_new(json_object_get(pod, "labels"), RENDER_TLS_LABEL, json_string(mode));
	json_array_append_new(
		json_object_get(pod, "volumes"),
		json_pack("{s:s, s:{s:[o, o, o]}}", "name", "roost-cluster-tls", "projected",
	                  "sources", file_of(secret, "tls.crt"), file_of(secret, "tls.key"),
	                  file_of(data_text(tls, kube_login_ca_field(tls)), "ca.crt")));
	json_array_append_new(json_object_get(pod, "mounts"),
	                      json_pack("{s:s, s:s, s:b}", "name", "roost-cluster-tls", "mountPath",
	                                MOUNT, "readOnly", 1));
}
