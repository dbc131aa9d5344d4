/* Automatic refreshes of materialized views: after a change of their tables, on a schedule, or after an event. A timer queues the
 * views that are due, and each then runs as a background job. */
#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/lake/lake.h"
#include "engine/catalog/state/frontends.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/jobs/schedule.h"
#include "engine/sql/mv/timing.h"
#include "engine/common/background/background.h"
#include "engine/common/background/pool.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum {
	POLL_MS = 1000,
	AGAIN_MS = 10 * 1000, /* after a permanent error, which a person may have corrected */
	RECORDED_S = 60,      /* more frequent refreshes are not worth a catalog change each */
	EVENT_LOOKS = 5,      /* a file is there before its table has it */
};

/* While it is queued or running, the timer changes none of this. */
struct view {
	struct sql_refresher *owner;
	int64_t id;
	uint64_t state;       /* of its tables */
	uint64_t definitions; /* of its tables and of all views, at the last comparison */
	int64_t at_ms;        /* of its last refresh */
	uint64_t schedule;    /* a hash of the one that slot belongs to */
	int64_t slot, due_slot;
	unsigned failed; /* consecutive times */
	int64_t pause_ms;
	bool redefined, by_event; /* why it is queued */
	atomic_bool abandoned;    /* by a shutdown or a failover */
	/* Under the lock: */
	int looks;     /* that an event still asks for */
	uint64_t turn; /* in the queue; 0: it is neither queued nor running */
	VEC(const struct view *) inputs;
	int64_t group, group_limit; /* its resource group, and that one's concurrency_limit */
};

struct sql_refresher {
	struct sql_server *server;
	size_t concurrency;
	struct background_group jobs;
	pthread_mutex_t lock; /* of the rest; after meta's */
	struct map *views;    /* by "id" */
	VEC(struct view *) queued, running;
	uint64_t turns;
};

static void view_free(void *arg)
{
	struct view *v = arg;
	vec_free(&v->inputs);
	free(v);
}

static struct view *view_of(struct sql_refresher *r, int64_t id)
{
	autofree char *key = xasprintf("%lld", (long long)id);
	struct view *v = map_get(r->views, key);
	if (!v) {
		v = xcalloc(1, sizeof(*v));
		v->owner = r;
		v->id = id;
		map_put(r->views, key, v);
	}
	return v;
}

/* The next leader resumes a refresh, but does not know this FE's events. */
static bool is_abandoned(void *arg)
{
	struct view *v = arg;
	if (v->owner->jobs.stop || (!v->by_event && !meta_leads(v->owner->server->meta)))
		v->abandoned = true;
	return v->abandoned;
}

/* Slots that passed while no FE was leading are made up for by one refresh. */
static bool has_new_slot(const struct meta_table *t, struct view *v, int64_t every, struct err *err)
{
	const char *schedule = ast_str(t->properties, SQL_MV_SCHEDULE);
	uint64_t hash = str_hash(str_of(schedule), (uint64_t)every);
	int64_t recorded = sql_mv_number(t->properties, SQL_MV_SLOT);
	if (v->schedule != hash || v->slot < recorded)
		v->slot = recorded;
	v->schedule = hash;
	v->due_slot = v->slot;
	return sql_mv_slot(schedule, every, &v->due_slot, err) == 0 && v->due_slot > v->slot;
}

