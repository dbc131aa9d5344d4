/* The statements and SHOWs of resource groups and warehouses. */
#include <string.h>

#include "engine/scheduler/admit/admit.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/run.h"
#include "lib/data/json.h"

static struct cluster_node *workers(struct sql_session *s, size_t *ret_n)
{
	return cluster_list(s->server->cluster, 1U << META_BE | 1U << META_CN, ret_n);
}

/* Of the smallest worker; 0: none lives. */
static int least_cores(struct sql_session *s)
{
	size_t n = 0;
	int least = 0;
	autofree struct cluster_node *all = workers(s, &n);
	for (size_t i = 0; i < n; i++)
		if (all[i].alive && (!least || all[i].cpu_cores < least))
			least = all[i].cpu_cores;
	return least;
}

int sql_run_workload(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
                     struct err *err)
{
	bool warehouse = st->command == META_CREATE_WAREHOUSE || st->command == META_DROP_WAREHOUSE;
	int64_t id = 0;
	/* Each compute node says so when it starts. */
	if (warehouse && data_get_bool(st->payload, "if_not_exists", false) &&
	    meta_warehouse_id(s->server->meta, st->name, &id, NULL) == 0)
		return sink->ok(sink, 0, NULL, err);
	int rc = sql_may(s, META_ON_SYSTEM, NULL, NULL,
	                 warehouse ? META_MAY(NODE) : META_MAY(CREATE_RESOURCE_GROUP), err);
	if (rc < 0 && (st->command == META_ALTER_GROUP || st->command == META_DROP_GROUP))
		rc = sql_may(s, META_ON_GROUP, NULL, st->name,
		             st->command == META_DROP_GROUP ? META_MAY(DROP) : META_MAY(ALTER),
		             err);
	if (rc < 0)
		return rc;
	json_t *payload = json_copy(st->payload);
	if (json_object_get(payload, "properties"))
		json_object_set_new(payload, "cores", json_integer(least_cores(s)));
	rc = sql_session_submit(s, st->command, payload, err);
	if (warehouse)
		cluster_kick(s->server->cluster);
	return rc < 0 ? rc : sink->ok(sink, 0, NULL, err);
}

/* "(id=7, weight=2.1, user=ann, query_type in (select))" */
static void add_classifier(struct sql_rows *rows, const json_t *c)
{
	static const char *const keys[] = { "user",
		                            "role",
		                            "query_type",
		                            "source_ip",
		                            "db",
		                            "plan_cpu_cost_range",
		                            "plan_mem_cost_range" };
	_cleanup_buf_ struct buf text = BUF_INIT(SQL_TEXT_MAX);
	(void)buf_addf(&text, "(id=%lld, weight=%g", (long long)data_get_int(c, "id", 0),
	               c ? meta_classifier_weight(c) : 0);
	(void)buf_adds(&text, strchr(buf_cstr(&text), '.') ? "" : ".0");
	for (size_t i = 0; i < ARRAY_LEN(keys); i++) {
		const json_t *value = json_object_get(c, keys[i]);
		size_t n = json_array_size(value);
		if (value)
			(void)buf_addf(&text, ", %s%s%s", keys[i], n ? " in (" : "=",
			               str_of(json_string_value(value)).p);
		for (size_t k = 0; k < n; k++)
			(void)buf_addf(&text, "%s%s",
			               str_of(json_string_value(json_array_get(value, k))).p,
			               k + 1 < n ? ", " : ")");
	}
	sql_rows_addf(rows, "%s)", buf_cstr(&text));
}

static void add_group(struct sql_rows *rows, const struct meta_group *g, const json_t *classifier)
{
	sql_rows_add(rows, g->name);
	sql_rows_addf(rows, "%lld", (long long)g->id);
	sql_rows_addf(rows, "%lld", (long long)g->cpu_weight);
	sql_rows_addf(rows, "%lld", (long long)g->exclusive_cpu_cores);
	sql_rows_addf(rows, "%.1f%%", 100 * g->mem_limit);
	sql_rows_addf(rows, "%lld", (long long)g->big_query_cpu_second_limit);
	sql_rows_addf(rows, "%lld", (long long)g->big_query_scan_rows_limit);
	sql_rows_addf(rows, "%lld", (long long)g->big_query_mem_limit);
	sql_rows_addf(rows, "%lld", (long long)g->concurrency_limit);
	sql_rows_addf(rows, "%g%%", 100 * g->spill_mem_limit_threshold);
	add_classifier(rows, classifier);
}

static int find_group(struct sql_session *s, const char *name, struct meta_group *ret,
                      struct err *err)
{
	meta_rdlock(s->server->meta);
	bool there = meta_group(s->server->meta, name, ret);
	meta_rdunlock(s->server->meta);
	return there ? 0
	             : err_set(err, SQL_ERR(1064), "RESOURCE_GROUP(%.64s) does not exist", name);
}

