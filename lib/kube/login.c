#include "lib/kube/login.h"

#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

struct kube_password kube_login_root(const json_t *cr)
{
	const json_t *at = data_get(cr, "spec.rootPasswordSecret");
	if (!at)
		at = data_get(cr, "status.rootPasswordSecret");
	const char *secret = data_get_str(at, "name"), *key = data_get_str(at, "key");
	return (struct kube_password){ .secret = secret,
		                       .key = !secret ? NULL
		                              : key   ? key
		                                      : KUBE_LOGIN_KEY };
}

struct kube_password kube_login_env(const json_t *env)
{
	size_t i;
	const json_t *e;
	json_array_foreach((json_t *)(uintptr_t)env, i, e)
	{
		const char *name = data_get_str(e, "name");
		struct kube_password p = { data_get_str(e, "value"),
			                   data_get_str(e, "valueFrom.secretKeyRef.name"),
			                   data_get_str(e, "valueFrom.secretKeyRef.key") };
		if (!name || strcmp(name, "MYSQL_PWD") != 0)
			continue;
		if (p.value)
			return (struct kube_password){ .value = p.value };
		if (p.secret && p.key)
			return p;
	}
	return (struct kube_password){ 0 };
}

const char *kube_login_user(const json_t *cr)
{
	const json_t *user = data_get(cr, "spec.sqlUser");
	const char *name = data_get_str(user, "name");
	bool by_default = !user && kube_login_root(cr).secret &&
	                  data_is(cr, "metadata.annotations.roost\\.io/engine", "true");
	if (!data_get_bool(user, "enabled", by_default))
		return NULL;
	return name ? name : "roost_operator";
}

char *kube_login_user_secret(const char *cluster)
{
	return xasprintf("%s-roost-sql", cluster);
}

const char *kube_login_ca_field(const json_t *tls)
{
	return data_get(tls, "caSecretName") ? "caSecretName" : "secretName";
}

enum tls_mode kube_login_tls_mode(const json_t *cr)
{
	if (data_is(cr, "status.tls.mode", KUBE_TLS_INTERNAL))
		return TLS_PREFERRED;
	return tls_mode_named(data_get_str(cr, "status.tls.mode"));
}

const json_t *kube_login_tls(const json_t *cr)
{
	if (kube_login_tls_mode(cr) >= TLS_PREFERRED)
		return data_get(cr, "status.tls");
	return data_get_bool(cr, "spec.tls.allPorts", false) ? NULL : data_get(cr, "spec.tls");
}

json_t *kube_login_certificate(const json_t *tls, const char *service)
{
	const char *name = data_get_str(tls, "serverName");
	if (!tls)
		return NULL;
	return json_pack("{s:s, s:s*, s:s}", "secretName", data_text(tls, "secretName"),
	                 "caSecretName", data_get_str(tls, "caSecretName"), "serverName",
	                 name ? name : service);
}
