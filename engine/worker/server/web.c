/* The web port: health, metrics, the cache's state, error logs of loads. */
#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/common/conf/machine.h"
#include "engine/worker/node/chunks.h"
#include "engine/worker/node/activity.h"
#include "engine/worker/node/node_priv.h"
#include "engine/worker/server/host_metrics.h"
#include "engine/worker/server/inspect.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"
#include "lib/net/prom.h"

static const char *const s3_count_help[S3_COUNTS] = {
	[S3_GETS] = "Object storage read requests by tasks.",
	[S3_PUTS] = "Object storage write requests by tasks.",
	[S3_HEDGED] = "Hedged object storage requests by tasks.",
	[S3_BYTES_READ] = "Object storage bytes read by tasks.",
	[S3_BYTES_WRITTEN] = "Object storage bytes written by tasks.",
};

enum { METRICS_MAX = 256 * 1024 };

void node_web_health(void *arg, struct http_req *req)
{
	struct node *n = arg;
	int state = atomic_load(&n->state);
	(void)pthread_mutex_lock(&n->lock);
	bool met = n->last_heartbeat_ms != 0;
	(void)pthread_mutex_unlock(&n->lock);
	/* A pod is ready when queries may come: once the FE has found it at its address. An FE that is lost later makes no pod
	 * unready. */
	if (state == NODE_RUNNING && !met)
		http_answer_json(req, 500, "{\"status\":\"JOINING\"}");
	else if (state == NODE_RUNNING || state == NODE_DRAINING)
		http_answer_json(req, 200, "{\"status\":\"OK\"}");
	else
		http_answer_json(req, 500,
		                 state == NODE_STARTING ? "{\"status\":\"STARTING\"}"
		                                        : "{\"status\":\"SHUTDOWN\"}");
}

static double seconds(struct timeval t)
{
	return (double)t.tv_sec + (double)t.tv_usec / 1e6;
}

static void add_groups(struct node *n, struct buf *out)
{
	static const struct {
		const char *name, *type, *help, *key;
	} families[] = {
		{ "starrocks_be_resource_group_running_queries", "gauge", "Tasks in its executors.",
		  "running" },
		{ "starrocks_be_resource_group_mem_inuse_bytes", "gauge",
		  "Resident bytes of its executors.", "mem_bytes" },
		{ "starrocks_be_resource_group_inuse_cpu_cores", "gauge",
		  "Processors used in the last second.", "cores" },
		{ "roost_resource_group_cpu_milliseconds_total", "counter",
		  "Processor time of its executors.", "cpu_ms" },
	};
	_cleanup_json_ json_t *groups = node_executors_usage(n->executors);
	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		prom_family(out, families[f].name, families[f].type, families[f].help);
		for (size_t i = 0; i < json_array_size(groups); i++) {
			const json_t *g = json_array_get(groups, i);
			prom_series(out, families[f].name, data_get_num(g, families[f].key, 0),
			            "name", data_get_str(g, "name"), NULL);
		}
	}
}

/* An exiting executor is briefly counted twice or not at all, and Prometheus would take a decrease for a restart. */
static double executor_seconds(int64_t running_ms)
{
	static _Atomic double highest;
	struct rusage ended;
	(void)getrusage(RUSAGE_CHILDREN, &ended);
	double now = seconds(ended.ru_utime) + seconds(ended.ru_stime) + (double)running_ms / 1000;
	for (double seen = highest; now > seen;)
		(void)atomic_compare_exchange_weak(&highest, &seen, now);
	return highest;
}

static void add_process(struct node *n, struct buf *out)
{
	struct exec_stats exec;
	struct rusage self;
	node_executors_stats(n->executors, &exec);
	(void)getrusage(RUSAGE_SELF, &self);
	prom_single(out, "starrocks_be_process_mem_bytes", "gauge",
	            "Resident bytes, executors included.", (double)(conf_machine_rss() + exec.rss));
	prom_single(out, "starrocks_be_query_mem_bytes", "gauge",
	            "Resident bytes of the executors.", (double)exec.rss);
	prom_single(out, "starrocks_be_mem_limit_bytes", "gauge", "mem_limit.",
	            (double)n->config.mem_limit);
	prom_family(out, "starrocks_be_cpu", "counter",
	            "CPU seconds; those of executors count as user time.");
	prom_series(out, "starrocks_be_cpu", seconds(self.ru_utime) + executor_seconds(exec.cpu_ms),
	            "device", "cpu", "mode", "user", NULL);
	prom_series(out, "starrocks_be_cpu", seconds(self.ru_stime), "device", "cpu", "mode",
	            "system", NULL);
	prom_single(out, "roost_executor_starts_total", "counter", "Executor processes started.",
	            (double)exec.started);
	prom_single(out, "roost_executor_crashes_total", "counter",
	            "Executors that died by themselves.", (double)exec.crashes);
	prom_single(out, "roost_executor_kills_total", "counter",
	            "Executors killed for their memory.", (double)exec.kills);
	prom_single(out, "roost_executor_memory_mappings", "gauge",
	            "Memory mappings of the executor that has most; vm.max_map_count limits them.",
	            (double)node_executors_mappings(n->executors));
}

