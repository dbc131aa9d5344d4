#include <sys/statvfs.h>

#include "engine/scheduler/cache/cache.h"
#include "engine/server/http/front_priv.h"
#include "engine/catalog/state/frontends.h"
#include "engine/sql/load/metrics.h"
#include "engine/sql/plancache/generic.h"
#include "engine/sql/plancache/logical.h"
#include "engine/sql/plancache/point.h"
#include "engine/sql/session/driver.h"
#include "lib/net/prom.h"

enum { METRICS_MAX = 1024 * 1024 };

static void of_queries(struct buf *out, const struct front_stats *s, const struct admit_load *l)
{
	prom_single(out, "starrocks_fe_connection_total", "gauge", "Open MySQL connections",
	            (double)s->connections);
	prom_single(out, "roost_fe_abandoned_transactions_total", "counter",
	            "Connections that ended or were reset with uncommitted writes",
	            (double)sql_driver_abandoned);
	prom_single(out, "starrocks_fe_request_total", "counter", "Statements of all kinds",
	            (double)s->statements);
	prom_single(out, "starrocks_fe_query_total", "counter", "Queries", (double)s->queries);
	prom_single(out, "starrocks_fe_query_err", "counter", "Queries that failed",
	            (double)s->query_errors);
	prom_single(out, "starrocks_fe_query_success", "counter", "Queries that succeeded",
	            (double)(s->queries - s->query_errors));
	prom_single(out, "starrocks_fe_unfinished_query", "gauge", "Queries that run or wait",
	            (double)(l->running + l->pending));
	prom_single(out, "roost_fe_generic_plan_hits_total", "counter",
	            "Queries planned from a cached generic plan", (double)sql_generic_used);
	prom_single(out, "roost_fe_logical_plan_hits_total", "counter",
	            "Queries planned from a cached logical plan", (double)sql_logical_used);
	prom_single(out, "roost_fe_point_lookups_total", "counter",
	            "Queries answered as point lookups", (double)sql_point_answered);
	prom_single(out, "roost_fe_result_cache_hits_total", "counter",
	            "Queries answered from the result cache", (double)s->kept_results);
	prom_single(out, "roost_fe_recovery_point_age_seconds", "gauge",
	            "Time since the continuous backup was last current; 0 without one",
	            (double)s->recovery_point_age_s);
	prom_single(out, "roost_fe_certificate_expiry_timestamp_seconds", "gauge",
	            "When the FE's TLS certificate expires; 0 without one",
	            (double)s->certificate_expiry_s);
	prom_single(out, "roost_fe_result_cache_bytes", "gauge", "Size of the result cache",
	            (double)s->kept_bytes);
	prom_family(out, "starrocks_fe_query_latency_ms", "summary", "Latency of queries");
	prom_series(out, "starrocks_fe_query_latency_ms", l->service_p50_s * 1000, "quantile",
	            "0.50", NULL);
	prom_series(out, "starrocks_fe_query_latency_ms", l->service_p95_s * 1000, "quantile",
	            "0.95", NULL);
	prom_series(out, "starrocks_fe_query_latency_ms", l->service_p99_s * 1000, "quantile",
	            "0.99", NULL);
	prom_series(out, "starrocks_fe_query_latency_ms_sum", s->query_seconds * 1000, NULL);
	prom_series(out, "starrocks_fe_query_latency_ms_count", (double)s->queries, NULL);
}

static void of_plans(struct buf *out, struct front *f)
{
	static const char name[] = "roost_fe_query_fallback_total";
	autofree struct profile_fallback *all = xcalloc(PROFILE_FALLBACKS_MAX, sizeof(*all));
	size_t n = profile_fallbacks(f->config.profiles, all);
	prom_family(out, name, "counter", "Queries that could not be distributed, by reason");
	for (size_t i = 0; i < n; i++)
		prom_series(out, name, (double)all[i].queries, "reason", all[i].reason, NULL);
}

static void of_cache(struct buf *out, struct cache_stats s)
{
	prom_single(out, "roost_fe_query_cache_capacity_bytes", "gauge", "query_cache_capacity",
	            (double)s.capacity);
	prom_single(out, "roost_fe_query_cache_bytes", "gauge", "Size of the query cache",
	            (double)s.usage);
	prom_single(out, "roost_fe_query_cache_lookups_total", "counter",
	            "Data files looked up in the query cache", (double)s.lookups);
	prom_single(out, "roost_fe_query_cache_hits_total", "counter",
	            "Data files answered from the query cache", (double)s.hits);
	prom_single(out, "roost_fe_query_cache_differed_total", "counter",
	            "Entries that differed when they were computed again", (double)s.differed);
}

