#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>

#include "engine/common/conf/machine.h"
#include "engine/catalog/lake/lake.h"
#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta.h"
#include "engine/cluster/nodes/upgrade.h"
#include "engine/cluster/backup/backup.h"
#include "engine/cluster/backup/reclaim.h"
#include "engine/cluster/backup/volume_health.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/cluster/stats/stats.h"
#include "engine/common/exec/exec.h"
#include "engine/common/rpc.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/admit/demand.h"
#include "engine/scheduler/admit/limiter.h"
#include "engine/scheduler/admit/history.h"
#include "engine/scheduler/coord/coord.h"
#include "engine/scheduler/profile/profile.h"
#include "engine/server/fe/fe.h"
#include "engine/server/http/front.h"
#include "engine/server/mysql/follower.h"
#include "engine/server/mysql/tls.h"
#include "engine/server/mysql/wire.h"
#include "engine/sql/admin/continuous.h"
#include "engine/sql/admin/startup.h"
#include "engine/sql/jobs/task_runs.h"
#include "engine/sql/jobs/tasks.h"
#include "engine/sql/jobs/maintenance.h"
#include "engine/sql/plancache/plans.h"
#include "engine/sql/session/offline.h"
#include "engine/sql/plancache/results.h"
#include "engine/sql/query/views/materialized.h"
#include "engine/sql/query/cache/refiner.h"
#include "engine/catalog/meta/checkpoint.h"
#include "engine/sql/session/audit.h"
#include "engine/sql/session/query.h"
#include "engine/sql/jobs/reseal.h"
#include "engine/server/flight/flight.h"
#include "engine/sql/show/infoschema_nodes.h"
#include "engine/sql/admin/leavers.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/net/http_client.h"

enum { HAND_OVER_MS = 1000 };

/* Called by cluster's threads, the first time perhaps before cluster_start()
 * has returned. */
static void on_change(void *arg)
{
	/* Without the lock, an older list could replace a newer one in the queue. */
	static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
	struct fe *fe = arg;
	size_t n = 0, n_slots = 0;
	int sum[2] = { 0, 0 };
	pthread_mutex_lock(&lock);
	autofree struct cluster_node *all =
		cluster_list(fe->cluster, 1u << META_BE | 1u << META_CN, &n);
	autofree struct admit_node *nodes = xcalloc(n + 1, sizeof(*nodes));
	for (size_t i = 0; i < n; i++) {
		if (!all[i].alive || all[i].draining)
			continue;
		bool cn = all[i].role == META_CN;
		nodes[n_slots++] = (struct admit_node){ all[i].id,
			                                cn,
			                                all[i].slots,
			                                all[i].cpu_cores,
			                                rpc_query_memory(all[i].mem_limit),
			                                all[i].warehouse };
		sum[cn] += all[i].slots;
	}
	log_info("slots be=%d cn=%d", sum[0], sum[1]);
	admit_set_nodes(fe->admit, nodes, n_slots);
	pthread_mutex_unlock(&lock);
}

/* Signals are blocked; one that came while the cluster has not taken this FE yet ends the start. */
static bool is_stop_requested(void *arg)
{
	sigset_t waiting;
	(void)arg;
	return sigpending(&waiting) == 0 &&
	       (sigismember(&waiting, SIGTERM) == 1 || sigismember(&waiting, SIGINT) == 1);
}

static struct backup_place place_of(const struct fe *fe)
{
	return (struct backup_place){ fe->conf.s3_json, fe->conf.s3_path, fe->conf.bucket_folder,
		                      fe->conf.meta_dir, NULL };
}

static int open_catalog(struct fe *fe, struct err *err)
{
	const struct meta_config meta = { .dir = fe->conf.meta_dir,
		                          .host = fe->conf.fe_host,
		                          .listen_address = fe->conf.bind_address,
		                          .token_file = fe->token_file,
		                          .version = SERVER_VERSION,
		                          .edit_log_port = (int)fe->conf.edit_log_port,
		                          .http_port = (int)fe->conf.http_port,
		                          .query_port = (int)fe->conf.query_port,
		                          .rpc_port = (int)fe->conf.rpc_port,
		                          .start_ts = clock_real_ms(),
		                          .label_keep_ms = 1000 * fe->conf.label_keep_s,
		                          .election_timeout_ms = fe->conf.election_timeout_ms,
		                          .level_hold = (int)fe->conf.level_hold,
		                          .labels_max = fe->conf.labels_max,
		                          .prepared_timeout_ms = 1000 * fe->conf.prepared_timeout_s,
		                          .helper = fe->helper,
		                          .stop = is_stop_requested };
	const struct backup_place place = place_of(fe);
	int rc = fe->conf.restore && !fe->helper
	                 ? backup_restore(&place, &meta, fe->conf.restore, err)
	                 : 0;
	if (rc == 0)
		rc = meta_open_as(&meta, &fe->meta, err);
	const struct cluster_config heartbeats = { .meta = fe->meta,
		                                   .token_file = fe->token_file,
		                                   .fe_rpc = fe->fe_rpc };
	if (rc == 0)
		rc = cluster_reach_min_level(&heartbeats, is_stop_requested, err);
	if (rc == 0)
		fe->reseal = sql_reseal_start(fe->meta, fe->conf.key_file, fe->token_file,
		                              fe->conf.meta_dir, fe->conf.s3_json);
	if (rc == 0)
		rc = backup_start(fe->meta, &place, 1000 * fe->conf.copy_s,
		                  1000 * fe->conf.garbage_s, &fe->backup, err);
	return rc == 0 && meta_leads(fe->meta) ? sql_startup_apply(fe->meta, &fe->conf, err) : rc;
}

