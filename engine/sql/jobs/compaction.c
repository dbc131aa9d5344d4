#include "engine/sql/jobs/compaction.h"

#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/meta/slowdown.h"
#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/files/file_index.h"
#include "engine/catalog/state/frontends.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/sql/write/copy.h"
#include "engine/sql/jobs/compaction_policy.h"
#include "engine/sql/query/fileset/subset.h"
#include "engine/catalog/meta/write_order.h"
#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "engine/scheduler/admit/admit.h"
#include "engine/catalog/state/history.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	JOBS_MIN = 4,
	JOBS_MAX = 512,
	SLICE_SHARE = 4, /* beyond a quarter of the partitions, a walk over all files is faster */
	SURVEY_MS = 1000,
	COLD_MS = 10 * 60 * 1000,
	VECTORS_DELAY_MS = 5000, /* more changes may follow */
	VECTORS_PAUSE = 20, /* times a job's duration, so that a busy table spends little on them */
	BACKOFF_MS = 1000,
	BACKOFF_DOUBLINGS = 8,
	TIMEOUT_MS = 600 * 1000, /* and a second for each MB */
};

enum { SMALL, LARGE, VECTORS, LANES }; /* a large job that waits or fails delays no small one */

struct lane {
	sql_compaction_jobs queue; /* the most urgent last */
	unsigned running, failures;
	int64_t retry_ms;
};

struct table {
	int64_t id;
	int64_t version; /* that the queues were chosen for; 0: examine all partitions again */
	int64_t pinned;  /* the same */
	int64_t cold_version, cooling_version;
	meta_partition_ids due; /* with queued or running jobs, at that version */
	bool job_ended;         /* since then */
	bool shared, materialized, history;
	struct lane lanes[LANES];
};

struct task {
	struct sql_compaction *owner;
	struct table *table; /* NULL: the slot is free */
	struct sql_compaction_job job;
	char *db, *name;
	int rc;
	int64_t took_ms;
	atomic_bool done;
};

struct sql_compaction {
	struct sql_server *server;
	VEC(struct table *) tables; /* by id */
	size_t turn;
	struct task tasks[JOBS_MAX];
	unsigned workers, compute_nodes; /* alive */
	bool converts, splits;
	uint64_t vector_rows; /* 0: delete vectors are stored without delay */
	int64_t survey_ms, cool_ms;
	struct background_group group;
	struct sql_compaction_stats stats;
	pthread_mutex_t lock;
	struct sql_compaction_stats published; /* under the lock */
};

static int lane_of(const struct sql_compaction_job *job)
{
	return job->vectors ? VECTORS : job->bytes > SQL_COMPACTION_SMALL_BYTES ? LARGE : SMALL;
}

static bool is_stopping(void *arg)
{
	return ((struct sql_compaction *)arg)->group.stop;
}

/* A statement changed or dropped the table first. */
static bool is_overtaken(int rc)
{
	return rc == SQL_ERR(1213) || rc == SQL_ERR(1146);
}