/* A row a classifier. Those of other people name them, so they are for who may change groups. */
int sql_show_resource_groups(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                             struct err *err)
{
	const struct meta_asker me = { .who = sql_who(s), .peer = s->peer };
	struct meta *m = s->server->meta;
	struct meta_group g;
	const json_t *list = NULL;
	if (q->name && find_group(s, q->name, &g, err) < 0)
		return err->code;
	int cores = least_cores(s);
	bool all = sql_may(s, META_ON_SYSTEM, NULL, NULL,
	                   META_MAY(CREATE_RESOURCE_GROUP) | META_MAY(OPERATE), NULL) == 0;
	sql_rows_init(rows,
	              "name,id,cpu_weight,exclusive_cpu_cores,mem_limit,big_query_cpu_second_limit,"
	              "big_query_scan_rows_limit,big_query_mem_limit,concurrency_limit,"
	              "spill_mem_limit_threshold,classifiers");
	meta_rdlock(m);
	for (size_t at = 0; meta_next_group(m, &at, &g, &list);) {
		if (q->name && strcmp(q->name, g.name) != 0)
			continue;
		if (!g.cpu_weight && !g.exclusive_cpu_cores)
			g.cpu_weight = cores ? cores : 1;
		if (!json_array_size(list))
			add_group(rows, &g, NULL);
		for (size_t i = 0; i < json_array_size(list); i++)
			if (all || meta_classifier_is_for(m, json_array_get(list, i), &me))
				add_group(rows, &g, json_array_get(list, i));
	}
	meta_rdunlock(m);
	return 0;
}

int sql_show_group_usage(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                         struct err *err)
{
	struct meta_group g;
	size_t n = 0;
	if (sql_may(s, META_ON_SYSTEM, NULL, NULL,
	            META_MAY(CREATE_RESOURCE_GROUP) | META_MAY(OPERATE) | META_MAY(NODE),
	            err) < 0 ||
	    (q->name && find_group(s, q->name, &g, err) < 0))
		return err->code;
	autofree struct cluster_node *all = workers(s, &n);
	sql_rows_init(rows, "Name,Id,Backend,BEInUseCpuCores,BEInUseMemBytes,BERunningQueries");
	for (size_t i = 0; i < n; i++) {
		_cleanup_json_ json_t *groups = cluster_group_usage(s->server->cluster, all[i].id);
		for (size_t k = 0; all[i].alive && k < json_array_size(groups); k++) {
			const json_t *used = json_array_get(groups, k);
			if (find_group(s, str_of(data_get_str(used, "name")).p, &g, NULL) < 0 ||
			    (q->name && strcmp(q->name, g.name) != 0))
				continue;
			sql_rows_add(rows, g.name);
			sql_rows_addf(rows, "%lld", (long long)g.id);
			sql_rows_add(rows, all[i].host);
			sql_rows_addf(rows, "%.3f", data_get_num(used, "cores", 0));
			sql_rows_addf(rows, "%lld", (long long)data_get_int(used, "mem_bytes", 0));
			sql_rows_addf(rows, "%lld", (long long)data_get_int(used, "running", 0));
		}
	}
	return 0;
}

int sql_show_warehouses(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                        struct err *err)
{
	struct meta_warehouse all[META_WAREHOUSES_MAX + 1];
	size_t n = meta_warehouses(s->server->meta, all), n_nodes = 0;
	autofree struct cluster_node *nodes =
		cluster_list(s->server->cluster, 1U << META_CN, &n_nodes);
	autofree struct admit_query *queries = xcalloc(ADMIT_PENDING_MAX, sizeof(*queries));
	size_t n_queries = admit_queries(s->server->admit, queries, ADMIT_PENDING_MAX);
	(void)q;
	(void)err;
	sql_rows_init(rows, "Id,Name,State,NodeCount,RunningSql,QueuedSql");
	for (size_t i = 0; i < n; i++) {
		size_t counts[3] = { 0 };
		for (size_t k = 0; k < n_nodes; k++)
			counts[0] += nodes[k].warehouse == all[i].id;
		for (size_t k = 0; k < n_queries; k++)
			counts[1 + queries[k].pending] += queries[k].warehouse == all[i].id;
		sql_rows_addf(rows, "%lld", (long long)all[i].id);
		sql_rows_add(rows, all[i].name);
		sql_rows_add(rows, "AVAILABLE");
		for (size_t k = 0; k < ARRAY_LEN(counts); k++)
			sql_rows_addf(rows, "%zu", counts[k]);
	}
	return 0;
}