static int open_audit(struct fe *fe, struct err *err)
{
	enum { VOLUME_PERCENT = 20 }; /* the catalog needs the rest */
	const struct conf_fe *c = &fe->conf;
	autofree char *usual = xasprintf("%s/audit", c->meta_dir);
	autofree char *history = xasprintf("%s/history", c->meta_dir);
	const struct sql_audit_config config = {
		.history_dir = history,
		.history_only = !c->audits,
		.dir = c->audit_dir ? c->audit_dir : usual,
		.host = c->fe_host,
		.meta = fe->meta,
		.required = c->audit_dir != NULL,
		.batches = !c->audit_dir,
		.limits = { .file_bytes = SQL_AUDIT_FILE,
		            .files = (int)c->audit_kept,
		            .max_age_ms = c->audit_age_s * 1000,
		            .volume_percent = c->audit_dir ? 0 : VOLUME_PERCENT },
	};
	return sql_audit_open(&config, &fe->sql.audit, err);
}

static int start_ground(struct fe *fe, struct err *err)
{
	struct buf rpc = BUF_INIT(1024);
	(void)http_host_port(fe->conf.fe_host, (int)fe->conf.rpc_port, &rpc);
	fe->fe_rpc = buf_take(&rpc);
	int rc = conf_fe_token(&fe->conf, &fe->token_file, err);
	fe_configure_access(fe);
	if (getenv("ROOST_AWAIT_RESTORE"))
		sql_offline_until_restored();
	if (rc == 0)
		rc = open_catalog(fe, err);
	if (rc == 0)
		rc = open_audit(fe, err);
	fe->profiles = profile_open((size_t)fe->conf.profiles);
	if (rc == 0)
		rc = admit_new(&fe->admit, err);
	if (rc < 0)
		return rc;
	struct cluster_config cluster = { .meta = fe->meta,
		                          .token_file = fe->token_file,
		                          .fe_rpc = fe->fe_rpc,
		                          .s3_json = fe->conf.s3_json,
		                          .lost_ms = 1000 * fe->conf.lost_s,
		                          .balance_ms = 1000 * fe->conf.balance_s,
		                          .limits_staleness = fe->conf.stale_s >= 0,
		                          .stale_s = fe->conf.stale_s,
		                          .on_change = on_change,
		                          .arg = fe };
	return cluster_start(&cluster, &fe->cluster, err);
}

static int start_stats(struct fe *fe, struct err *err)
{
	fe->stats_dir = xasprintf("%s/stats", fe->conf.meta_dir);
	const struct stats_config config = { .meta = fe->meta,
		                             .cluster = fe->cluster,
		                             .s3_json = fe->conf.s3_json,
		                             .dir = fe->stats_dir,
		                             .tables_max = (size_t)STATS_TABLES_MAX *
		                                           conf_fe_sizes(&fe->conf).cache_scale };
	return stats_start(&config, &fe->stats, err);
}

static void leads(void *arg)
{
	struct err err = ERR_INIT;
	struct fe *fe = arg;
	if (sql_startup_apply(fe->meta, &fe->conf, &err) < 0)
		log_warn("could not apply the startup settings: %s", err.msg);
	sql_startup_zone(fe->meta);
}

/* Several front ends number their connections far from each other, for KILL finds them by number alone. */
static uint32_t first_connection(struct fe *fe)
{
	char block[5];
	struct meta_frontend *all = xcalloc(META_FRONTENDS_MAX, sizeof(*all));
	/* One that joins has no list yet, or only the beginning of the log, in which it is not. */
	bool alone = meta_frontends(fe->meta, all) == 1 && all[0].self;
	free(all);
	fd_random_hex(block, 2);
	return alone ? 0 : (uint32_t)strtoul(block, NULL, 16) << 15;
}