static void add_tasks(struct node *n, struct buf *out)
{
	struct node_counters *c = &n->count;
	prom_single(out, "roost_tasks_running", "gauge", "Task attempts that run now.",
	            (double)node_tasks_running(n->tasks));
	prom_single(out, "roost_tasks_running_max", "gauge",
	            "Task attempts that ran at once at most, since the start.",
	            (double)node_tasks_most(n->tasks));
	prom_single(out, "roost_task_slots", "gauge", "roost_slots.", (double)n->config.slots);
	prom_family(out, "roost_tasks_total", "counter", "Task attempts that ended, by outcome.");
	prom_series(out, "roost_tasks_total", (double)atomic_load(&c->tasks_ok), "outcome", "ok",
	            NULL);
	prom_series(out, "roost_tasks_total", (double)atomic_load(&c->tasks_failed), "outcome",
	            "failed", NULL);
	prom_series(out, "roost_tasks_total", (double)atomic_load(&c->tasks_cancelled), "outcome",
	            "cancelled", NULL);
	prom_family(out, "starrocks_be_stream_load", "counter", "Stream Loads that ended here.");
	prom_series(out, "starrocks_be_stream_load", (double)atomic_load(&c->loads_ok), "type",
	            "load_success", NULL);
	prom_series(out, "starrocks_be_stream_load", (double)atomic_load(&c->loads_failed), "type",
	            "load_failed", NULL);
	prom_series(out, "starrocks_be_stream_load", (double)atomic_load(&c->load_bytes), "type",
	            "receive_bytes", NULL);
	prom_series(out, "starrocks_be_stream_load", (double)atomic_load(&c->load_rows), "type",
	            "load_rows", NULL);
	prom_single(out, "roost_exchange_sent_bytes_total", "counter",
	            "Exchange bytes served to peers.",
	            (double)atomic_load(&c->exchange_bytes_sent));
	prom_single(out, "roost_exchange_fetched_bytes_total", "counter",
	            "Exchange bytes read from peers.",
	            (double)atomic_load(&c->exchange_bytes_fetched));
	for (size_t i = 0; i < S3_COUNTS; i++) {
		autofree char *name = xasprintf("roost_bucket_%s_total", s3_count_names[i]);
		prom_single(out, name, "counter", s3_count_help[i], (double)c->bucket.of[i]);
	}
	prom_single(out, "roost_replicas_received_total", "counter",
	            "Rowset replicas that peers sent.", (double)atomic_load(&c->replicas_received));
	prom_single(out, "roost_foreign_rowset_bytes_total", "counter",
	            "Bytes of rowsets and cached columns copied from other workers.",
	            (double)atomic_load(&c->foreign_bytes));
	prom_single(out, "roost_replicas_sent_total", "counter", "Rowset replicas sent to peers.",
	            (double)atomic_load(&c->replicas_sent));
}

static void add_throughput(const struct node_counters *c, struct buf *out)
{
	prom_single(out, "starrocks_be_query_scan_rows", "counter",
	            "Rows of scanned segments, before pruning.", (double)c->scan_rows);
	prom_single(out, "starrocks_be_query_scan_bytes", "counter",
	            "Size of the tasks' inputs, before pruning.", (double)c->scan_bytes);
	prom_single(out, "roost_warmed_pages_total", "counter",
	            "Pages read or encoded in idle time.", (double)c->warmed_pages);
	prom_single(out, "roost_summary_hits_total", "counter",
	            "Files for which a summary replaced the scan.", (double)c->summary_hits);
	prom_single(out, "roost_summary_rows_total", "counter",
	            "Rows of those files that were not scanned.", (double)c->summary_rows);
	prom_single(out, "roost_summary_builds_total", "counter", "Summaries that were built.",
	            (double)c->summary_builds);
	prom_single(out, "roost_summary_query_build_rows_total", "counter",
	            "Rows that queries read to build summaries.", (double)c->summary_query_rows);
	prom_single(out, "roost_summary_idle_build_rows_total", "counter",
	            "Rows that were read in idle time to build summaries.",
	            (double)c->summary_idle_rows);
	prom_single(out, "starrocks_be_push_request_write_rows", "counter",
	            "Rows written by SQL statements and compaction.", (double)c->written_rows);
	prom_single(out, "starrocks_be_push_request_write_bytes", "counter",
	            "Bytes written by SQL statements and compaction.", (double)c->written_bytes);
}

static void add_volumes(struct node *n, struct buf *out)
{
	struct store_usage u;
	int64_t writable = 0;
	const struct {
		const char *name, *help;
		const int64_t *value;
	} families[] = {
		{ "starrocks_be_disks_total_capacity", "Bytes of the file system.", &u.disk_total },
		{ "starrocks_be_disks_avail_capacity", "Bytes that are free.", &u.disk_avail },
		{ "starrocks_be_disks_data_used_capacity", "Bytes of rowsets.", &u.bytes },
		{ "starrocks_be_disks_state", "1 if the volume is mounted and writable.",
		  &writable },
	};
	for (size_t f = 0; f < ARRAY_LEN(families); f++) {
		const char *path;
		prom_family(out, families[f].name, "gauge", families[f].help);
		for (size_t i = 0; (path = store_volume(n->store, i, &u)); i++) {
			writable = access(path, W_OK) == 0;
			prom_series(out, families[f].name, (double)*families[f].value, "path", path,
			            NULL);
		}
	}
}