static void run_task(void *arg)
{
	struct task *t = arg;
	struct err err = ERR_INIT;
	char id[SQL_QUERY_ID];
	uint64_t rows = 0;
	int64_t began = clock_mono_ms();
	fd_random_hex(id, SQL_QUERY_ID / 2);
	const struct sql_query_context cx = { .server = t->owner->server,
		                              .db = t->db,
		                              .user = "root",
		                              .query_id = id,
		                              .query_timeout_ms =
		                                      TIMEOUT_MS + (int64_t)t->job.bytes / 1000,
		                              .pending_timeout_ms = TIMEOUT_MS };
	const struct sql_subset subset = {
		t->table->id,       t->job.files,
		SQL_SUBSET_EXACTLY, t->job.tombstones,
		t->job.splits,      .marking = t->job.vectors ? SQL_MARKS_RENEW : SQL_MARKS_NONE
	};
	const char *kind = lane_of(&t->job) == LARGE ? "base" : "cumulative";
	const struct sql_insert insert = { .db = t->db,
		                           .table = t->name,
		                           .kind = META_TXN_COMPACTION,
		                           .takes = t->job.tombstones,
		                           .subset = &subset,
		                           .compaction = kind,
		                           .cancelled = is_stopping,
		                           .cancelled_arg = t->owner };
	t->rc = sql_copy_rows(&cx, &insert, t->name, &rows, &err);
	t->took_ms = clock_mono_ms() - began;
	static const char *const lanes[LANES] = { "cumulative", "base", "delete vectors" };
	if (!is_overtaken(t->rc) && !t->owner->group.stop)
		background_report(BACKGROUND_COMPACTION, t->rc < 0 ? &err : NULL, "%s.%s: %s",
		                  t->db, t->name, lanes[lane_of(&t->job)]);
	if (t->rc == 0 && t->job.vectors)
		log_info("table=%s.%s files=%zu ms=%lld stored delete vectors", t->db, t->name,
		         json_object_size(t->job.files), (long long)t->took_ms);
	else if (t->rc == 0)
		log_info("table=%s.%s pieces=%zu bytes=%llu rows=%llu ms=%lld compacted", t->db,
		         t->name, json_object_size(t->job.files), (unsigned long long)t->job.bytes,
		         (unsigned long long)rows, (long long)t->took_ms);
	struct background_group *group = &t->owner->group;
	t->done = true; /* its slot may be reused from here on */
	background_wake(group);
}

static void release_task(struct task *t)
{
	t->table->job_ended = true;
	t->table = NULL;
	json_decref(t->job.files);
	free(t->db);
	free(t->name);
}

static void postpone(struct lane *lane, int64_t ms)
{
	int64_t then = clock_mono_ms() + ms;
	lane->retry_ms = then > lane->retry_ms ? then : lane->retry_ms;
}

static void finish_task(struct sql_compaction *c, struct task *t)
{
	struct lane *lane = &t->table->lanes[lane_of(&t->job)];
	lane->running--;
	c->stats.running--;
	if (t->rc == 0) {
		lane->failures = 0;
		c->stats.succeeded++;
		c->stats.bytes += t->job.vectors ? 0 : t->job.bytes;
	} else if (is_overtaken(t->rc)) {
		sql_compaction_jobs_clear(&lane->queue);
	} else {
		lane->retry_ms = clock_mono_ms() + ((int64_t)BACKOFF_MS << lane->failures);
		lane->failures += lane->failures < BACKOFF_DOUBLINGS;
		c->stats.failed++;
	}
	if (t->job.vectors && c->vector_rows)
		postpone(lane, VECTORS_DELAY_MS + VECTORS_PAUSE * t->took_ms);
	release_task(t);
}

static void start_task(struct sql_compaction *c, struct table *table, struct lane *lane)
{
	struct task *t = c->tasks;
	while (t->table)
		t++;
	*t = (struct task){ c, table, .job = lane->queue.v[--lane->queue.n] };
	meta_rdlock(c->server->meta);
	const struct meta_table *now = meta_table_by_id(c->server->meta, table->id);
	if (now) {
		t->db = xstrdup(now->db);
		t->name = xstrdup(now->name);
	}
	meta_rdunlock(c->server->meta);
	if (!t->name) {
		release_task(t);
		return;
	}
	lane->running++;
	c->stats.running++;
	background_run(&c->group, run_task, t);
}

/* The query history must not start or keep a CN, so it uses only a spare slot beside other work. */
static bool has_spare_slot(const struct sql_compaction *c)
{
	struct admit_load load;
	admit_get_load_of(c->server->admit, 0, NULL, &load);
	return !c->stats.running && !load.pending && load.running_slots_cn &&
	       load.running_slots_cn < load.slots_cn;
}

