#include "engine/sql/show/infoschema_admin.h"

#include "engine/catalog/state/access/workload.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/sql/session/authorize.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/warnings.h"
#include "engine/sql/show/project.h"
#include "engine/sql/show/show_health.h"

void sql_infoschema_complete(const char *table, struct sql_rows *rows)
{
	static const struct {
		const char *table, *columns;
	} more[] = {
		{ .table = "be_tablets",
		  "PARTITION_ID:l,NUM_VERSION:l=NUM_ROWSET,MIN_VERSION:l,INDEX_MEM:l,"
		  "CREATE_TIME:l,STATE,TYPE,DATA_DIR,SHARD_ID:l,SCHEMA_HASH:l,INDEX_DISK:l,"
		  "MEDIUM_TYPE,NUM_SEGMENT:l=NUM_ROWSET" },
		{ .table = "fe_tablet_schedules",
		  "MEDIUM,PRIORITY,ORIG_PRIORITY,LAST_PRIORITY_ADJUST_TIME,VISIBLE_VERSION:l,"
		  "COMMITTED_VERSION:l,SRC_PATH,DEST_PATH,CREATE_TIME,SCHEDULE_TIME,"
		  "FINISH_TIME,CLONE_BYTES:l,CLONE_DURATION:l,CLONE_RATE:l,"
		  "FAILED_SCHEDULE_COUNT:l,FAILED_RUNNING_COUNT:l" },
		{ .table = "materialized_views",
		  "LAST_REFRESH_FORCE_REFRESH,LAST_REFRESH_START_PARTITION,"
		  "LAST_REFRESH_END_PARTITION,LAST_REFRESH_BASE_REFRESH_PARTITIONS,"
		  "LAST_REFRESH_MV_REFRESH_PARTITIONS,EXTRA_MESSAGE,QUERY_REWRITE_STATUS,"
		  "CREATOR,LAST_REFRESH_PROCESS_TIME=LAST_REFRESH_START_TIME,"
		  "LAST_REFRESH_JOB_ID,LAST_REFRESH_TIME" },
		{ .table = "partitions_meta",
		  "COMPACT_VERSION:l,NEXT_VERSION:l,DATA_VERSION:l=VISIBLE_VERSION,"
		  "VERSION_EPOCH:l,VERSION_TXN_TYPE='TXN_NORMAL,COOLDOWN_TIME,"
		  "LAST_CONSISTENCY_CHECK_TIME,IS_IN_MEMORY:l='0,ENABLE_DATACACHE:l,AVG_CS:l,"
		  "P50_CS:l,MAX_CS:l,STORAGE_PATH,STORAGE_SIZE=DATA_SIZE,"
		  "METADATA_SWITCH_VERSION:l,TABLET_BALANCED:l" },
		{ .table = "stream_loads",
		  "LOAD_ID=ID,TRACKING_URL,CHANNEL_NUM:l,PREPARED_CHANNEL_NUM:l,"
		  "NUM_ROWS_AB_NORMAL:l,NUM_ROWS_UNSELECTED:l,NUM_LOAD_BYTES:l,"
		  "TIMEOUT_SECOND:l,CREATE_TIME_MS,BEFORE_LOAD_TIME_MS,START_LOADING_TIME_MS,"
		  "START_PREPARING_TIME_MS,FINISH_PREPARING_TIME_MS,CHANNEL_STATE,"
		  "TYPE='STREAM_LOAD,TRACKING_SQL" },
		{ .table = "task_runs", "JOB_ID=QUERY_ID,PROCESS_TIME" },
	};
	for (size_t i = 0; i < ARRAY_LEN(more); i++)
		if (strcmp(table, more[i].table) == 0)
			sql_project_more(rows, more[i].columns);
}

void sql_infoschema_analyze_status(struct sql_session *s, struct sql_rows *rows)
{
	_cleanup_sql_rows_ struct sql_rows shown = { 0 };
	(void)sql_show_analyze_status(s, NULL, &shown, NULL);
	sql_project(rows, &shown,
	            "Id,'default_catalog,Database,Table,Columns,Type,Schedule,Status,"
	            "StartTime,EndTime,Properties,Reason");
}