/* Stays true until a refresh begins. Under both locks. err: why its schedule is unreadable. */
static bool is_due(struct meta *m, const struct meta_table *t, struct view *v, struct err *err)
{
	int64_t age = v->at_ms ? clock_mono_ms() - v->at_ms : INT64_MAX;
	if (!sql_mv_is_automatic(t) || (!v->looks && v->failed && age < v->pause_ms) ||
	    sql_mv_inactive(m, t))
		return false;
	int64_t every = sql_schedule_every(ast_str(t->properties, SQL_MV_REFRESH));
	if (every)
		return has_new_slot(t, v, every, err) || v->looks || v->failed;
	uint64_t state = sql_mv_trigger_state(m, t->db, t->properties);
	bool deferred = (uint64_t)sql_mv_number(t->properties, SQL_MV_DEFERRED) == state &&
	                !sql_mv_number(t->properties, SQL_MV_ALL_FRESH);
	bool polled = meta_is_external(ast_str(t->properties, SQL_MV_READS)) &&
	              age / 1000 >= LAKE_FRESH_S && (v->at_ms || !deferred);
	if (deferred && !v->at_ms)
		v->at_ms = clock_mono_ms();
	if (deferred)
		v->state = state;
	return v->looks || v->failed || polled || state != v->state;
}

/* The view may have been altered or dropped while it was queued. */
static bool begin_refresh(struct view *v, int64_t *ret_every, struct err *err)
{
	_cleanup_meta_rdunlock_ struct meta *m = v->owner->server->meta;
	meta_rdlock(m);
	pthread_mutex_lock(&v->owner->lock);
	const struct meta_table *t = meta_table_by_id(m, v->id);
	const bool due = t && is_due(m, t, v, err);
	if (due) {
		v->looks -= v->looks > 0;
		v->state = sql_mv_trigger_state(m, t->db, t->properties);
		*ret_every = sql_schedule_every(ast_str(t->properties, SQL_MV_REFRESH));
	}
	pthread_mutex_unlock(&v->owner->lock);
	return due;
}

static void refresh(struct view *v)
{
	struct sql_server *server = v->owner->server;
	const struct sql_refresh job = { server, v->id, .quiet = true, .cancelled = is_abandoned,
		                         .arg = v };
	struct err err = ERR_INIT;
	int64_t every = 0;
	if (v->redefined) /* a failure is recorded in the view, or the refresh reports it */
		(void)sql_mv_follow(server, v->id, &(struct err)ERR_INIT);
	v->redefined = false;
	const bool due = begin_refresh(v, &every, &err);
	if (err.code)
		sql_mv_record_outcome(server->meta, v->id, &err);
	if (!due)
		return;
	int rc = sql_mv_refresh(&job, &err);
	v->failed = rc < 0 && rc != SQL_ERR(1317) && rc != -EBUSY ? v->failed + 1 : 0;
	v->pause_ms = background_is_transient(&err) ? background_backoff_ms(v->failed) : AGAIN_MS;
	v->at_ms = clock_mono_ms();
	if (rc == -EBUSY || v->abandoned) {
		v->state = 0;
	} else if (every && !v->failed && v->due_slot > v->slot) {
		v->slot = v->due_slot;
		if (every >= RECORDED_S || v->slot < 0)
			sql_mv_record_slot(server->meta, v->id, v->slot);
	}
}

/* A view waits only for inputs that were queued before it, so it cannot starve. A full resource group takes no further places. */
static bool may_start(const struct sql_refresher *r, const struct view *v)
{
	int64_t in_group = 0;
	for (size_t i = 0; i < v->inputs.n; i++)
		if (v->inputs.v[i]->turn && v->inputs.v[i]->turn < v->turn)
			return false;
	for (size_t i = 0; i < r->running.n; i++)
		in_group += r->running.v[i]->group == v->group;
	return !v->group_limit || in_group < v->group_limit;
}

static void run_view(void *arg);

static void start_queued(struct sql_refresher *r)
{
	size_t kept = 0;
	for (size_t i = 0; i < r->queued.n; i++) {
		struct view *v = r->queued.v[i];
		if (r->running.n < r->concurrency && !r->jobs.stop && may_start(r, v)) {
			vec_push(&r->running, v);
			background_run(&r->jobs, run_view, v);
		} else {
			r->queued.v[kept++] = v;
		}
	}
	r->queued.n = kept;
}

