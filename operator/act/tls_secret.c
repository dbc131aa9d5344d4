/* Keeps the certificate that the operator issues, and its CA, in Secrets. The CA has no owner, so that clients still trust a
 * recreated cluster. */
#include <errno.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/act/issuer.h"
#include "operator/act/run_priv.h"
#include "operator/observe/ask.h"

#define ISSUED_FOR "roost.io/issued-for"

enum { CHECK_MS = 60000, RETRY_MS = 10000, DAY_S = 86400, DURATION_DAYS = 90 };

struct stored {
	struct kube_ref ref;
	json_t *secret; /* NULL: it does not exist */
	struct act_pem pem;
};

static void stored_free(struct stored *s)
{
	json_decref(s->secret);
	act_pem_free(&s->pem);
}

/* Only Secrets that the operator created for this cluster are ever replaced. */
static int load(struct kube_client *kube, const json_t *cr, const char *name, struct stored *s,
                struct err *err)
{
	s->ref = (struct kube_ref){ &KUBE_SECRET, data_text(cr, "metadata.namespace"), name, NULL };
	int rc = kube_get(kube, &s->ref, &s->secret, err);
	if (rc != 0)
		return rc == KUBE_NOT_FOUND ? 0 : -EIO;
	if (!json_equal(json_object_get(data_get(s->secret, "metadata.labels"), ISSUED_FOR),
	                data_get(cr, "metadata.name")))
		return err_set(err, -EEXIST,
		               "Secret %s exists and was not issued for this cluster; choose "
		               "another secretName",
		               name);
	s->pem = (struct act_pem){ observe_secret_key(s->secret, "tls.crt"),
		                   observe_secret_key(s->secret, "tls.key") };
	return 0;
}

static int store(struct kube_client *kube, const json_t *cr, const struct stored *s,
                 const char *ca_crt, struct err *err)
{
	_cleanup_json_ json_t *secret =
		s->secret ? json_deep_copy(s->secret)
			  : json_pack("{s:s, s:s, s:s, s:{s:s, s:{s:s}}}", "apiVersion", "v1",
	                              "kind", "Secret", "type", "kubernetes.io/tls", "metadata",
	                              "name", s->ref.name, "labels", ISSUED_FOR,
	                              data_text(cr, "metadata.name"));
	json_object_set_new(secret, "stringData",
	                    json_pack("{s:s, s:s, s:s}", "tls.crt", s->pem.crt, "tls.key",
	                              s->pem.key, "ca.crt", ca_crt));
	if ((s->secret ? kube_replace : kube_create)(kube, &s->ref, secret, NULL, err) != 0)
		return -EIO;
	log_info("cluster=%s/%s secret=%s certificate issued", s->ref.ns,
	         data_text(cr, "metadata.name"), s->ref.name);
	return 0;
}

static json_t *names_of(const json_t *cr, const json_t *tls, const char *suffix)
{
	static const char *const roles[] = { "fe", "be", "fe-observer" };
	const char *name = data_text(cr, "metadata.name"),
		   *ns = data_text(cr, "metadata.namespace");
	json_t *names = json_pack("[s]", "localhost");
	for (size_t i = 0; i < ARRAY_LEN(roles); i++) {
		autofree char *service = xasprintf("%s-%s-service", name, roles[i]);
		json_array_append_new(names, json_string(service));
		json_array_append_new(names, json_sprintf("%s.%s", service, ns));
		json_array_append_new(names, json_sprintf("%s.%s.svc", service, ns));
		json_array_append_new(names, json_sprintf("%s.%s.%s", service, ns, suffix));
		json_array_append_new(
			names, json_sprintf("*.%s-%s-search.%s.%s", name, roles[i], ns, suffix));
	}
	json_array_append(names, data_get(tls, "serverName"));
	json_array_extend(names, data_get(tls, "issue.dnsNames"));
	return names;
}

static int renew_ca(struct kube_client *kube, const json_t *cr, struct stored *ca, int64_t now_s,
                    struct err *err)
{
	struct act_pem renewed = { 0 };
	if (!act_certificate_is_due(ca->pem.crt, NULL, now_s))
		return 0;
	if (act_issue_ca(ca->pem.key, now_s, &renewed, err) < 0)
		return err->code;
	act_pem_free(&ca->pem);
	ca->pem = renewed;
	return store(kube, cr, ca, ca->pem.crt, err);
}

static int renew(struct worker *w, const json_t *cr, const json_t *tls, struct err *err)
{
	const char *name = data_text(tls, "secretName");
	autofree char *ca_name = xasprintf("%s-ca", name);
	_cleanup_(stored_free) struct stored leaf = { 0 }, ca = { 0 };
	_cleanup_json_ json_t *names = names_of(cr, tls, w->r->config.dns_suffix);
	int64_t now_s = clock_real_ms() / 1000,
		lifetime_s = DAY_S * data_get_int(tls, "issue.durationDays", DURATION_DAYS);
	int rc = load(w->kube, cr, name, &leaf, err);
	if (rc < 0 || !act_certificate_is_due(leaf.pem.crt, names, now_s))
		return rc;
	act_pem_free(&leaf.pem);
	if (load(w->kube, cr, ca_name, &ca, err) < 0 ||
	    renew_ca(w->kube, cr, &ca, now_s, err) < 0 ||
	    act_issue_certificate(&ca.pem, names, now_s, lifetime_s, &leaf.pem, err) < 0)
		return -EIO;
	return store(w->kube, cr, &leaf, ca.pem.crt, err);
}

void act_keep_certificate(struct worker *w, const char *key, struct record *rec,
                          const struct model_cluster *m, json_t *world)
{
	const json_t *cr = json_object_get(world, "cr");
	int64_t generation = data_get_int(cr, "metadata.generation", 0);
	if (!data_get(m->tls, "issue") || model_says(cr, MODEL_RELEASED) ||
	    data_get(cr, "metadata.deletionTimestamp"))
		return;
	if ((generation != rec->certificate_generation ||
	     clock_mono_ms() >= rec->certificate_due_ms) &&
	    w->r->config.may_write(w->r->config.arg)) {
		struct err err = ERR_INIT;
		free(rec->certificate_error);
		rec->certificate_error = renew(w, cr, m->tls, &err) < 0 ? xstrdup(err.msg) : NULL;
		rec->certificate_generation = generation;
		rec->certificate_due_ms =
			clock_mono_ms() + (rec->certificate_error ? RETRY_MS : CHECK_MS);
	}
	if (rec->certificate_error)
		json_object_set_new(world, "unissued",
		                    data_json_string(rec->certificate_error, "?"));
	int64_t left = rec->certificate_due_ms - clock_mono_ms();
	observe_queue_add(w->r->config.queue, key, left > 0 ? left : RETRY_MS);
}