static void of_compaction(struct buf *out, const struct front_compaction *c)
{
	prom_single(out, "roost_fe_compaction_backlog_files", "gauge",
	            "Rowsets and objects that are due for compaction, or being compacted",
	            (double)c->backlog_files);
	prom_single(out, "roost_fe_compaction_backlog_bytes", "gauge",
	            "Size of the compaction backlog", (double)c->backlog_bytes);
	prom_single(out, "roost_fe_compaction_running", "gauge", "Running compaction jobs",
	            (double)c->running);
	prom_single(out, "roost_fe_compaction_success_total", "counter",
	            "Committed compaction jobs", (double)c->succeeded);
	prom_single(out, "roost_fe_compaction_failed_total", "counter", "Failed compaction jobs",
	            (double)c->failed);
	prom_single(out, "roost_fe_compaction_bytes_total", "counter",
	            "Bytes read by committed compaction jobs", (double)c->bytes);
}

static void of_queue(struct buf *out, struct front *f, const struct admit_load *l)
{
	prom_single(out, "starrocks_fe_query_queue_pending", "gauge", "Queries that wait for slots",
	            (double)l->pending);
	prom_single(out, "starrocks_fe_query_queue_total", "counter",
	            "Queries that entered the queue", (double)l->total);
	prom_single(out, "starrocks_fe_query_queue_timeout", "counter",
	            "Queries whose pending timeout passed", (double)l->timeouts);
	prom_single(out, "starrocks_fe_query_queue_rejected", "counter",
	            "Queries refused because the queue was full", (double)l->rejected);
	front_workload_metrics(f, out);
}

/* The spool directory is in meta_dir. */
static void of_disk(struct buf *out, const struct front *f)
{
	struct statvfs disk;
	if (f->config.spool_dir && statvfs(f->config.spool_dir, &disk) == 0 && disk.f_blocks)
		prom_single(out, "roost_fe_disk_free_ratio", "gauge",
		            "Free share of the volume that holds the catalog",
		            (double)disk.f_bavail / (double)disk.f_blocks);
}

static void of_nodes(struct buf *out, struct front *f)
{
	static const char *const types[] = { [META_BE] = "be_node_num", [META_CN] = "cn_node_num" };
	size_t n = 0, total[2] = { 0, 0 }, alive[2] = { 0, 0 }, decommissioned = 0;
	autofree struct cluster_node *nodes =
		cluster_list(f->config.cluster, 1U << META_BE | 1U << META_CN, &n);
	for (size_t i = 0; i < n; i++) {
		total[nodes[i].role]++;
		alive[nodes[i].role] += nodes[i].alive;
		decommissioned += nodes[i].decommissioned;
	}
	struct meta_frontend fes[META_FRONTENDS_MAX];
	size_t n_fes = meta_frontends(f->config.meta, fes), fes_alive = 0;
	for (size_t i = 0; i < n_fes; i++)
		fes_alive += fes[i].alive;
	prom_family(out, "node_info", "gauge", "Nodes by kind and state");
	prom_series(out, "node_info", (double)n_fes, "type", "fe_node_num", "state", "total", NULL);
	prom_series(out, "node_info", (double)fes_alive, "type", "fe_node_num", "state", "alive",
	            NULL);
	prom_series(out, "node_info", meta_leads(f->config.meta), "type", "is_master", NULL);
	for (int r = META_BE; r <= META_CN; r++) {
		prom_series(out, "node_info", (double)total[r], "type", types[r], "state", "total",
		            NULL);
		prom_series(out, "node_info", (double)alive[r], "type", types[r], "state", "alive",
		            NULL);
	}
	prom_series(out, "node_info", (double)decommissioned, "type", "be_node_num", "state",
	            "decommissioned", NULL);
}

char *front_metrics_text(void *arg)
{
	struct front *f = arg;
	_cleanup_buf_ struct buf out = BUF_INIT(METRICS_MAX);
	struct admit_load load;
	struct front_stats stats = front_get_stats(f);
	admit_get_load(f->config.admit, &load);
	of_queries(&out, &stats, &load);
	of_plans(&out, f);
	of_compaction(&out, &stats.compaction);
	of_cache(&out, cache_stats(f->config.cache));
	of_queue(&out, f, &load);
	of_nodes(&out, f);
	front_availability_metrics(f, &out);
	of_disk(&out, f);
	front_job_metrics(f, &out);
	sql_routine_metrics(&out);
	front_catalog_metrics(f, &out);
	prom_single(&out, "starrocks_fe_max_journal_id", "gauge",
	            "Index of the last catalog change", (double)meta_last_applied(f->config.meta));
	return buf_take(&out);
}

void front_metrics(void *arg, struct http_req *r)
{
	autofree char *text = front_metrics_text(arg);
	http_answer(r, 200, "text/plain; version=0.0.4; charset=utf-8", str_of(text));
}
