/* SHOW BACKENDS, COMPUTE NODES: columns and order are StarRocks' (scripts read them by number, the
 * operator by name), and no cell is NULL (that panics the operator). */
#include "engine/cluster/nodes/location.h"
#include "engine/sql/result/local_time.h"
#include "engine/sql/session/show.h"
#include "engine/sql/show/show_health.h"
#include "engine/sql/show/show_level.h"
#include "engine/sql/session/run.h"
#include "engine/sql/show/show_proc.h"
#include "engine/sql/show/infoschema_nodes.h"
#include "lib/base/clock.h"

static const char *yes(bool b)
{
	return b ? "true" : "false";
}

/* The columns that both kinds begin with: id to ClusterDecommissioned. */
static void add_head(struct sql_rows *rows, const struct cluster_node *n)
{
	sql_rows_addf(rows, "%lld", (long long)n->id);
	sql_rows_add(rows, n->host);
	sql_rows_addf(rows, "%d", n->heartbeat_port);
	sql_rows_addf(rows, "%d", n->be_port);
	sql_rows_addf(rows, "%d", n->http_port);
	sql_rows_addf(rows, "%d", n->brpc_port);
	sql_rows_add_time(rows, n->start_ts);
	sql_rows_add_time(rows, n->last_heartbeat_ts);
	sql_rows_add(rows, yes(n->alive));
	sql_rows_add(rows, yes(n->decommissioned));
	sql_rows_add(rows, "false");
}

/* What is wrong with it, or that it is leaving. */
static void add_error(struct sql_rows *rows, const struct cluster_node *n)
{
	if (n->alive && n->unwritable)
		sql_rows_add(rows, n->error);
	else if (n->alive && n->misses[0])
		sql_rows_addf(rows, "cut off from %s", n->misses);
	else if (n->alive && n->blacklisted_ts)
		sql_rows_add(rows, "blacklisted, takes no new work");
	else if (n->alive && n->draining)
		sql_rows_add(rows, "SHUTDOWN: draining, takes no new work");
	else
		sql_rows_add(rows, n->alive ? "" : n->error);
}

static void add_backend(struct meta *m, struct sql_rows *rows, const struct cluster_node *n)
{
	int64_t used = n->data_used, total = n->disk_total, avail = n->disk_avail;
	add_head(rows, n);
	sql_rows_addf(rows, "%zu", n->tablets);
	sql_rows_add_bytes(rows, used);
	sql_rows_add_bytes(rows, avail);
	sql_rows_add_bytes(rows, total);
	sql_rows_add_percent(rows, total - avail, total); /* UsedPct */
	sql_rows_add_percent(rows, total - avail, total); /* MaxDiskUsedPct: there is one path */
	add_error(rows, n);
	sql_rows_add(rows, n->version);
	char at[CLOCK_RFC3339_MAX];
	sql_local_time_text(n->last_heartbeat_ts, at);
	sql_rows_addf(rows, "{\"lastSuccessReportTabletsTime\":\"%s\"}", at[0] ? at : "N/A");
	sql_rows_add_bytes(rows, used + avail); /* DataTotalCapacity */
	sql_rows_add_percent(rows, used, used + avail);
	sql_rows_addf(rows, "%d", n->cpu_cores);
	sql_rows_add_bytes(rows, n->mem_limit);
	sql_rows_addf(rows, "%d", n->running);
	sql_rows_add_percent(rows, n->mem_used, n->mem_limit);
	sql_rows_add(rows, "0.0 %"); /* CpuUsedPct: a worker does not tell */
	sql_rows_add(rows, "N/A");
	autofree struct cluster_label *label = cluster_labels(m, n, 1);
	sql_rows_add(rows, label->text);
}

static void add_compute_node(struct meta *m, struct sql_rows *rows, const struct cluster_node *n)
{
	add_head(rows, n);
	add_error(rows, n);
	sql_rows_add(rows, n->version);
	sql_rows_addf(rows, "%d", n->cpu_cores);
	sql_rows_addf(rows, "%d", n->running);
	sql_rows_add_percent(rows, n->mem_used, n->mem_limit);
	sql_rows_add(rows, "0.0 %");
	sql_rows_add(rows, yes(n->disk_total > 0)); /* HasStoragePath: for its cache */
	sql_rows_add(rows, "0");                    /* StarletPort: no starlet here */
	sql_rows_addf(rows, "%lld", (long long)n->id);
	struct meta_warehouse all[META_WAREHOUSES_MAX + 1];
	size_t at = meta_warehouses(m, all) - 1;
	while (at > 0 && all[at].id != n->warehouse)
		at--;
	sql_rows_add(rows, all[at].name);
	sql_rows_add(rows, "0");
}