static bool may_start(const struct sql_compaction *c, const struct table *table, int which)
{
	const struct lane *lane = &table->lanes[which];
	if (!lane->queue.n || clock_mono_ms() < lane->retry_ms)
		return false;
	if (table->materialized && table->lanes[SMALL].running + table->lanes[LARGE].running)
		return false; /* each job changes its refresh state */
	if (table->history && table->shared && !has_spare_slot(c))
		return false;
	unsigned limit = 2 * c->workers, large = 0, shared = 0, failing = 0;
	limit = limit < JOBS_MIN ? JOBS_MIN : limit > JOBS_MAX ? JOBS_MAX : limit;
	for (const struct task *t = c->tasks; t < c->tasks + JOBS_MAX; t++) {
		large += t->table && lane_of(&t->job) == LARGE;
		shared += t->table && t->table->shared;
		failing += t->table && t->table->lanes[lane_of(&t->job)].failures;
	}
	if (table->shared && !c->compute_nodes &&
	    (shared || which == VECTORS)) /* one waiting job is enough to ask for a CN */
		return false;
	if ((which == LARGE && large >= limit / 4) || (which == VECTORS && lane->running) ||
	    (lane->failures && (lane->running || failing >= limit / 2)))
		return false;
	return c->stats.running < limit && lane->running < limit / 2;
}

/* Tables take turns. */
static void start_tasks(struct sql_compaction *c)
{
	for (size_t idle = 0; idle < c->tables.n;) {
		struct table *table = c->tables.v[c->turn++ % c->tables.n];
		idle++;
		for (int k = 0; k < LANES; k++) {
			if (!may_start(c, table, k))
				continue;
			start_task(c, table, &table->lanes[k]);
			idle = 0;
		}
	}
}

static int by_cost(const void *left, const void *right)
{
	const struct sql_compaction_job *a = left, *b = right;
	return (a->cost > b->cost) - (a->cost < b->cost);
}

static void clear_queues(struct table *table)
{
	for (int k = 0; k < LANES; k++)
		sql_compaction_jobs_clear(&table->lanes[k].queue);
	vec_free(&table->due);
	table->version = 0;
	table->job_ended = false;
}

static void add_due(struct table *table, const struct meta_table *t, const json_t *files)
{
	meta_file_places places = meta_files_named(t, files);
	for (size_t i = 0; i < places.n; i++)
		if (!i || places.v[i].partition != places.v[i - 1].partition)
			vec_push(&table->due, places.v[i].partition);
	vec_free(&places);
}

static int by_number(const void *left, const void *right)
{
	const int64_t *a = left, *b = right;
	return (*a > *b) - (*a < *b);
}

/* Adds the changed partitions to those that were due. False: all must be examined. */
static bool narrow_survey(struct table *table, const struct meta_table *t, int64_t pinned)
{
	meta_partition_ids *ids = &table->due;
	size_t distinct = 0;
	if (!table->version || table->pinned != pinned || table->materialized ||
	    !meta_changed_partitions(t, table->version, ids))
		return false;
	if (ids->n)
		qsort(ids->v, ids->n, sizeof(*ids->v), by_number);
	for (size_t i = 0; i < ids->n; i++)
		if (!i || ids->v[i] != ids->v[distinct - 1])
			ids->v[distinct++] = ids->v[i];
	ids->n = distinct;
	return distinct <= t->partitions->n / SLICE_SHARE;
}

