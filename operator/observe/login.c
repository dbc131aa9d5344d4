/* Reads a cluster's Secrets, and logs in to its FE. */
#include <errno.h>

#include "lib/base/log.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"
#include "lib/kube/login.h"
#include "operator/observe/ask.h"

/* This is Kubernetes' limit. A CA bundle is longer than a password. */
enum { SECRET_MAX = 1024 * 1024 };

json_t *observe_read_secret(struct ask *a, const char *name, struct err *err)
{
	struct kube_ref ref = { &KUBE_SECRET, data_get_str(a->target, "ns"), name, NULL };
	json_t *secret = NULL;
	if (kube_get(a->kube, &ref, &secret, err) == 0)
		return secret;
	log_warn("cluster=%s/%s secret=%s cannot be read: %s", ref.ns,
	         data_get_str(a->target, "name"), name, err->msg);
	return NULL;
}

char *observe_secret_key(const json_t *secret, const char *key)
{
	const char *text = json_string_value(json_object_get(json_object_get(secret, "data"), key));
	_cleanup_buf_ struct buf out = BUF_INIT(SECRET_MAX);
	if (!text || data_base64_decode(str_of(text), &out) < 0)
		return NULL;
	return buf_take(&out);
}

char *observe_secret(struct ask *a, const char *name, const char *key)
{
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *secret = name ? observe_read_secret(a, name, &err) : NULL;
	return observe_secret_key(secret, key);
}

static char *root_password(struct ask *a)
{
	const char *secret = data_get_str(a->target, "root_secret.name");
	if (secret)
		return observe_secret(a, secret, data_get_str(a->target, "root_secret.key"));
	struct kube_password p = kube_login_env(json_object_get(a->target, "env"));
	if (p.value)
		return xstrdup(p.value);
	return p.secret ? observe_secret(a, p.secret, p.key) : NULL;
}

int observe_open_as(struct ask *a, const char *user, const char *password, struct mysqlc **ret,
                    struct err *err)
{
	const char *ca_secret = data_get_str(a->target, "tls.ca");
	const char *name = data_get_str(a->target, "tls.name");
	struct err why = ERR_INIT;
	_cleanup_json_ json_t *secret = ca_secret ? observe_read_secret(a, ca_secret, &why) : NULL;
	autofree char *ca = observe_secret_key(secret, "ca.crt");
	struct mysqlc_address address = { .host = ca_secret ? name
		                                            : data_get_str(a->target, "host"),
		                          .port = (int)data_get_int(a->target, "query_port", 9030),
		                          .user = user,
		                          .password = password,
		                          .tls_ca = ca };
	/* The CA is read for each connection, so that a new one applies at once. There is no fallback to clear text. */
	int rc = 0;
	if (ca_secret && !secret)
		rc = err_set(err, -EKEYREJECTED, "spec.tls: Secret %s cannot be read: %s",
		             ca_secret, why.msg);
	else if (ca_secret && (!ca || !*ca))
		rc = err_set(err, -EKEYREJECTED, "spec.tls: Secret %s has no ca.crt", ca_secret);
	else
		rc = mysqlc_open(&address, a->by, ret, err);
	if (rc == -EKEYREJECTED) {
		json_object_set_new(a->answer, "tls_refused", json_true());
		if (ca && *ca)
			err_wrap(err, "TLS to the FE, whose certificate must be for %s", name);
	}
	return rc;
}

int observe_open_root(struct ask *a, struct mysqlc **ret, struct err *err)
{
	char *password = root_password(a);
	int rc = observe_open_as(a, "root", password, ret, err);
	mem_free_secret(password);
	if (rc == -EACCES)
		json_object_set_new(a->answer, "denied", json_true());
	return rc;
}
