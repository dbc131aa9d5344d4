/* The queue by warehouse and by resource group: for the scaler, Prometheus and the page. */
#include "engine/server/http/await.h"
#include "engine/catalog/meta/upgrade.h"
#include "engine/catalog/state/level.h"
#include "engine/catalog/state/access/workload.h"
#include "engine/common/rpc.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"

static json_t *describe_node(const struct cluster_node *node)
{
	bool blacklisted =
		node->draining && (node->blacklisted_ts || node->misses[0] || node->unwritable);
	json_t *j = json_pack(
		"{s:I, s:s, s:i, s:i, s:b, s:o*, s:s, s:I, s:I}", "id", (json_int_t)node->id,
		"address", node->host, "slots", node->slots, "running", node->running, "draining",
		node->draining, "blacklisted", blacklisted ? json_true() : NULL, "role",
		node->role == META_BE ? "be" : "cn", "cached_bytes", (json_int_t)node->cached_bytes,
		"memory_bytes", (json_int_t)rpc_query_memory(node->mem_limit));
	if (node->capacity_milli) {
		json_object_set_new(j, "work_millicores", json_integer(node->work_milli));
		json_object_set_new(j, "capacity_millicores", json_integer(node->capacity_milli));
	}
	return j;
}

/* Those that are alive. */
static json_t *list_nodes(const struct cluster_node *nodes, size_t n, enum meta_role role,
                          int64_t warehouse)
{
	json_t *list = json_array();
	for (const struct cluster_node *node = nodes; node && node < nodes + n; node++)
		if (node->alive && node->role == role && node->warehouse == warehouse)
			json_array_append_new(list, describe_node(node));
	return list;
}

/* Returns the slots of the CN that responded last, alive or not, or 0 if there is none. This gives an empty pool a node size. */
static int last_cn_slots(const struct cluster_node *nodes, size_t n, int64_t warehouse)
{
	const struct cluster_node *last = NULL;
	for (const struct cluster_node *node = nodes; node && node < nodes + n; node++)
		if (node->role == META_CN && node->warehouse == warehouse &&
		    (!last || node->last_heartbeat_ts > last->last_heartbeat_ts))
			last = node;
	return last ? last->slots : 0;
}

/* "pending" is without those whom no node would help. */
static json_t *part(struct front *f, const char *name, int64_t warehouse, const char *group)
{
	struct admit_load l;
	admit_get_load_of(f->config.admit, warehouse, group, &l);
	const struct think_summary *s = &l.cn.sessions;
	json_t *cn = json_pack(
		"{s:I, s:I, s:I, s:I, s:I, s:I, s:{s:f, s:f}}", "think_ms", (json_int_t)s->think_ms,
		"idle_ms", (json_int_t)s->idle_ms, "think_samples", (json_int_t)s->samples,
		"expected_think_ms", (json_int_t)s->expected_ms, "answered_ms",
		(json_int_t)s->answered_ms, "queued_ms", (json_int_t)l.cn.queued_ms,
		"service_time_s", "p50", l.cn.service_p50_s, "p95", l.cn.service_p95_s);
	return json_pack("{s:s, s:i, s:i, s:f, s:i, s:I, s:i, s:I, s:{s:f, s:f}, s:o}", "name",
	                 name, "pending", l.pending - l.held_back, "held_back", l.held_back,
	                 "oldest_wait_s", l.oldest_wait_s, "required_slots", l.required_slots,
	                 "required_bytes", (json_int_t)l.required_bytes, "running", l.running,
	                 "arrivals", (json_int_t)l.arrivals, "service_time_s", "p50",
	                 l.service_p50_s, "p95", l.service_p95_s, "cn", cn);
}

static size_t all_groups(struct front *f, struct meta_group out[META_GROUPS_MAX])
{
	size_t n = 0;
	meta_rdlock(f->config.meta);
	for (size_t at = 0;
	     n < META_GROUPS_MAX && meta_next_group(f->config.meta, &at, &out[n], NULL);)
		n++;
	meta_rdunlock(f->config.meta);
	return n;
}

json_t *front_groups(struct front *f)
{
	struct meta_group groups[META_GROUPS_MAX];
	json_t *list = json_array();
	for (size_t i = 0, n = all_groups(f, groups); i < n; i++)
		json_array_append_new(list, part(f, groups[i].name, ADMIT_ANY, groups[i].name));
	return list;
}

/* GET /api/roost/load, what the scaler and the operator read: default_warehouse's part, and beside its fields "warehouses" with
 * those of the others, "groups", and "be", which says the same of the backends. */
