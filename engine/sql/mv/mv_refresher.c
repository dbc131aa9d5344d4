/* When materialized views are refreshed by themselves: after a change of their tables, in time, after an event. */
#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/lake/lake.h"
#include "engine/catalog/state/frontends.h"
#include "engine/parser/ast/ast.h"
#include "engine/sql/query/views/mv_priv.h"
#include "engine/sql/jobs/schedule.h"
#include "engine/sql/mv/timing.h"
#include "engine/common/background/background.h"
#include "lib/base/map.h"
#include "lib/data/json.h"

enum {
	POLL_MS = 1000,
	AGAIN_MS = 10 * 1000, /* after a permanent error, which a person may have corrected */
	RECORDED_S = 60,      /* more frequent refreshes are not worth a catalog change each */
	EVENT_LOOKS = 5,      /* a file is there before its table has it */
};

struct last {           /* refresh of a view */
	uint64_t state; /* of its tables */
	uint64_t
		definitions; /* of its tables and of all views, when it was last compared with them */
	int64_t at_ms;
	uint64_t schedule; /* a hash of the one that slot belongs to */
	int64_t slot;
	int looks;       /* that an event still asks for */
	unsigned failed; /* consecutive times */
	int64_t pause_ms;
};

struct sql_refresher {
	struct sql_server *server;
	pthread_t thread;
	atomic_bool stop, woken;
	pthread_mutex_t lock; /* of views and their looks; after meta's */
	struct map *views;    /* by "id" */
};

static struct last *last_of(struct sql_refresher *r, int64_t view)
{
	autofree char *key = xasprintf("%lld", (long long)view);
	if (!map_get(r->views, key))
		map_put(r->views, key, xcalloc(1, sizeof(struct last)));
	return map_get(r->views, key);
}

static bool is_automatic(const struct meta_table *t)
{
	return sql_is_materialized(t) &&
	       strcmp(ast_str(t->properties, SQL_MV_REFRESH), "MANUAL") != 0;
}

static bool is_stopping(void *arg)
{
	return atomic_load(&((struct sql_refresher *)arg)->stop);
}

struct due {
	int64_t view;
	struct last *last;
	int64_t every; /* 0: it has no schedule */
	char *schedule;
	bool certain; /* else only if a new slot has begun */
};

static void read_schedule(const struct meta_table *t, struct due *d)
{
	const char *schedule = ast_str(t->properties, SQL_MV_SCHEDULE);
	uint64_t hash = str_hash(str_of(schedule), (uint64_t)d->every);
	int64_t recorded = sql_mv_number(t->properties, SQL_MV_SLOT);
	if (d->last->schedule != hash || d->last->slot < recorded)
		d->last->slot = recorded;
	d->last->schedule = hash;
	d->schedule = xstrdup(schedule);
}

static bool may_be_due(struct meta *m, const struct meta_table *t, struct due *d)
{
	struct last *l = d->last;
	int64_t age = l->at_ms ? clock_mono_ms() - l->at_ms : INT64_MAX;
	if ((!l->looks && l->failed && age < l->pause_ms) || sql_mv_inactive(m, t))
		return false;
	uint64_t before = l->state;
	l->state = sql_mv_trigger_state(m, t->db, t->properties);
	d->every = sql_schedule_every(ast_str(t->properties, SQL_MV_REFRESH));
	d->certain = l->looks || l->failed;
	if (d->every) {
		read_schedule(t, d);
		return true;
	}
	bool deferred = (uint64_t)sql_mv_number(t->properties, SQL_MV_DEFERRED) == l->state &&
	                !sql_mv_number(t->properties, SQL_MV_ALL_FRESH);
	bool polled = meta_is_external(ast_str(t->properties, SQL_MV_READS)) &&
	              age / 1000 >= LAKE_FRESH_S && (l->at_ms || !deferred);
	if (deferred && !l->at_ms)
		l->at_ms = clock_mono_ms();
	d->certain |= polled || (l->state != before && !deferred);
	return d->certain;
}