static void add_nodes(struct sql_session *s, enum meta_role role, struct sql_rows *rows)
{
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list_with_tablets(s->server->cluster, 1u << role, &n);
	for (size_t i = 0; i < n; i++) {
		if (role == META_BE)
			add_backend(s->server->meta, rows, &nodes[i]);
		else
			add_compute_node(s->server->meta, rows, &nodes[i]);
	}
}

int sql_show_backends(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                      struct err *err)
{
	(void)q;
	(void)err;
	sql_rows_init(rows,
	              "BackendId,IP,HeartbeatPort,BePort,HttpPort,BrpcPort,LastStartTime,"
	              "LastHeartbeat,Alive,SystemDecommissioned,ClusterDecommissioned,TabletNum,"
	              "DataUsedCapacity,AvailCapacity,TotalCapacity,UsedPct,MaxDiskUsedPct,"
	              "ErrMsg,Version,Status,DataTotalCapacity,DataUsedPct,CpuCores,MemLimit,"
	              "NumRunningQueries,MemUsedPct,CpuUsedPct,DataCacheMetrics,Location");
	add_nodes(s, META_BE, rows);
	return 0;
}

int sql_show_compute_nodes(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                           struct err *err)
{
	(void)q;
	(void)err;
	sql_rows_init(rows, "ComputeNodeId,IP,HeartbeatPort,BePort,HttpPort,BrpcPort,LastStartTime,"
	                    "LastHeartbeat,Alive,SystemDecommissioned,ClusterDecommissioned,ErrMsg,"
	                    "Version,CpuCores,NumRunningQueries,MemUsedPct,CpuUsedPct,"
	                    "HasStoragePath,StarletPort,WorkerId,WarehouseName,TabletNum");
	add_nodes(s, META_CN, rows);
	return 0;
}

int sql_show_proc(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
                  struct err *err)
{
	static const struct {
		const char *path;
		int (*run)(struct sql_session *s, const struct sql_show *q, struct sql_rows *rows,
		           struct err *err);
	} paths[] = {
		{ "/frontends", sql_show_frontends },
		{ "/backends", sql_show_backends },
		{ "/compute_nodes", sql_show_compute_nodes },
		{ "/statistic", sql_show_statistic },
		{ "/cluster_balance", sql_show_balance },
		{ "/cluster_balance/pending_tablets", sql_show_tablet_jobs },
		{ "/cluster_balance/running_tablets", sql_show_tablet_jobs },
		{ "/feature_level", sql_show_feature_level },
		{ "/restore", sql_show_awaited_restore },
		{ "/storage_health", sql_show_storage_health },
		{ "/transactions", sql_show_open_transactions },
		{ "/dbs", sql_proc_dbs },
		{ "/jobs", sql_proc_databases },
		{ "/catalog", sql_show_catalogs },
		{ "/routine_loads", sql_proc_routine_loads },
		{ "/current_queries", sql_show_running_queries },
		{ "/global_current_queries", sql_show_running_queries },
		{ "/current_backend_instances", sql_proc_instances },
		{ "/colocation_group", sql_proc_colocation },
		{ "/tasks", sql_proc_tasks },
	};
	struct str path = str_of(q->path);
	while (path.len > 1 && path.p[path.len - 1] == '/')
		path.len--;
	if (str_eqs(path, "/") || path.len == 0) {
		sql_rows_init(rows, "name");
		for (size_t i = 0; i < ARRAY_LEN(paths); i++)
			sql_rows_add(rows, paths[i].path + 1);
		return 0;
	}
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		if (str_eqs(path, paths[i].path))
			return paths[i].run(s, q, rows, err);
	}
	int rc = sql_proc_below(s, path, rows, err);
	if (rc != SQL_NOT_MINE)
		return rc;
	return err_set(err, SQL_ERR(1064),
	               "Proc path '%.*s' doesn't exist (SHOW PROC '/' lists them)", STR_ARG(path));
}
