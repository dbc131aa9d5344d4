#include "engine/sql/jobs/compaction.h"

#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/meta/txn.h"
#include "engine/catalog/state/frontends.h"
#include "engine/cluster/nodes/cluster.h"
#include "engine/sql/jobs/compaction_policy.h"
#include "engine/sql/query/subset.h"
#include "engine/catalog/meta/write_order.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum {
	JOBS_MIN = 4,
	JOBS_MAX = 32,
	SURVEY_MS = 1000,
	COLD_MS = 10 * 60 * 1000,
	BACKOFF_MS = 1000,
	BACKOFF_DOUBLINGS = 8,
	TIMEOUT_MS = 600 * 1000, /* and a second for each MB */
};

enum { SMALL, LARGE, LANES }; /* a large job that waits or fails delays no small one */

struct lane {
	sql_compaction_jobs queue; /* the most urgent last */
	unsigned running, failures;
	int64_t retry_ms;
};

struct table {
	int64_t id;
	int64_t version; /* that the queues were chosen for; 0: choose again */
	int64_t pinned;  /* the same */
	int64_t cold_version, cooling_version;
	bool shared, materialized;
	struct lane lanes[LANES];
};

struct task {
	struct sql_compaction *owner;
	struct table *table; /* NULL: the slot is free */
	struct sql_compaction_job job;
	char *db, *name;
	pthread_t thread;
	int rc;
	atomic_bool done;
};

struct sql_compaction {
	struct sql_server *server;
	VEC(struct table *) tables; /* by id */
	size_t turn;
	struct task tasks[JOBS_MAX];
	unsigned workers, compute_nodes; /* alive */
	bool converts;
	int64_t survey_ms, cool_ms;
	atomic_bool stop;
	struct sql_compaction_stats stats;
	pthread_mutex_t lock;
	struct sql_compaction_stats published; /* under the lock */
};

static int lane_of(const struct sql_compaction_job *job)
{
	return job->bytes > SQL_COMPACTION_SMALL_BYTES ? LARGE : SMALL;
}

static bool is_stopping(void *arg)
{
	return ((struct sql_compaction *)arg)->stop;
}

static void *run_task(void *arg)
{
	struct task *t = arg;
	struct err err = ERR_INIT;
	char id[SQL_QUERY_ID];
	uint64_t rows = 0;
	int64_t began = clock_mono_ms();
	_cleanup_buf_ struct buf text = BUF_INIT((size_t)4 * META_NAME_MAX);
	fd_random_hex(id, SQL_QUERY_ID / 2);
	(void)buf_adds(&text, "SELECT * FROM ");
	buf_add_quoted(&text, t->name, '`');
	const struct sql_query_context cx = { .server = t->owner->server,
		                              .db = t->db,
		                              .user = "root",
		                              .query_id = id,
		                              .query_timeout_ms =
		                                      TIMEOUT_MS + (int64_t)t->job.bytes / 1000,
		                              .pending_timeout_ms = TIMEOUT_MS };
	const struct sql_subset subset = { t->table->id, t->job.files, SQL_SUBSET_EXACTLY,
		                           t->job.tombstones };
	const char *kind = lane_of(&t->job) == LARGE ? "base" : "cumulative";
	const struct sql_insert insert = { .db = t->db,
		                           .table = t->name,
		                           .query = buf_str(&text),
		                           .kind = META_TXN_COMPACTION,
		                           .whole = true,
		                           .takes = t->job.tombstones,
		                           .subset = &subset,
		                           .compaction = kind,
		                           .cancelled = is_stopping,
		                           .cancelled_arg = t->owner };
	t->rc = sql_query_insert(&cx, &insert, &rows, &err);
	if (t->rc < 0)
		log_info("table=%s.%s could not be compacted: %s", t->db, t->name, err.msg);
	else
		log_info("table=%s.%s pieces=%zu bytes=%llu rows=%llu ms=%lld compacted", t->db,
		         t->name, json_object_size(t->job.files), (unsigned long long)t->job.bytes,
		         (unsigned long long)rows, (long long)(clock_mono_ms() - began));
	t->done = true;
	return NULL;
}

static void release_task(struct task *t)
{
	t->table->version = 0;
	t->table = NULL;
	json_decref(t->job.files);
	free(t->db);
	free(t->name);
}

static void finish_task(struct sql_compaction *c, struct task *t)
{
	struct lane *lane = &t->table->lanes[lane_of(&t->job)];
	(void)pthread_join(t->thread, NULL);
	lane->running--;
	c->stats.running--;
	if (t->rc == 0) {
		lane->failures = 0;
		c->stats.succeeded++;
		c->stats.bytes += t->job.bytes;
	} else if (t->rc == SQL_ERR(1213) ||
	           t->rc == SQL_ERR(1146)) { /* a statement changed or dropped the table first */
		sql_compaction_jobs_clear(&lane->queue);
	} else {
		lane->retry_ms = clock_mono_ms() + ((int64_t)BACKOFF_MS << lane->failures);
		lane->failures += lane->failures < BACKOFF_DOUBLINGS;
		c->stats.failed++;
	}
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
	if (!t->name || pthread_create(&t->thread, NULL, run_task, t) != 0) {
		release_task(t);
		return;
	}
	lane->running++;
	c->stats.running++;
}

