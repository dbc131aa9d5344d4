#include "operator/act/problems.h"

#include <pthread.h>

#include "lib/data/json.h"
#include "lib/net/prom.h"
#include "operator/act/run_priv.h"

static const char PROBLEM[] = "roost_operator_cluster_problem";
static const char LOST_NODE[] = "roost_operator_cluster_node_lost";

/* A few failures in a row are usual after conflicts. */
enum { LASTING_FAILURES = 5 };

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static json_t *known; /* {key: {namespace, cluster, kind, problems [name], nodes {name: {zone}}}} */

static json_t *problems_of(const struct record *rec, const json_t *world, const json_t *status)
{
	static const char *const faults[] = { "Degraded", "ScalingFailed", "StorageUnavailable",
		                              "BackupFailing", "BackendLost" };
	json_t *problems = json_array();
	DATA_EACH(c, json_object_get(status, "conditions"))
		for (size_t i = 0; i < ARRAY_LEN(faults); i++)
			if (data_is(c, "type", faults[i]) && data_is(c, "status", "True"))
				json_array_append_new(problems, json_string(faults[i]));
	if (rec->failures >= LASTING_FAILURES)
		json_array_append_new(problems, json_string("ReconcileFails"));
	if (rec->problem)
		json_array_append_new(problems, json_string("WriteRefused"));
	if (json_object_get(world, "queue_unknown"))
		json_array_append_new(problems, json_string("QueueUnknown"));
	return problems;
}

void act_problems_note(const char *key, const struct record *rec, const json_t *world,
                       const json_t *status)
{
	const json_t *cr = json_object_get(world, "cr"), *nodes = data_get(world, "lost_nodes");
	_cleanup_json_ json_t *problems =
		problems_of(rec, world, status ? status : json_object_get(cr, "status"));
	if (!json_array_size(problems) && !json_object_size(nodes)) {
		act_problems_forget(key);
		return;
	}
	json_t *entry = json_pack("{s:s, s:s, s:s, s:o, s:o*}", "namespace",
	                          data_text(cr, "metadata.namespace"), "cluster",
	                          data_text(cr, "metadata.name"), "kind",
	                          model_is_warehouse(cr) ? KUBE_WAREHOUSE.kind : KUBE_CLUSTER.kind,
	                          "problems", TAKE_PTR(problems), "nodes", json_deep_copy(nodes));
	pthread_mutex_lock(&lock);
	if (!known)
		known = json_object();
	json_object_set_new(known, key, entry);
	pthread_mutex_unlock(&lock);
}

void act_problems_forget(const char *key)
{
	pthread_mutex_lock(&lock);
	json_object_del(known, key);
	pthread_mutex_unlock(&lock);
}

static void add_problems(const json_t *entry, struct buf *out)
{
	DATA_EACH(problem, json_object_get(entry, "problems"))
		prom_series(out, PROBLEM, 1, "namespace", data_text(entry, "namespace"), "cluster",
		            data_text(entry, "cluster"), "kind", data_text(entry, "kind"),
		            "problem", json_string_value(problem), NULL);
}

static void add_nodes(const json_t *entry, struct buf *out)
{
	const char *name = NULL;
	json_t *node = NULL;
	json_object_foreach(json_object_get(entry, "nodes"), name, node)
	{
		prom_series(out, LOST_NODE, 1, "namespace", data_text(entry, "namespace"),
		            "cluster", data_text(entry, "cluster"), "node", name, "zone",
		            data_text(node, "zone"), NULL);
	}
}

static void add_all(void (*add)(const json_t *entry, struct buf *out), struct buf *out)
{
	pthread_mutex_lock(&lock);
	for (void *at = json_object_iter(known); at; at = json_object_iter_next(known, at))
		add(json_object_iter_value(at), out);
	pthread_mutex_unlock(&lock);
}

void act_problems_metrics(struct buf *out)
{
	prom_family(out, PROBLEM, "gauge", "1 for each current problem of a cluster or warehouse");
	add_all(add_problems, out);
	prom_family(out, LOST_NODE, "gauge",
	            "1 for each Node that does not respond and holds a pod of this cluster");
	add_all(add_nodes, out);
}