static void add_disk(struct node *n, struct buf *out)
{
	struct store_usage u;
	struct store_cache_stats s;
	store_usage(n->store, &u);
	store_cache_stats(n->cache, &s);
	prom_single(out, "starrocks_be_tablets", "gauge", "Tablets with a rowset here.",
	            (double)u.tablets);
	prom_single(out, "roost_rowsets", "gauge", "Rowsets here.", (double)u.rowsets);
	prom_single(out, "roost_rowsets_quarantined", "gauge",
	            "Torn files that the start moved away.", (double)u.quarantined);
	add_volumes(n, out);
	prom_single(out, "roost_datacache_capacity_bytes", "gauge",
	            "datacache_disk_size, or less on a crowded disk.", (double)s.capacity);
	prom_single(out, "roost_datacache_used_bytes", "gauge", "Bytes of cached files.",
	            (double)s.used);
	prom_single(out, "roost_datacache_objects", "gauge", "Cached objects.", (double)s.objects);
	prom_single(out, "roost_datacache_rowsets", "gauge", "Cached rowsets of other nodes.",
	            (double)s.rowsets);
	prom_single(out, "roost_datacache_columns", "gauge", "Files of cached columns.",
	            (double)s.columns);
	prom_single(out, "roost_datacache_columns_reads_total", "counter",
	            "Objects for which a task found cached columns.",
	            (double)atomic_load(&n->count.columns_read));
	prom_single(out, "roost_datacache_hits_total", "counter", "Files found in the cache.",
	            (double)s.hits);
	prom_single(out, "roost_datacache_misses_total", "counter", "Files fetched.",
	            (double)s.misses);
	prom_single(out, "roost_datacache_evictions_total", "counter",
	            "Files evicted to free space.", (double)s.evictions);
	prom_single(out, "roost_datacache_dropped_total", "counter",
	            "Files removed because they were compacted or dropped.", (double)s.dropped);
	prom_single(out, "roost_datacache_fetched_bytes_total", "counter",
	            "Bytes read from buckets and peers.",
	            (double)(s.bytes_fetched + n->count.object_bytes));
	prom_single(out, "roost_datacache_damaged_total", "counter",
	            "Cached ranges and columns that were found damaged and replaced.",
	            (double)n->count.cache_damaged);
}

char *node_metrics_text(struct node *n)
{
	struct buf out = BUF_INIT(METRICS_MAX);
	add_process(n, &out);
	add_groups(n, &out);
	add_tasks(n, &out);
	add_disk(n, &out);
	add_throughput(&n->count, &out);
	prom_single(&out, "roost_file_description_hits_total", "counter",
	            "Files of tasks whose descriptions were not sent again.",
	            (double)node_chunks_hits(n->chunks));
	node_activity_metrics(&out);
	node_host_metrics(&out);
	return buf_take(&out);
}

void node_web_metrics(void *arg, struct http_req *req)
{
	autofree char *text = node_metrics_text(arg);
	http_answer(req, 200, "text/plain; version=0.0.4", str_of(text));
}

void node_web_cache(void *arg, struct http_req *req)
{
	struct node *n = arg;
	struct store_cache_stats s;
	store_cache_stats(n->cache, &s);
	_cleanup_json_ json_t *body =
		json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "status", "Normal",
	                  "disk_quota_bytes", (json_int_t)s.capacity, "disk_used_bytes",
	                  (json_int_t)s.used, "objects", (json_int_t)s.objects, "pinned",
	                  (json_int_t)s.pinned, "hit_count", (json_int_t)s.hits, "miss_count",
	                  (json_int_t)s.misses, "evict_count", (json_int_t)s.evictions);
	autofree char *text = data_json_text(body);
	http_answer_json(req, 200, text);
}

/* The name is 32 random digits that only the answer of the load carries: knowing it is the permission. */
void node_web_error_log(void *arg, struct http_req *req)
{
	struct node *n = arg;
	const char *file = http_req_query(req, "file");
	_cleanup_buf_ struct buf text = BUF_INIT(NODE_ERROR_LOG_MAX);
	if (!file || !store_id_valid(file)) {
		http_answer_error(req, 400, "file: must be the name that ErrorURL carries");
		return;
	}
	autofree char *path = xasprintf("%s/error_log/%s", n->config.storage_path, file);
	if (fd_read_file(path, &text, NULL) < 0)
		http_answer_error(req, 404, "no such error log, or older than a day");
	else
		http_answer(req, 200, "text/plain; charset=utf-8",
		            (struct str){ buf_cstr(&text), text.len });
}
