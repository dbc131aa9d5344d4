#include "operator/act/poller.h"

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/model/cluster.h"

enum { TICK_MS = 100 };

bool act_poller_should_stop(void *poller)
{
	const struct act_poller *p = poller;
	return p->stop || !p->config.may_write(p->config.arg);
}

static void *run(void *arg)
{
	struct act_poller *p = arg;
	for (struct deadline next = deadline_in(0); !p->stop; clock_sleep_ms(TICK_MS)) {
		if (!deadline_passed(next) || act_poller_should_stop(p))
			continue;
		p->look(p->arg);
		next = deadline_in(p->period_ms);
	}
	return NULL;
}

int act_poller_start(struct act_poller *p, struct err *err)
{
	static const char *const no_managers[] = { NULL };
	int rc = kube_client_new(p->config.kube, &p->kube, err);
	if (rc < 0)
		return rc;
	kube_client_slim(p->kube, no_managers);
	kube_client_stop_when(p->kube, act_poller_should_stop, p);
	if (pthread_create(&p->thread, NULL, run, p) != 0)
		abort();
	return 0;
}

void act_poller_stop(struct act_poller *p)
{
	p->stop = true;
	(void)pthread_join(p->thread, NULL);
	kube_client_free(p->kube);
	json_decref(p->unlisted);
}

struct listing {
	const struct act_config *config;
	act_poller_add add;
	json_t *clusters;
};

static int on_item(void *arg, json_t *item)
{
	const struct listing *l = arg;
	const char *ns = data_text(item, "metadata.namespace");
	autofree char *key = xasprintf("%s/%s", ns, data_text(item, "spec.cluster"));
	if (l->config->serves(l->config->arg, ns))
		l->add(l->clusters, key, item);
	return 0;
}

/* All kinds or nothing, because a backup must not miss its cluster's restore. */
static int list_namespace(struct act_poller *p, const char *ns,
                          const struct kube_kind *const *kinds, act_poller_add add,
                          json_t *clusters, struct err *err)
{
	_cleanup_json_ json_t *own = json_object();
	struct listing l = { &p->config, add, own };
	for (size_t k = 0; kinds[k]; k++) {
		const struct kube_list_query q = { .kind = kinds[k], .ns = ns };
		int rc = kube_list(p->kube, &q, on_item, &l, NULL, err);
		if (rc != 0)
			return rc;
	}
	return json_object_update(clusters, own);
}

json_t *act_poller_list(struct act_poller *p, const struct kube_kind *const *kinds,
                        act_poller_add add)
{
	_cleanup_json_ json_t *clusters = json_object(), *before = p->unlisted;
	size_t n = p->n_namespaces ? p->n_namespaces : 1;
	p->unlisted = json_object();
	for (size_t i = 0; i < n; i++) {
		const char *ns = p->n_namespaces ? p->namespaces[i] : NULL;
		struct err err = ERR_INIT;
		if (list_namespace(p, ns, kinds, add, clusters, &err) == 0)
			continue;
		json_object_set_new(p->unlisted, ns ? ns : "", json_true());
		if (!json_object_get(before, ns ? ns : ""))
			log_warn("%s are not reconciled%s%s; check the roost.io CRDs and RBAC: %s",
			         p->what, ns ? " in namespace " : "", ns ? ns : "", err.msg);
	}
	return json_object_size(p->unlisted) < n ? TAKE_PTR(clusters) : NULL;
}

bool act_poller_has_listed(const struct act_poller *p, const char *cluster)
{
	autofree char *ns = xstrndup(cluster, strcspn(cluster, "/"));
	return !json_object_get(p->unlisted, ns);
}

const char *act_poller_obstacle(const json_t *cr)
{
	if (!cr)
		return "spec.cluster names no StarRocksCluster in this namespace";
	if (!model_says(cr, MODEL_ENGINE_ANNOTATION))
		return "the cluster does not run Roost's engine";
	if (model_says(cr, "roost.io/paused") || data_get_bool(cr, "spec.hibernate", false))
		return "the cluster is paused or hibernated";
	return NULL;
}