/* Slots that passed while no FE was leading are made up for by one refresh. */
static void refresh(struct sql_refresher *r, const struct due *d)
{
	struct err err = ERR_INIT;
	struct last *l = d->last;
	const struct sql_refresh job = { r->server, d->view, .quiet = true,
		                         .cancelled = is_stopping, .arg = r };
	int64_t slot = l->slot;
	if (d->every && sql_mv_slot(d->schedule, d->every, &slot, &err) < 0)
		sql_mv_record_outcome(r->server->meta, d->view, &err);
	if (!d->certain && slot <= l->slot)
		return;
	int rc = sql_mv_refresh(&job, &err);
	l->failed = rc < 0 && rc != SQL_ERR(1317) && rc != -EBUSY ? l->failed + 1 : 0;
	l->pause_ms = background_is_transient(&err) ? background_backoff_ms(l->failed) : AGAIN_MS;
	l->at_ms = clock_mono_ms();
	if (rc == -EBUSY)
		l->state = 0;
	if (slot <= l->slot || l->failed || rc == -EBUSY || r->stop)
		return;
	l->slot = slot;
	if (d->every >= RECORDED_S || slot < 0)
		sql_mv_record_slot(r->server->meta, d->view, slot);
}

static void follow_definitions(struct sql_refresher *r)
{
	struct meta *m = r->server->meta;
	VEC(int64_t) changed = { 0 };
	uint64_t views = 0;
	size_t at = 0;
	meta_rdlock(m);
	pthread_mutex_lock(&r->lock);
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));)
		views += t->view ? str_hash(str_of(t->view->query),
		                            str_hash(str_of(t->name), (uint64_t)t->id))
		                 : 0;
	at = 0;
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));) {
		struct last *l = sql_is_materialized(t) ? last_of(r, t->id) : NULL;
		uint64_t now = l ? views + sql_mv_schemas(m, t) : 0;
		if (!l || l->definitions == now)
			continue;
		l->definitions = now;
		l->state = 0;
		vec_push(&changed, t->id);
	}
	pthread_mutex_unlock(&r->lock);
	meta_rdunlock(m);
	for (size_t i = 0; i < changed.n && !r->stop; i++) {
		struct err ignored =
			ERR_INIT; /* it is recorded in the view, or the refresh reports it */
		(void)sql_mv_follow(r->server, changed.v[i], &ignored);
	}
	vec_free(&changed);
}

/* The leader's business, but for events, which any FE gets. */
static void look(struct sql_refresher *r)
{
	struct meta *m = r->server->meta;
	VEC(struct due) due = { 0 };
	bool leads = meta_leads(m);
	if (leads)
		follow_definitions(r);
	size_t at = 0;
	meta_rdlock(m);
	pthread_mutex_lock(&r->lock);
	for (const struct meta_table *t; (t = meta_next_table(m, NULL, &at));) {
		struct last *l = is_automatic(t) ? last_of(r, t->id) : NULL;
		struct due d = { .view = t->id, .last = l };
		if (!l || (!leads && !l->looks) || !may_be_due(m, t, &d))
			continue;
		l->looks -= l->looks > 0;
		vec_push(&due, d);
	}
	pthread_mutex_unlock(&r->lock);
	meta_rdunlock(m);
	for (size_t i = 0; i < due.n; free(due.v[i++].schedule))
		if (!r->stop)
			refresh(r, &due.v[i]);
	vec_free(&due);
}

static void *run(void *arg)
{
	struct sql_refresher *r = arg;
	for (int64_t next = clock_mono_ms() + POLL_MS; !r->stop; clock_sleep_ms(50)) {
		if (!atomic_exchange(&r->woken, false) && clock_mono_ms() < next)
			continue;
		next = clock_mono_ms() + POLL_MS;
		look(r);
	}
	return NULL;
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
			    !is_automatic(t))
				continue;
			autofree char *name = xasprintf("%s.%s", t->db, t->name);
			json_object_set_new(views, name, json_true());
			struct last *l = last_of(r, t->id);
			if (!l->looks)
				r->woken = true;
			l->looks = EVENT_LOOKS;
		}
	}
	pthread_mutex_unlock(&r->lock);
	meta_rdunlock(m);
}

struct sql_refresher *sql_refresher_start(struct sql_server *server)
{
	struct sql_refresher *r = xcalloc(1, sizeof(*r));
	r->server = server;
	r->views = map_new(free);
	pthread_mutex_init(&r->lock, NULL);
	if (pthread_create(&r->thread, NULL, run, r) != 0)
		abort();
	return r;
}

void sql_refresher_stop(struct sql_refresher *r)
{
	if (!r)
		return;
	r->stop = true;
	(void)pthread_join(r->thread, NULL);
	map_free(r->views);
	free(r);
}