void sql_infoschema_fe_tablet_schedules(struct sql_session *s, struct sql_rows *rows)
{
	char *const paths[] = { "running", "pending" };
	struct err err = ERR_INIT;
	for (size_t i = 0; sql_is_operator(s) && !err.code && i < ARRAY_LEN(paths); i++) {
		_cleanup_sql_rows_ struct sql_rows jobs = { 0 };
		if (sql_show_tablet_jobs(s, &(struct sql_show){ .path = paths[i] }, &jobs, &err) <
		    0)
			sql_warn(s, 1105, "The rows are missing: %s", err.msg);
		else
			sql_project(rows, &jobs, "TabletId,,,Type,State,Type,SrcBe,DestBe,ErrMsg");
	}
}

struct queue { /* empty unless the user is an operator */
	struct meta_warehouse warehouses[META_WAREHOUSES_MAX + 1];
	struct admit_query queries[ADMIT_PENDING_MAX];
	size_t n_warehouses, n_queries;
};

static struct queue *queue_of(struct sql_session *s)
{
	struct queue *q = xcalloc(1, sizeof(*q));
	if (sql_is_operator(s)) {
		q->n_warehouses = meta_warehouses(s->server->meta, q->warehouses);
		q->n_queries = admit_queries(s->server->admit, q->queries, ADMIT_PENDING_MAX);
	}
	return q;
}

static long long age_s(const struct admit_query *q)
{
	return (clock_real_ms() - q->since_ts) / 1000;
}

void sql_infoschema_warehouse_metrics(struct sql_session *s, struct sql_rows *rows)
{
	enum { PENDING, RUNNING, MAX_PENDING, TIMEOUT, EARLIEST, MAX_REQUIRED, SUM_REQUIRED, N };
	autofree struct queue *all = queue_of(s);
	for (size_t w = 0; w < all->n_warehouses; w++) {
		long long n[N] = { [MAX_PENDING] = sql_session_int(
					   s, "query_queue_max_queued_queries", ADMIT_PENDING_MAX),
			           [TIMEOUT] = sql_session_int(
					   s, "query_queue_pending_timeout_second", 300) };
		for (const struct admit_query *q = all->queries; q < all->queries + all->n_queries;
		     q++) {
			if (q->warehouse != all->warehouses[w].id)
				continue;
			n[q->pending ? PENDING : RUNNING]++;
			if (!q->pending)
				continue;
			n[EARLIEST] = age_s(q) > n[EARLIEST] ? age_s(q) : n[EARLIEST];
			n[MAX_REQUIRED] = q->slots > n[MAX_REQUIRED] ? q->slots : n[MAX_REQUIRED];
			n[SUM_REQUIRED] += q->slots;
		}
		sql_rows_addf(rows, "%lld", (long long)all->warehouses[w].id);
		sql_rows_add(rows, all->warehouses[w].name);
		for (size_t i = 0; i < N; i++)
			sql_rows_addf(rows, "%lld", n[i]);
		sql_rows_addn(rows, 3, NULL);
	}
}

void sql_infoschema_warehouse_queries(struct sql_session *s, struct sql_rows *rows)
{
	autofree struct queue *all = queue_of(s);
	for (const struct admit_query *q = all->queries; q < all->queries + all->n_queries; q++) {
		autofree char *age = xasprintf("%lld", age_s(q)),
			      *slots = xasprintf("%d", q->slots);
		const char *warehouse = NULL;
		for (size_t w = 0; w < all->n_warehouses; w++)
			if (all->warehouses[w].id == q->warehouse)
				warehouse = all->warehouses[w].name;
		sql_rows_addf(rows, "%lld", (long long)q->warehouse);
		SQL_ROWS_ADD(rows, warehouse, q->query_id, q->pending ? "PENDING" : "RUNNING",
		             slots, q->pending ? "0" : slots, q->pending ? age : NULL, q->sql);
		sql_rows_add_time(rows, q->since_ts);
		SQL_ROWS_ADD(rows, NULL, age, NULL);
	}
}