static void fill_queues(struct sql_compaction *c, struct table *table, const struct meta_table *t,
                        int64_t pinned)
{
	_cleanup_json_ json_t *busy = json_object();
	sql_compaction_jobs jobs = { 0 };
	for (const struct task *task = c->tasks; task < c->tasks + JOBS_MAX; task++)
		if (task->table == table)
			json_object_update(busy, task->job.files);
	if (!table->lanes[VECTORS].queue.n && c->vector_rows)
		postpone(&table->lanes[VECTORS], VECTORS_DELAY_MS);
	clear_queues(table);
	table->version = t->version;
	table->pinned = pinned;
	const struct sql_compaction_settings settings = { busy,
		                                          pinned,
		                                          table->cold_version,
		                                          c->converts,
		                                          c->splits,
		                                          !table->shared || c->splits,
		                                          c->vector_rows,
		                                          !table->shared || c->splits };
	sql_compaction_choose(t, &settings, &jobs);
	sql_compaction_choose_vectors(t, &settings, &jobs);
	for (size_t i = 0; t->partitions && i < jobs.n; i++)
		json_object_update(busy, jobs.v[i].files);
	if (t->partitions)
		add_due(table, t, busy);
	if (jobs.n)
		qsort(jobs.v, jobs.n, sizeof(*jobs.v), by_cost);
	/* After a failure the order rotates, so that a damaged tablet does not block the others. */
	size_t shift =
		table->lanes[SMALL].failures || table->lanes[LARGE].failures ? c->stats.failed : 0;
	size_t depth = 0;
	for (size_t i = 0; i < jobs.n; i++) {
		const struct sql_compaction_job *job = &jobs.v[(i + shift) % jobs.n];
		depth = job->depth > depth ? job->depth : depth;
		vec_push(&table->lanes[lane_of(job)].queue, *job);
	}
	vec_free(&jobs);
	for (const struct task *task = c->tasks; task < c->tasks + JOBS_MAX; task++)
		if (task->table == table && task->job.depth > depth)
			depth = task->job.depth;
	meta_slowdown_set(table->id, table->history ? 0 : depth);
}

/* Returns whether the entry is still needed. */
static bool survey_table(struct sql_compaction *c, struct table *table, bool leads, bool cools)
{
	_cleanup_meta_rdunlock_ struct meta *locked = c->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = leads ? meta_table_by_id(locked, table->id) : NULL;
	if (!t) {
		clear_queues(table);
		meta_slowdown_set(table->id, 0);
		return table->lanes[SMALL].running || table->lanes[LARGE].running ||
		       table->lanes[VECTORS].running;
	}
	if (cools && table->cold_version != table->cooling_version) {
		table->cold_version = table->cooling_version;
		table->version = 0;
	}
	if (cools)
		table->cooling_version = t->version;
	int64_t pinned = meta_pinned_version(locked, t->id);
	if (table->version == t->version && table->pinned == pinned && !table->job_ended)
		return true;
	if (narrow_survey(table, t, pinned)) {
		_cleanup_(meta_table_slice_clear) struct meta_table slice =
			meta_table_slice(t, table->due.v, table->due.n);
		fill_queues(c, table, &slice, pinned);
	} else {
		fill_queues(c, table, t, pinned);
	}
	return true;
}

static int by_id(const void *left, const void *right)
{
	const struct table *const *a = left, *const *b = right;
	return ((*a)->id > (*b)->id) - ((*a)->id < (*b)->id);
}

static void add_if_new(struct sql_compaction *c, const struct meta_table *t, size_t known)
{
	const struct table entry = { .id = t->id,
		                     .shared = t->storage == META_BUCKET,
		                     .history = meta_is_history(t->db),
		                     .materialized =
		                             json_object_get(t->properties, META_MATERIALIZED) };
	const struct table *key = &entry;
	if (!known || !bsearch(&key, c->tables.v, known, sizeof(void *), by_id))
		vec_push(&c->tables, memcpy(xmalloc(sizeof(entry)), key, sizeof(entry)));
}

static void add_new_tables(struct sql_compaction *c)
{
	size_t at = 0, known = c->tables.n;
	meta_rdlock(c->server->meta);
	for (const struct meta_table *t; (t = meta_next_table(c->server->meta, NULL, &at));)
		add_if_new(c, t, known);
	if (meta_history(c->server->meta))
		add_if_new(c, meta_history(c->server->meta), known);
	meta_rdunlock(c->server->meta);
	if (c->tables.n > known)
		qsort(c->tables.v, c->tables.n, sizeof(void *), by_id);
}