static void run_view(void *arg)
{
	struct view *v = arg;
	struct sql_refresher *r = v->owner;
	if (!is_abandoned(v))
		refresh(v);
	pthread_mutex_lock(&r->lock);
	v->turn = 0;
	for (size_t i = 0; i < r->running.n; i++)
		if (r->running.v[i] == v)
			r->running.v[i] = r->running.v[--r->running.n];
	start_queued(r);
	pthread_mutex_unlock(&r->lock);
}

static void enqueue(struct sql_refresher *r, const struct meta_table *t, struct view *v)
{
	struct meta *m = r->server->meta;
	struct meta_group group = { 0 };
	sql_mv_group(m, t->properties, &group);
	v->group = group.id;
	v->group_limit = group.concurrency_limit;
	v->inputs.n = 0;
	for (struct str rest = str_of(ast_str(t->properties, SQL_MV_READS)), name;
	     rest.len && str_split(&rest, '\n', &name);) {
		const struct meta_table *input = sql_mv_table_called(m, name);
		if (input && sql_is_materialized(input))
			vec_push(&v->inputs, view_of(r, input->id));
	}
	v->by_event = v->looks > 0;
	v->abandoned = false;
	v->turn = ++r->turns;
	vec_push(&r->queued, v);
}

static uint64_t hash_logical_views(struct meta *m)
{
	uint64_t hash = 0;
	size_t at = 0;
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));)
		if (t->view)
			hash += str_hash(str_of(t->view->query),
			                 str_hash(str_of(t->name), (uint64_t)t->id));
	return hash;
}

/* Only the leader refreshes, except after an event, which any FE can receive. */
static int64_t queue_due_views(void *arg)
{
	struct sql_refresher *r = arg;
	struct meta *m = r->server->meta;
	const bool leads = meta_leads(m);
	size_t at = 0;
	meta_rdlock(m);
	const uint64_t logical = leads ? hash_logical_views(m) : 0;
	pthread_mutex_lock(&r->lock);
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));) {
		struct view *v = sql_is_materialized(t) ? view_of(r, t->id) : NULL;
		if (!v || v->turn || (!leads && !v->looks))
			continue;
		struct err err = ERR_INIT;
		const uint64_t definitions = logical + sql_mv_schemas(m, t);
		if (leads && definitions != v->definitions) {
			v->definitions = definitions;
			v->redefined = true;
			v->state = 0;
		}
		if (v->redefined || is_due(m, t, v, &err) || err.code)
			enqueue(r, t, v);
	}
	meta_rdunlock(m);
	start_queued(r);
	pthread_mutex_unlock(&r->lock);
	return POLL_MS;
}

void sql_refresher_event(struct sql_refresher *r, const char *path, json_t *views)
{
	struct meta *m = r->server->meta;
	size_t at = 0;
	meta_rdlock(m);
	pthread_mutex_lock(&r->lock);
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));) {
		for (struct str rest = str_of(ast_str(t->properties, SQL_MV_PLACES)), place;
		     str_split(&rest, '\n', &place);) {
			if (!place.len || strncmp(path, place.p, place.len) != 0 ||
			    !sql_mv_is_automatic(t))
				continue;
			autofree char *name = xasprintf("%s.%s", t->db, t->name);
			json_object_set_new(views, name, json_true());
			struct view *v = view_of(r, t->id);
			if (!v->looks)
				background_wake(&r->jobs);
			v->looks = EVENT_LOOKS;
		}
	}
	pthread_mutex_unlock(&r->lock);
	meta_rdunlock(m);
}

struct sql_refresher *sql_refresher_start(struct sql_server *server, size_t concurrency)
{
	struct sql_refresher *r = xcalloc(1, sizeof(*r));
	r->server = server;
	r->concurrency = concurrency;
	r->views = map_new(view_free);
	pthread_mutex_init(&r->lock, NULL);
	background_timer(&r->jobs, POLL_MS, queue_due_views, r);
	return r;
}

void sql_refresher_stop(struct sql_refresher *r)
{
	if (!r)
		return;
	background_stop(&r->jobs);
	vec_free(&r->queued);
	vec_free(&r->running);
	map_free(r->views);
	free(r);
}
