#include "operator/act/lost_nodes.h"

#include <pthread.h>

#include "lib/data/json.h"
#include "lib/net/prom.h"
#include "operator/plan/everyday/lost.h"

enum {
	FRESH_MS = 4000,
	AGAIN_MS = 5000,
	STARTING_MS = 10 * 1000, /* most pods are ready by then, and cost no request */
	FORBIDDEN_MS = 10 * 60 * 1000,
	FORGET_MS = 30 * 1000,
	READS_MAX = 32, /* in one reconciliation */
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *known; /* {name: {at_ms, lost, zone}} */
static _Atomic int64_t forbidden_until_ms;

/* With the lock. */
static void forget_old(void)
{
	const char *name = NULL;
	json_t *node = NULL;
	void *next = NULL;
	json_object_foreach_safe(known, next, name, node)
	{
		if (clock_mono_ms() - data_get_int(node, "at_ms", 0) > FORGET_MS)
			json_object_del(known, name);
	}
}

static void remember(const char *name, bool lost, const char *zone)
{
	pthread_mutex_lock(&lock);
	if (!known)
		known = json_object();
	forget_old();
	json_object_set_new(known, name,
	                    json_pack("{s:I, s:b, s:s}", "at_ms", (json_int_t)clock_mono_ms(),
	                              "lost", lost, "zone", zone));
	pthread_mutex_unlock(&lock);
}

static json_t *recall(const char *name)
{
	pthread_mutex_lock(&lock);
	json_t *node = json_deep_copy(json_object_get(known, name));
	pthread_mutex_unlock(&lock);
	return node;
}

static void read_node(struct kube_client *kube, const char *name)
{
	_cleanup_json_ json_t *node = NULL;
	struct err err = ERR_INIT;
	int rc = kube_get(kube, &(struct kube_ref){ &KUBE_NODE, NULL, name, NULL }, &node, &err);
	if (rc == KUBE_FORBIDDEN)
		forbidden_until_ms = clock_mono_ms() + FORBIDDEN_MS;
	if (rc == 0 || rc == KUBE_NOT_FOUND)
		remember(name, step_condition_is(step_condition(node, "Ready"), "Unknown"),
		         data_text(node, "metadata.labels.topology\\.kubernetes\\.io/zone"));
}

int64_t act_add_lost_nodes(struct kube_client *kube, json_t *world)
{
	json_t *lost = json_object();
	int64_t again_ms = 0;
	unsigned reads = 0;
	json_object_set_new(world, "lost_nodes", lost);
	DATA_EACH(pod, json_object_get(world, "pods")) {
		const char *name = data_get_str(pod, "spec.nodeName");
		int64_t created_ms = 0;
		if (!name || step_condition_is(step_condition(pod, "Ready"), "True"))
			continue;
		bool may_read = clock_mono_ms() >= forbidden_until_ms;
		if (!may_read && step_looks_abandoned(pod))
			remember(name, true, "");
		else if (!may_read)
			continue;
		again_ms = AGAIN_MS;
		(void)clock_from_rfc3339(data_text(pod, "metadata.creationTimestamp"), &created_ms);
		if (llabs(clock_real_ms() - created_ms) < STARTING_MS)
			continue;
		_cleanup_json_ json_t *before = recall(name);
		bool fresh =
			before && clock_mono_ms() - data_get_int(before, "at_ms", 0) < FRESH_MS;
		if (!fresh && reads++ < READS_MAX)
			read_node(kube, name);
		_cleanup_json_ json_t *node = recall(name);
		if (data_get_bool(node, "lost", false))
			json_object_set_new(lost, name,
			                    json_pack("{s:s, s:b}", "zone", data_text(node, "zone"),
			                              "inferred", !may_read));
	}
	return again_ms;
}

void act_lost_nodes_metrics(struct buf *out)
{
	const char *name = NULL;
	json_t *node = NULL;
	bool any = false;
	prom_family(out, "roost_operator_node_lost", "gauge",
	            "1 for each Node that holds a cluster's pod and does not respond");
	pthread_mutex_lock(&lock);
	forget_old();
	json_object_foreach(known, name, node)
	{
		if (!data_get_bool(node, "lost", false))
			continue;
		prom_series(out, "roost_operator_node_lost", 1, "node", name, "zone",
		            data_text(node, "zone"), NULL);
		any = true;
	}
	pthread_mutex_unlock(&lock);
	if (!any)
		prom_series(out, "roost_operator_node_lost", 0, NULL);
}