static int start_wire(struct fe *fe, struct err *err)
{
	const struct wire_follow_config follow = { .meta = fe->meta,
		                                   .cluster = fe->cluster,
		                                   .admit = fe->admit,
		                                   .server = &fe->sql,
		                                   .token_file = fe->token_file,
		                                   .fe_rpc = fe->fe_rpc,
		                                   .leads = leads,
		                                   .arg = fe };
	int rc = wire_follow_start(&follow, &fe->follow, err);
	if (rc < 0)
		return rc;
	struct wire_config wire = { .listen_address = fe->conf.bind_address,
		                    .port = (int)fe->conf.query_port,
		                    .max_connections = (unsigned)fe->conf.max_connections,
		                    .server = &fe->sql,
		                    .version = SERVER_VERSION,
		                    .tls_location = fe->conf.tls_location,
		                    .tls_password = fe->conf.tls_password,
		                    .tls_authorities = fe->conf.tls_authorities,
		                    .tls_forced = fe->conf.tls_forced,
		                    .elsewhere = wire_follow_elsewhere(fe->follow),
		                    .first_id = first_connection(fe) };
	rc = wire_start(&wire, &fe->wire, err);
	if (rc < 0)
		return err_wrap(err, "query_port");
	wire_follow_serve(fe->follow, fe->wire);
	return fe->conf.flight_port > 0
	               ? flight_start(fe->wire, &wire, (int)fe->conf.flight_port, &fe->flight, err)
	               : 0;
}

/* Another build may compute something else from the same statement. Without a cache queries are only slower. */
static struct cache *open_cache(const struct fe *fe)
{
	struct cache *cache = NULL;
	struct err err = ERR_INIT;
	struct stat program = { 0 };
	(void)stat("/proc/self/exe", &program);
	autofree char *dir = xasprintf("%s/query_cache", fe->conf.meta_dir);
	autofree char *salt = xasprintf("%s %lld %lld", ROOST_VERSION, (long long)program.st_size,
	                                (long long)program.st_mtime);
	int64_t capacity = fe->conf.query_cache_bytes;
	if ((capacity ? cache_open(dir, capacity, salt, &cache, &err) : fd_rm_rf(dir, &err)) < 0)
		log_warn("query cache: %s", err.msg);
	return cache;
}

static int start_sql(struct fe *fe, struct err *err)
{
	const struct conf_sizes sizes = conf_fe_sizes(&fe->conf);
	const char *const reads[] = { fe->stats_dir, NULL }; /* samples, for the planner */
	struct exec_config parser = { .mode = EXEC_PARSER,
		                      .concurrency = (int)conf_fe_sizes(&fe->conf).parsers,
		                      .read_dirs = reads };
	fe->spool_dir = xasprintf("%s/spool", fe->conf.meta_dir);
	int rc = fd_rm_rf(fe->spool_dir, err); /* of a process before this one */
	if (rc == 0)
		rc = fd_mkdir_p(fe->spool_dir, 0700, err);
	if (rc == 0)
		rc = exec_open(&parser, &fe->parser, err);
	struct coord_config coord = { .meta = fe->meta,
		                      .cluster = fe->cluster,
		                      .admit = fe->admit,
		                      .token_file = fe->token_file,
		                      .self = fe->fe_rpc,
		                      .bucket = { fe->conf.s3_json, fe->conf.s3_path,
		                                  fe->conf.bucket_folder,
		                                  1000 * fe->conf.sweep_s } };
	if (rc == 0)
		rc = coord_new(&coord, &fe->coord, err);
	if (rc < 0)
		return rc;
	fe->sql = (struct sql_server){ .meta = fe->meta,
		                       .cluster = fe->cluster,
		                       .admit = fe->admit,
		                       .parser = fe->parser,
		                       .coord = fe->coord,
		                       .stats = fe->stats,
		                       .fe_host = fe->conf.fe_host,
		                       .http_port = (int)fe->conf.http_port,
		                       .rpc_port = (int)fe->conf.rpc_port,
		                       .query_port = (int)fe->conf.query_port,
		                       .edit_log_port = (int)fe->conf.edit_log_port,
		                       .start_ts = clock_real_ms(),
		                       .version = SERVER_VERSION,
		                       .s3_json = fe->conf.s3_json,
		                       .s3_path = fe->conf.s3_path,
		                       .bucket_folder = fe->conf.bucket_folder,
		                       .meta_dir = fe->conf.meta_dir,
		                       .everywhere_rows = fe->conf.everywhere_rows,
		                       .shared_data = fe->conf.shared_data,
		                       .validate_password = fe->conf.validate_password,
		                       .no_password_reuse = !fe->conf.password_reuse,
		                       .trash_ms = fe->conf.trash_s * 1000,
		                       .history = admit_history_new(),
		                       .planning = admit_limiter_new(sizes.planners),
		                       .cache = open_cache(fe),
		                       .refiner = sql_refiner_start(),
		                       .task_runs = sql_task_runs_new(),
		                       .lake = lake_new(conf_machine_memory()),
		                       .plans = sql_plans_new(sizes.cache_scale),
		                       .results = sql_results_new(sizes.cache_scale),
		                       .audit = fe->sql.audit,
		                       .profiles = fe->profiles };
	sql_startup_zone(fe->meta);
	fe->maintenance = sql_maintenance_start(&fe->sql, (uint64_t)fe->conf.delete_vector_rows);
	bool retains = !fe->conf.garbage_s || fe->conf.garbage_s > BACKUP_GARBAGE_S;
	fe->reclaim = backup_reclaim_start(fe->meta, fe->cluster, fe->backup,
	                                   retains ? (struct backup_place){ 0 } : place_of(fe));
	fe->continuous = sql_continuous_start(&fe->sql);
	const size_t concurrency = fe->conf.tasks ? (size_t)fe->conf.tasks : sizes.tasks;
	fe->refresher = sql_refresher_start(&fe->sql, concurrency);
	fe->tasks = sql_tasks_start(&fe->sql, concurrency);
	return start_wire(fe, err);
}