void front_load_document(void *front, struct http_req *r)
{
	struct front *f = front;
	struct meta_warehouse all[META_WAREHOUSES_MAX + 1];
	struct admit_load load;
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list(f->config.cluster, 1U << META_BE | 1U << META_CN, &n);
	json_t *j = NULL, *others = json_array();
	front_hear_decisions(f, r);
	front_keep_loading_worker(f);
	for (size_t i = 0, count = meta_warehouses(f->config.meta, all); i < count; i++) {
		json_t *one = part(f, all[i].name, all[i].id, NULL);
		json_object_set_new(one, "nodes", list_nodes(nodes, n, META_CN, all[i].id));
		json_object_set_new(one, "node_slots",
		                    json_integer(last_cn_slots(nodes, n, all[i].id)));
		if (j)
			json_array_append_new(others, one);
		else
			j = one;
	}
	admit_get_load(f->config.admit, &load);
	json_t *be = json_pack("{s:i, s:f, s:i, s:I, s:i, s:o}", "pending", load.be.pending,
	                       "oldest_wait_s", load.be.oldest_wait_s, "required_slots",
	                       load.be.required_slots, "required_bytes",
	                       (json_int_t)load.be.required_bytes, "running", load.be.running,
	                       "nodes", list_nodes(nodes, n, META_BE, 0));
	json_object_update_new(j, json_pack("{s:i, s:I, s:I, s:o, s:o, s:o}", "v", 1, "ts",
	                                    (json_int_t)clock_real_ms(), "epoch",
	                                    (json_int_t)f->start_ts, "be", be, "warehouses", others,
	                                    "groups", front_groups(f)));
	json_object_set_new(j, "feature_level",
	                    json_pack("{s:i, s:i, s:b}", "level", meta_level(f->config.meta),
	                              "supported", FEATURE_LEVEL_SUPPORTED, "held",
	                              meta_upgrade_is_held(f->config.meta)));
	http_answer_header(r, "Cache-Control", "no-store");
	front_answer(r, 200, j);
}

/* GET /api/v2/feature: operators ask before they make a warehouse. */
void front_features(void *front, struct http_req *r)
{
	const struct front *f = front;
	front_answer(r, 200,
	             json_pack("{s:s, s:s, s:[{s:s}]}", "status", "OK", "version",
	                       f->config.version, "features", "name", "multi-warehouse"));
}

static void add_fields(struct buf *out, const char *family, const char *label, const char *name,
                       const struct admit_load *l)
{
	const struct {
		const char *field;
		double value;
	} fields[] = {
		{ "query_pending_length", l->pending },
		{ "query_running_length", l->running },
		{ "max_slots", l->slots_cn },
		{ "remain_slots",
		  l->slots_cn > l->running_slots_cn ? l->slots_cn - l->running_slots_cn : 0 },
		{ "required_slots", l->required_slots },
		{ "required_bytes", (double)l->required_bytes },
		{ "earliest_query_wait_time", l->oldest_wait_s },
		{ "service_time_p50", l->service_p50_s },
		{ "service_time_p95", l->service_p95_s },
		{ "arrivals", (double)l->arrivals },
	};
	for (size_t i = 0; i < ARRAY_LEN(fields); i++)
		prom_series(out, family, fields[i].value, label, name, "field", fields[i].field,
		            NULL);
}

static void add_groups(struct front *f, struct buf *out)
{
	static const char own[] = "roost_fe_resource_group_queue";
	static const char *const families[][3] = {
		{ "starrocks_fe_resource_group_query_queue_pending", "gauge", "Queries that wait" },
		{ "starrocks_fe_resource_group_query_queue_total", "counter",
		  "Queries that entered the queue" },
		{ "starrocks_fe_resource_group_query_queue_timeout", "counter",
		  "Queries whose pending timeout passed" },
	};
	struct meta_group groups[META_GROUPS_MAX];
	struct admit_load loads[META_GROUPS_MAX];
	size_t n = all_groups(f, groups);
	prom_family(out, own, "gauge", "The query queue by resource group");
	for (size_t i = 0; i < n; i++) {
		admit_get_load_of(f->config.admit, ADMIT_ANY, groups[i].name, &loads[i]);
		add_fields(out, own, "name", groups[i].name, &loads[i]);
	}
	for (size_t k = 0; k < ARRAY_LEN(families); k++) {
		prom_family(out, families[k][0], families[k][1], families[k][2]);
		for (size_t i = 0; i < n; i++) {
			const double values[] = { loads[i].pending, (double)loads[i].total,
				                  (double)loads[i].timeouts };
			prom_series(out, families[k][0], values[k], "name", groups[i].name, NULL);
		}
	}
}

void front_workload_metrics(struct front *f, struct buf *out)
{
	static const char family[] = "starrocks_fe_warehouse_query_queue";
	struct meta_warehouse all[META_WAREHOUSES_MAX + 1];
	struct admit_load load;
	prom_family(out, family, "gauge", "The query queue of the warehouse's compute nodes");
	for (size_t i = 0, n = meta_warehouses(f->config.meta, all); i < n; i++) {
		admit_get_load_of(f->config.admit, all[i].id, NULL, &load);
		add_fields(out, family, "warehouse_name", all[i].name, &load);
	}
	add_groups(f, out);
}