static void count_workers(struct sql_compaction *c)
{
	size_t n = 0;
	autofree struct cluster_node *nodes =
		cluster_list(c->server->cluster, 1U << META_BE | 1U << META_CN, &n);
	c->workers = c->compute_nodes = 0;
	for (size_t i = 0; i < n; i++) {
		bool serves = nodes[i].alive && !nodes[i].draining && !nodes[i].warehouse;
		c->workers += serves;
		c->compute_nodes += serves && nodes[i].role == META_CN;
	}
}

static void survey(struct sql_compaction *c)
{
	int64_t began = clock_mono_ms();
	bool leads = meta_leads(c->server->meta), cools = began >= c->cool_ms;
	size_t kept = 0;
	count_workers(c);
	bool converts = c->workers;
	/* Splitting old objects is not worth starting a CN. */
	bool splits = c->compute_nodes;
	bool differs = converts != c->converts || splits != c->splits;
	for (size_t i = 0; differs && i < c->tables.n; i++)
		c->tables.v[i]->version = 0;
	c->converts = converts;
	c->splits = splits;
	if (leads)
		add_new_tables(c);
	for (size_t i = 0; i < c->tables.n; i++) {
		if (survey_table(c, c->tables.v[i], leads, cools))
			c->tables.v[kept++] = c->tables.v[i];
		else
			free(c->tables.v[i]);
	}
	c->tables.n = kept;
	c->cool_ms = cools ? began + COLD_MS : c->cool_ms;
	c->survey_ms = clock_mono_ms() + SURVEY_MS;
}

static void add_backlog(struct sql_compaction_stats *s, const struct sql_compaction_job *jobs,
                        size_t n)
{
	for (size_t i = 0; i < n; i++) {
		s->backlog_files += json_object_size(jobs[i].files);
		s->backlog_bytes += jobs[i].bytes;
	}
}

static void publish(struct sql_compaction *c)
{
	struct sql_compaction_stats s = c->stats;
	for (size_t i = 0; i < c->tables.n; i++)
		for (const struct lane *l = c->tables.v[i]->lanes;
		     l < c->tables.v[i]->lanes + VECTORS; l++)
			add_backlog(&s, l->queue.v, l->queue.n);
	for (size_t i = 0; i < JOBS_MAX; i++)
		add_backlog(&s, &c->tasks[i].job, c->tasks[i].table != NULL);
	pthread_mutex_lock(&c->lock);
	c->published = s;
	pthread_mutex_unlock(&c->lock);
}

/* Collects finished jobs and starts others. */
static int64_t tick(void *arg)
{
	struct sql_compaction *c = arg;
	uint64_t before = c->stats.running;
	bool due = clock_mono_ms() >= c->survey_ms;
	for (struct task *t = c->tasks; t < c->tasks + JOBS_MAX; t++)
		if (t->table && t->done)
			finish_task(c, t);
	if (due) {
		survey(c);
		publish(c);
	}
	if (due || c->stats.running < before)
		start_tasks(c);
	return c->survey_ms - clock_mono_ms();
}

struct sql_compaction_stats sql_compaction_stats(struct sql_compaction *c)
{
	pthread_mutex_lock(&c->lock);
	struct sql_compaction_stats s = c->published;
	pthread_mutex_unlock(&c->lock);
	return s;
}

struct sql_compaction *sql_compaction_start(struct sql_server *server, uint64_t vector_rows)
{
	struct sql_compaction *c = xcalloc(1, sizeof(*c));
	c->server = server;
	c->vector_rows = vector_rows;
	c->survey_ms = clock_mono_ms() + SURVEY_MS;
	pthread_mutex_init(&c->lock, NULL);
	background_timer(&c->group, SURVEY_MS, tick, c);
	return c;
}

void sql_compaction_stop(struct sql_compaction *c)
{
	background_stop(&c->group);
	for (struct task *t = c->tasks; t < c->tasks + JOBS_MAX; t++)
		if (t->table)
			finish_task(c, t);
	for (size_t i = 0; i < c->tables.n; i++) {
		clear_queues(c->tables.v[i]);
		free(c->tables.v[i]);
	}
	vec_free(&c->tables);
	pthread_mutex_destroy(&c->lock);
	free(c);
}
