#include "operator/act/untaint.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>

#include "lib/base/log.h"
#include "lib/data/json.h"
#include "operator/observe/metrics.h"
#include "operator/observe/untaint.h"

enum { PERIOD_MS = 5000, NAP_MS = 100 };

struct act_untaint {
	struct act_untaint_config config;
	struct map *since;
	pthread_t thread;
	atomic_bool stop;
};

static void look(struct act_untaint *u, struct kube_client *kube)
{
	_cleanup_json_ json_t *starting = observe_nodes_starting(u->config.nodes);
	_cleanup_json_ json_t *due =
		observe_untaint_due(u->since, starting, u->config.store, clock_mono_ms());
	const char *name;
	json_t *node;
	json_object_foreach(due, name, node)
	{
		struct kube_ref ref = { &KUBE_NODE, NULL, name, NULL };
		struct err err = ERR_INIT;
		_cleanup_json_ json_t *patch =
			json_pack("{s:{s:s*}, s:{s:O}}", "metadata", "resourceVersion",
		                  data_get_str(node, "version"), "spec", "taints",
		                  json_object_get(node, "taints"));
		if (!u->config.may_write(u->config.arg))
			return;
		/* A Node that has changed meanwhile is retried in the next period. */
		int rc = kube_merge_patch(kube, &ref, patch, NULL, &err);
		observe_count(rc == 0 ? OBSERVE_WRITES : OBSERVE_REFUSED, "taints", KUBE_NODE.kind);
		if (rc == 0)
			log_info("node=%s lost its startup taint: no compute node serves there",
			         name);
		else if (rc != KUBE_CONFLICT && rc != KUBE_NOT_FOUND)
			log_warn("node=%s keeps its startup taint: %s", name, err.msg);
	}
}

static void *untaint_thread(void *arg)
{
	struct act_untaint *u = arg;
	_cleanup_(kube_client_freep) struct kube_client *kube = NULL;
	struct err err = ERR_INIT;
	if (kube_client_new(u->config.kube, &kube, &err) < 0) {
		log_error("startup taints are not looked after: %s", err.msg);
		return NULL;
	}
	while (!atomic_load(&u->stop)) {
		look(u, kube);
		for (int i = 0; i < PERIOD_MS / NAP_MS && !atomic_load(&u->stop); i++)
			clock_sleep_ms(NAP_MS);
	}
	return NULL;
}

int act_untaint_start(const struct act_untaint_config *config, struct act_untaint **ret,
                      struct err *err)
{
	struct act_untaint *u = xcalloc(1, sizeof(*u));
	u->config = *config;
	u->since = map_new(free);
	if (pthread_create(&u->thread, NULL, untaint_thread, u) != 0) {
		map_free(u->since);
		free(u);
		return err_set(err, -EAGAIN, "cannot start a thread");
	}
	*ret = u;
	return 0;
}

void act_untaint_free(struct act_untaint *u)
{
	if (!u)
		return;
	atomic_store(&u->stop, true);
	pthread_join(u->thread, NULL);
	map_free(u->since);
	free(u);
}
