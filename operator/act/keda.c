/* What a step must be told of KEDA, and the one write of it that holds a secret. */
#include <errno.h>
#include <string.h>

#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "operator/observe/metrics.h"
#include "operator/act/run_priv.h"
#include "operator/plan/step.h"

enum { TOKEN_MAX = 4096, CA_MAX = 512 * 1024, SECRET_CHECK_MS = 10000 };

/* The scaler's token as callers show it; NULL when there is none. */
static char *token_of(const struct worker *w)
{
	_cleanup_buf_ struct buf text = BUF_INIT(TOKEN_MAX);
	const char *file = w->r->config.scaler_token_file;
	if (!file || fd_read_file(file, &text, NULL) < 0)
		return NULL;
	struct str rest = { text.p, text.len }, line;
	if (!str_split(&rest, '\n', &line) || str_trim(line).len == 0)
		return NULL;
	return str_dup(str_trim(line));
}

/* The CA of an HTTPS scaler, or NULL. */
static char *ca_of(const struct worker *w)
{
	_cleanup_buf_ struct buf text = BUF_INIT(CA_MAX);
	const char *file = w->r->config.scaler_ca_file;
	if (!file || fd_read_file(file, &text, NULL) < 0 || text.len == 0)
		return NULL;
	return buf_take(&text);
}

/* Named after its content, so that none is ever written twice. */
static char *secret_name(const struct model_cluster *m, const char *token, const char *ca)
{
	char digest[17];
	_cleanup_json_ json_t *text = json_pack("s+", token, ca ? ca : "");
	if (!text)
		return NULL;
	step_digest(text, digest);
	return xasprintf("%s-cn-scaler-%.8s", m->name, digest);
}

/* Secrets are not watched. */
static void check_secret(const struct worker *w, struct record *rec, const char *ns)
{
	struct err err = ERR_INIT;
	int64_t now = clock_mono_ms();
	if (!rec->scaler_secret || now - rec->scaler_secret_at_ms < SECRET_CHECK_MS)
		return;
	rec->scaler_secret_at_ms = now;
	const struct kube_ref ref = { &KUBE_SECRET, ns, rec->scaler_secret, NULL };
	if (kube_get(w->kube, &ref, NULL, &err) == KUBE_NOT_FOUND) {
		free(rec->scaler_secret);
		rec->scaler_secret = NULL;
	}
}

json_t *act_keda_world(const struct worker *w, struct record *rec, const struct model_cluster *m)
{
	const char *url = w->r->config.scaler_url;
	unsigned watch = observe_watch_of(w->r->config.watches, &KUBE_SCALED_OBJECT, m->ns);
	if (!url || !*url || !observe_store_present(w->r->config.store, watch))
		return NULL;
	char *token = token_of(w);
	autofree char *ca = ca_of(w);
	autofree char *name = token ? secret_name(m, token, ca) : NULL;
	mem_free_secret(token);
	check_secret(w, rec, m->ns);
	bool have = name && rec->scaler_secret && strcmp(name, rec->scaler_secret) == 0;
	return json_pack("{s:s, s:s*, s:b, s:b}", "url", url, "token", name, "have", have, "ca",
	                 ca != NULL);
}

int act_create_scaler_secret(struct worker *w, struct record *rec, const struct kube_ref *ref,
                             const json_t *world, struct err *err)
{
	const json_t *cr = json_object_get(world, "cr");
	const char *name = data_get_str(cr, "metadata.name");
	bool house = model_is_warehouse(cr);
	const struct kube_kind *owner = house ? &KUBE_WAREHOUSE : &KUBE_CLUSTER;
	autofree char *as = xasprintf(house ? "%s-warehouse" : "%s", name);
	char *token = token_of(w);
	if (!token)
		return err_set(err, -ENOENT, "the scaler's token is gone");
	autofree char *ca = ca_of(w);
	_cleanup_json_ json_t *secret = json_pack(
		"{s:s, s:s, s:{s:s, s:s, s:{s:s, s:s}, s:[{s:s, s:s, s:s, s:s, s:b}]}, s:s, s:b, "
		"s:{s:s, s:s*}}",
		"apiVersion", "v1", "kind", "Secret", "metadata", "name", ref->name, "namespace",
		ref->ns, "labels", "app.kubernetes.io/component", "autoscaler",
		"app.starrocks.ownerreference/name", as, "ownerReferences", "apiVersion",
		owner->api, "kind", owner->kind, "name", name, "uid",
		data_get_str(cr, "metadata.uid"), "controller", 1, "type", "Opaque", "immutable", 1,
		"stringData", "token", token, "ca.crt", ca);
	mem_free_secret(token);
	int rc = secret ? kube_create(w->kube, ref, secret, NULL, err) : KUBE_INVALID;
	if (rc == 0)
		observe_metric_add(OBSERVE_WRITES_CREATE, 1);
	if (rc != 0 && rc != KUBE_EXISTS)
		return rc;
	free(rec->scaler_secret);
	rec->scaler_secret = xstrdup(ref->name);
	rec->scaler_secret_at_ms = clock_mono_ms();
	return 0;
}

/* For KEDA before 2.18: its HPA has no tolerance, and its fallback for a custom resource ends KEDA's operator (2.17) or may scale
 * in (before). Without one KEDA holds the replicas. */
static json_t *for_old_keda(const json_t *object)
{
	json_t *plain = json_deep_copy(object);
	static const char behavior[] = "spec.advanced.horizontalPodAutoscalerConfig.behavior";
	json_object_del(json_object_get(plain, "spec"), "fallback");
	json_object_del(json_object_get(data_get(plain, behavior), "scaleUp"), "tolerance");
	json_object_del(json_object_get(data_get(plain, behavior), "scaleDown"), "tolerance");
	return plain;
}

int act_apply_scaled(struct worker *w, const struct kube_ref *ref, const json_t *object,
                     json_t **ret, struct err *err)
{
	int rc = kube_apply(w->kube, ref, ACT_MANAGER, object, ret, err);
	if (rc != KUBE_INVALID || !strstr(err->msg, KUBE_UNDECLARED))
		return rc;
	/* The outcome is not remembered: the unknown field may be one user's typo, which then fails again. */
	_cleanup_json_ json_t *plain = for_old_keda(object);
	return kube_apply(w->kube, ref, ACT_MANAGER, plain, ret, err);
}