static bool may_start(const struct sql_compaction *c, const struct table *table, int which)
{
	const struct lane *lane = &table->lanes[which];
	if (!lane->queue.n || clock_mono_ms() < lane->retry_ms)
		return false;
	if (table->materialized && table->lanes[SMALL].running + table->lanes[LARGE].running)
		return false; /* each job changes its refresh state */
	unsigned limit = 2 * c->workers, large = 0, shared = 0, failing = 0;
	limit = limit < JOBS_MIN ? JOBS_MIN : limit > JOBS_MAX ? JOBS_MAX : limit;
	for (const struct task *t = c->tasks; t < c->tasks + JOBS_MAX; t++) {
		large += t->table && lane_of(&t->job) == LARGE;
		shared += t->table && t->table->shared;
		failing += t->table && t->table->lanes[lane_of(&t->job)].failures;
	}
	if (table->shared && !c->compute_nodes &&
	    shared) /* one waiting job is enough to ask for a CN */
		return false;
	if ((which == LARGE && large >= limit / 4) ||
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
	table->version = 0;
}

static void fill_queues(struct sql_compaction *c, struct table *table, const struct meta_table *t,
                        int64_t pinned)
{
	_cleanup_json_ json_t *busy = json_object();
	sql_compaction_jobs jobs = { 0 };
	for (const struct task *task = c->tasks; task < c->tasks + JOBS_MAX; task++)
		if (task->table == table)
			json_object_update(busy, task->job.files);
	clear_queues(table);
	table->version = t->version;
	table->pinned = pinned;

	sql_compaction_choose(
		t,
		&(struct sql_compaction_settings){ busy, pinned, table->cold_version, c->converts },
		&jobs);
	if (jobs.n)
		qsort(jobs.v, jobs.n, sizeof(*jobs.v), by_cost);
	/* After a failure the order rotates, so that a damaged tablet does not block the others. */
	size_t shift =
		table->lanes[SMALL].failures || table->lanes[LARGE].failures ? c->stats.failed : 0;
	for (size_t i = 0; i < jobs.n; i++) {
		const struct sql_compaction_job *job = &jobs.v[(i + shift) % jobs.n];
		vec_push(&table->lanes[lane_of(job)].queue, *job);
	}
	vec_free(&jobs);
}

/* Returns whether the entry is still needed. */
static bool survey_table(struct sql_compaction *c, struct table *table, bool leads, bool cools)
{
	_cleanup_meta_rdunlock_ struct meta *locked = c->server->meta;
	meta_rdlock(locked);
	const struct meta_table *t = leads ? meta_table_by_id(locked, table->id) : NULL;
	if (!t) {
		clear_queues(table);
		return table->lanes[SMALL].running || table->lanes[LARGE].running;
	}
	if (cools && table->cold_version != table->cooling_version) {
		table->cold_version = table->cooling_version;
		table->version = 0;
	}
	if (cools)
		table->cooling_version = t->version;
	int64_t pinned = meta_pinned_version(locked, t->id);
	if (table->version != t->version || table->pinned != pinned)
		fill_queues(c, table, t, pinned);
	return true;
}

static int by_id(const void *left, const void *right)
{
	const struct table *const *a = left, *const *b = right;
	return ((*a)->id > (*b)->id) - ((*a)->id < (*b)->id);
}

static void add_new_tables(struct sql_compaction *c)
{
	size_t at = 0, known = c->tables.n;
	meta_rdlock(c->server->meta);
	for (const struct meta_table *t; (t = meta_next_table(c->server->meta, NULL, &at));) {
		const struct table entry = { .id = t->id,
			                     .shared = t->storage == META_BUCKET,
			                     .materialized = json_object_get(t->properties,
			                                                     META_MATERIALIZED) },
				   *key = &entry;
		if (!known || !bsearch(&key, c->tables.v, known, sizeof(void *), by_id))
			vec_push(&c->tables, memcpy(xmalloc(sizeof(entry)), key, sizeof(entry)));
	}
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
	bool converts = c->workers && cluster_writes_segments(c->server->cluster);
	for (size_t i = 0; converts != c->converts && i < c->tables.n; i++)
		c->tables.v[i]->version = 0;
	c->converts = converts;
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
		     l < c->tables.v[i]->lanes + LANES; l++)
			add_backlog(&s, l->queue.v, l->queue.n);
	for (size_t i = 0; i < JOBS_MAX; i++)
		add_backlog(&s, &c->tasks[i].job, c->tasks[i].table != NULL);
	pthread_mutex_lock(&c->lock);
	c->published = s;
	pthread_mutex_unlock(&c->lock);
}

bool sql_compaction_tick(struct sql_compaction *c)
{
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
	return c->stats.running > 0;
}

struct sql_compaction_stats sql_compaction_stats(struct sql_compaction *c)
{
	pthread_mutex_lock(&c->lock);
	struct sql_compaction_stats s = c->published;
	pthread_mutex_unlock(&c->lock);
	return s;
}

struct sql_compaction *sql_compaction_new(struct sql_server *server)
{
	struct sql_compaction *c = xcalloc(1, sizeof(*c));
	c->server = server;
	c->survey_ms = clock_mono_ms() + SURVEY_MS;
	pthread_mutex_init(&c->lock, NULL);
	return c;
}

void sql_compaction_free(struct sql_compaction *c)
{
	c->stop = true;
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