int fe_start(struct fe *fe, struct err *err)
{
	int rc = start_ground(fe, err);
	if (rc == 0)
		rc = start_stats(fe, err);
	if (rc == 0)
		rc = start_sql(fe, err);
	if (rc == 0)
		fe->leavers = sql_leavers_start(&fe->sql);
	return rc == 0 ? fe_start_http(fe, err) : rc;
}

void fe_hand_over(struct fe *fe)
{
	struct deadline by = deadline_in(HAND_OVER_MS);
	struct meta_frontend all[META_FRONTENDS_MAX];
	size_t n = fe->meta && meta_leads(fe->meta) ? meta_frontends(fe->meta, all) : 0;
	bool other = false;
	for (size_t i = 0; i < n; i++)
		other = other || (all[i].voter && all[i].alive && !all[i].self);
	if (!other)
		return;
	meta_hand_over(fe->meta);
	while ((!meta_leader(fe->meta, all) || all->self) && !deadline_passed(by))
		clock_sleep_ms(FE_FOLLOW_MS / 10);
	clock_sleep_ms((int64_t)2 * FE_FOLLOW_MS); /* the query queue and the workers follow */
}

void fe_stop(struct fe *fe, int64_t grace_ms)
{
	fe_hand_over(fe);
	wire_follow_end(fe->follow);
	if (fe->front) /* its statements use the wire's */
		front_end_statements(fe->front, grace_ms < FE_STOP_MS ? grace_ms : FE_STOP_MS);
	const struct deadline by = deadline_in(grace_ms);
	sql_leavers_stop(fe->leavers);
	flight_stop(fe->flight, grace_ms);
	size_t killed = fe->wire ? wire_stop(fe->wire, deadline_left_ms(by)) : 0;
	if (killed)
		log_warn("%zu statements were killed", killed);
	sql_tasks_stop(fe->tasks);
	admit_end_demand(fe->admit);
	sql_set_fe_metrics(NULL, NULL);
	front_stop(fe->front, FE_STOP_MS);
	wire_tls_close(fe->certificate);
	sql_continuous_stop(fe->continuous);
	sql_maintenance_stop(fe->maintenance);
	sql_reseal_stop(fe->reseal);
	sql_refresher_stop(fe->refresher); /* events come through the front */
	sql_refiner_stop(fe->sql.refiner);
	wire_follow_free(fe->follow);
	coord_free(fe->coord);
	stats_stop(fe->stats);
	backup_reclaim_stop(fe->reclaim);
	cluster_stop(fe->cluster);
	backup_stop(fe->backup);
	backup_volume_health_stop();
	exec_close(fe->parser);
	admit_free(fe->admit);
	sql_task_runs_free(fe->sql.task_runs);
	lake_free(fe->sql.lake);
	sql_store_free(fe->sql.plans);
	sql_store_free(fe->sql.results);
	admit_history_free(fe->sql.history);
	cache_close(fe->sql.cache);
	admit_limiter_free(fe->sql.planning);
	sql_audit_close(fe->sql.audit);
	profile_close(fe->profiles);
	if (fe->meta)
		(void)meta_checkpoint_verify(fe->meta);
	meta_close(fe->meta);
	free(fe->token_file);
	free(fe->fe_rpc);
	free(fe->spool_dir);
	free(fe->stats_dir);
	conf_fe_free(&fe->conf);
}
