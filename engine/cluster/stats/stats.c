#include "engine/cluster/stats/stats.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>

#include "engine/catalog/state/meta.h"
#include "engine/cluster/stats/stats_priv.h"
#include "engine/common/background/background.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"

enum {
	TICK_MS = 500, /* how often the catalog is looked at for loads */
	RETRY_MS = 10000,
	SHARE = 10,       /* one table's statistics take at most one part in so many of the time */
	FILES_PER_MS = 4, /* a round walks the table's files, so a large one waits longer */
	KEY_MAX = 24,
	EXTERNAL_PAUSE_MS = 10 * 1000, /* at most, since a query needs the next round */
	EXTERNAL_RETRY_MS = 60 * 1000, /* an unreadable file tends to stay so */
};
#define EXTERNAL_ID ((int64_t)1 << 62)

struct slot {                   /* of a table */
	int64_t table, version; /* the newest version that was seen */
	struct stats_table *now;
	struct stats_source *source; /* of an external table that is queued */
	bool queued, asked /* for by somebody, so it goes first */, waited;
	int64_t due_ms, used_us;
	unsigned rounds; /* fetched, or failed, so often */
	unsigned look;   /* of the catalog, that found the table last */
	char *failed;    /* why the last round did */
	bool analyze;    /* the round that waits or was the last is ANALYZE's */
	int64_t began_ts, ended_ts;
};

struct stats {
	struct stats_fetch fetch;
	char *dir;
	pthread_t thread;
	bool runs;
	atomic_bool stop;
	pthread_mutex_t lock; /* for what follows */
	pthread_cond_t work, news;
	size_t tables_max;
	struct map *slots;    /* table id -> struct slot */
	int64_t busy;         /* the table that is being fetched; 0: none */
	unsigned look;        /* number of the last look at the catalog */
	int64_t applied;      /* meta's at that time */
	size_t kept, columns; /* of all slots' tables */
};

/* == slots; with the lock held ================================================================================ */
static void drop(struct stats *s, struct stats_table *t)
{
	if (!t)
		return;
	s->kept--;
	s->columns -= t->n_columns;
	t->dropped = true;
	if (!t->users)
		stats_table_free(t);
}

static void source_free(struct stats_source *source)
{
	if (!source)
		return;
	json_decref(source->input);
	json_decref(source->objects);
	json_decref(source->weights);
	free(source->absent);
	free(source);
}

static void slot_free(void *p)
{
	struct slot *slot = p;
	source_free(slot->source);
	free(slot->failed);
	free(slot);
}

static struct slot *slot_of(struct stats *s, int64_t table, bool make)
{
	char key[KEY_MAX];
	(void)snprintf(key, sizeof(key), "%" PRId64, table);
	struct slot *slot = map_get(s->slots, key);
	if (!slot && make) {
		slot = xcalloc(1, sizeof(*slot));
		slot->table = table;
		slot->look = s->look;
		map_put(s->slots, key, slot);
	}
	return slot;
}

static void wait_until(pthread_cond_t *cond, struct stats *s, struct deadline by)
{
	struct timespec until = clock_timespec(by.at_ms);
	(void)pthread_cond_timedwait(cond, &s->lock, &until);
}

static void queue(struct stats *s, struct slot *slot, bool asked)
{
	if (!slot->queued)
		slot->analyze = false;
	slot->asked = slot->asked || asked;
	slot->queued = true;
	(void)pthread_cond_signal(&s->work);
}

/* Makes room: the one that was used longest ago goes. */
static void bound(struct stats *s)
{
	size_t scale = (s->tables_max + STATS_TABLES_MAX - 1) / STATS_TABLES_MAX;
	while (s->kept > s->tables_max || (s->columns > scale * STATS_COLUMNS_MAX && s->kept > 1)) {
		struct slot *oldest = NULL;
		size_t at = 0;
		void *value = NULL;
		while (map_next(s->slots, &at, NULL, &value)) {
			struct slot *slot = value;
			if (slot->now && (!oldest || slot->used_us < oldest->used_us))
				oldest = slot;
		}
		drop(s, oldest->now);
		oldest->now = NULL;
	}
}

/* == the thread =============================================================================================== */
struct seen {
	int64_t table, version;
};

static bool is_gone(const struct stats *s, const struct slot *slot)
{
	if (slot->table & EXTERNAL_ID)
		return !slot->now && !slot->queued && slot->due_ms <= clock_mono_ms();
	return slot->look != s->look;
}

/* Tables that were loaded or dropped since the last look. What was there before the first is fetched when it is used. */
static void look(struct stats *s)
{
	VEC(struct seen) all = { 0 };
	VEC(int64_t) gone = { 0 };
	const struct meta_table *t;
	size_t at = 0;
	void *value = NULL;
	int64_t before = s->applied;
	(void)pthread_mutex_unlock(
		&s->lock); /* never held when meta's is taken: others take them the other way */
	int64_t applied = meta_last_applied(s->fetch.meta);
	meta_rdlock(s->fetch.meta);
	while (applied != before && (t = meta_next_table(s->fetch.meta, NULL, &at)) != NULL)
		if (!t->view)
			vec_push(&all, (struct seen){ t->id, t->version });
	meta_rdunlock(s->fetch.meta);
	(void)pthread_mutex_lock(&s->lock);
	if (applied == before)
		return;
	s->look++;
	for (size_t i = 0; i < all.n; i++) {
		struct slot *slot = slot_of(s, all.v[i].table, true);
		if (slot->version < all.v[i].version && s->applied)
			queue(s, slot, false);
		slot->version = all.v[i].version;
		slot->look = s->look;
	}
	s->applied = applied;
	for (at = 0; map_next(s->slots, &at, NULL, &value);)
		if (is_gone(s, value))
			vec_push(&gone, ((struct slot *)value)->table);
	for (size_t i = 0; i < gone.n; i++) {
		char key[KEY_MAX];
		(void)snprintf(key, sizeof(key), "%" PRId64, gone.v[i]);
		drop(s, slot_of(s, gone.v[i], false)->now);
		(void)map_del(s->slots, key);
	}
	vec_free(&all);
	vec_free(&gone);
}

static struct slot *next(struct stats *s)
{
	struct slot *best = NULL;
	int64_t now = clock_mono_ms();
	size_t at = 0;
	void *value = NULL;
	while (map_next(s->slots, &at, NULL, &value)) {
		struct slot *slot = value;
		if (!slot->queued || (!slot->asked && slot->due_ms > now))
			continue;
		if (!best || slot->asked > best->asked ||
		    (slot->asked == best->asked && slot->due_ms < best->due_ms))
			best = slot;
	}
	return best;
}

static int64_t pause_ms(const struct slot *slot, int rc, int64_t share_ms)
{
	if (!(slot->table & EXTERNAL_ID))
		return rc < 0 ? RETRY_MS : share_ms;
	if (rc < 0 && rc != -EHOSTUNREACH)
		return EXTERNAL_RETRY_MS;
	return rc == 0 && share_ms < EXTERNAL_PAUSE_MS ? share_ms : EXTERNAL_PAUSE_MS;
}

static void fetch(struct stats *s, struct slot *slot)
{
	struct stats_table *t = NULL;
	struct err err = ERR_INIT;
	int64_t began = clock_mono_ms();
	size_t files = 0;
	struct stats_source *source = TAKE_PTR(slot->source);
	slot->queued = slot->asked = false;
	slot->began_ts = clock_real_ms();
	slot->ended_ts = 0;
	s->busy = slot->table;
	(void)pthread_mutex_unlock(&s->lock);
	int rc = source ? stats_fetch_external(&s->fetch, s->busy, source, &t, &err)
	                : stats_fetch(&s->fetch, s->busy, &t, &files, &err);
	source_free(source);
	int64_t took = clock_mono_ms() - began;
	/* A cluster may have no CNs, and tables are dropped. */
	if (rc != -EHOSTUNREACH && rc != -ENOENT && !atomic_load(&s->stop))
		background_report(BACKGROUND_STATISTICS, rc < 0 ? &err : NULL, "table %" PRId64,
		                  s->busy);
	if (rc < 0)
		log_debug("table=%" PRId64 " no statistics: %s", s->busy, err.msg);
	else
		log_debug("table=%" PRId64 " version=%" PRId64 " statistics in %" PRId64 " ms",
		          s->busy, t->version, took);
	(void)pthread_mutex_lock(&s->lock);
	s->busy = 0;
	free(slot->failed);
	slot->failed = rc < 0 ? xstrdup(err.msg) : NULL;
	slot->due_ms =
		clock_mono_ms() + pause_ms(slot, rc, SHARE * took + (int64_t)files / FILES_PER_MS);
	slot->rounds++;
	slot->ended_ts = clock_real_ms();
	if (t) {
		drop(s, slot->now);
		slot->now = t;
		slot->used_us = clock_mono_us();
		slot->version = slot->version > t->version ? slot->version : t->version;
		s->kept++;
		s->columns += t->n_columns;
		bound(s);
	}
	(void)pthread_cond_broadcast(&s->news);
}

static void *run(void *arg)
{
	struct stats *s = arg;
	int64_t look_ms = 0;
	(void)pthread_mutex_lock(&s->lock);
	while (!atomic_load(&s->stop)) {
		if (clock_mono_ms() >= look_ms) {
			look(s);
			look_ms = clock_mono_ms() + TICK_MS;
		}
		struct slot *slot = next(s);
		if (slot)
			fetch(s, slot);
		else
			wait_until(&s->work, s, (struct deadline){ look_ms });
	}
	(void)pthread_mutex_unlock(&s->lock);
	return NULL;
}

static bool stopping(void *arg)
{
	return atomic_load(&((struct stats *)arg)->stop);
}

/* == for the others =========================================================================================== */
int stats_start(const struct stats_config *config, struct stats **ret, struct err *err)
{
	int rc = fd_rm_rf(config->dir, err); /* of a process before this one */
	if (rc == 0)
		rc = fd_mkdir_p(config->dir, 0700, err);
	if (rc < 0)
		return rc;
	_cleanup_(stats_stopp) struct stats *s = xcalloc(1, sizeof(*s));
	pthread_condattr_t attr;
	(void)pthread_condattr_init(&attr);
	(void)pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	(void)pthread_cond_init(&s->work, &attr);
	(void)pthread_cond_init(&s->news, &attr);
	(void)pthread_condattr_destroy(&attr);
	(void)pthread_mutex_init(&s->lock, NULL);
	s->slots = map_new(slot_free);
	s->tables_max = config->tables_max ? config->tables_max : STATS_TABLES_MAX;
	s->dir = xstrdup(config->dir);
	s->fetch = (struct stats_fetch){ .meta = config->meta,
		                         .cluster = config->cluster,
		                         .dir = s->dir,
		                         .s3_json = config->s3_json,
		                         .should_stop = stopping,
		                         .arg = s };
	rc = pthread_create(&s->thread, NULL, run, s);
	if (rc)
		return err_set(err, -rc, "starting the statistics' thread: %s", strerror(rc));
	s->runs = true;
	*ret = TAKE_PTR(s);
	return 0;
}

void stats_stop(struct stats *s)
{
	size_t at = 0;
	void *value = NULL;
	if (!s)
		return;
	(void)pthread_mutex_lock(&s->lock);
	atomic_store(&s->stop, true);
	(void)pthread_cond_signal(&s->work);
	(void)pthread_mutex_unlock(&s->lock);
	if (s->runs)
		(void)pthread_join(s->thread, NULL);
	while (map_next(s->slots, &at, NULL, &value))
		drop(s, ((struct slot *)value)->now);
	map_free(s->slots);
	(void)pthread_cond_destroy(&s->work);
	(void)pthread_cond_destroy(&s->news);
	(void)pthread_mutex_destroy(&s->lock);
	free(s->dir);
	free(s);
}

static const struct stats_table *lend(struct slot *slot)
{
	if (!slot || !slot->now)
		return NULL;
	slot->now->users++;
	return slot->now;
}

const struct stats_table *stats_get(struct stats *s, int64_t table, int64_t version)
{
	struct deadline by = deadline_in(STATS_WAIT_MS);
	if (!s)
		return NULL;
	(void)pthread_mutex_lock(&s->lock);
	struct slot *slot = slot_of(s, table, true);
	bool old = !slot->now || slot->now->version < version;
	if (old && !slot->queued && s->busy != table && slot->due_ms <= clock_mono_ms())
		queue(s, slot, !slot->now);
	bool waits = !slot->now && !slot->waited;
	slot->waited = true;
	slot->used_us = clock_mono_us();
	while (waits && !deadline_passed(by) && !atomic_load(&s->stop)) {
		wait_until(&s->news, s, by);
		slot = slot_of(s, table, false);
		waits = slot && !slot->now && !slot->rounds;
	}
	const struct stats_table *t = lend(slot);
	(void)pthread_mutex_unlock(&s->lock);
	return t;
}

const struct stats_table *stats_peek(struct stats *s, int64_t table)
{
	if (!s)
		return NULL;
	(void)pthread_mutex_lock(&s->lock);
	const struct stats_table *t = lend(slot_of(s, table, false));
	(void)pthread_mutex_unlock(&s->lock);
	return t;
}

void stats_put(struct stats *s, const struct stats_table *t)
{
	struct stats_table *mine = (struct stats_table *)(uintptr_t)t;
	if (!mine)
		return;
	(void)pthread_mutex_lock(&s->lock);
	if (--mine->users == 0 && mine->dropped)
		stats_table_free(mine);
	(void)pthread_mutex_unlock(&s->lock);
}

static struct slot *queue_analysis(struct stats *s, int64_t table)
{
	struct slot *slot = slot_of(s, table, true);
	queue(s, slot, true);
	slot->analyze = true;
	return slot;
}

void stats_refresh_async(struct stats *s, int64_t table)
{
	(void)pthread_mutex_lock(&s->lock);
	(void)queue_analysis(s, table);
	(void)pthread_mutex_unlock(&s->lock);
}

int stats_refresh(struct stats *s, int64_t table, struct deadline by,
                  bool (*should_stop)(void *arg), void *arg, struct err *err)
{
	(void)pthread_mutex_lock(&s->lock);
	struct slot *slot = queue_analysis(s, table);
	/* A round that runs already may have begun before the rows were there. */
	unsigned wanted = slot->rounds + 1 + (s->busy == table);
	bool stop = false;
	int rc = 0;
	while (slot && slot->rounds < wanted && !stop && !deadline_passed(by)) {
		wait_until(&s->news, s, deadline_min(by, deadline_in(TICK_MS)));
		stop = atomic_load(&s->stop) || (should_stop && should_stop(arg));
		slot = slot_of(s, table, false);
	}
	if (stop)
		rc = err_set(err, -ECANCELED, "cancelled");
	else if (!slot)
		rc = err_set(err, -ENOENT, "the table is gone");
	else if (slot->rounds < wanted)
		rc = err_set(err, -ETIMEDOUT, "statistics were not ready in time");
	else if (slot->failed)
		rc = err_set(err, -EIO, "%s", slot->failed);
	(void)pthread_mutex_unlock(&s->lock);
	return rc;
}

int64_t stats_external_id(int64_t table, int64_t schema)
{
	return (table ^ schema) | EXTERNAL_ID;
}

static bool is_pending(struct stats *s, int64_t id)
{
	const struct slot *slot = slot_of(s, id, false);
	return slot && (slot->queued || s->busy == id);
}

bool stats_external_is_due(struct stats *s, int64_t id)
{
	(void)pthread_mutex_lock(&s->lock);
	struct slot *slot = slot_of(s, id, true);
	const bool due = !is_pending(s, id) && (!slot->failed || slot->due_ms <= clock_mono_ms());
	slot->used_us = clock_mono_us();
	(void)pthread_mutex_unlock(&s->lock);
	return due;
}

void stats_external_request(struct stats *s, int64_t id, struct stats_source *source)
{
	(void)pthread_mutex_lock(&s->lock);
	if (!is_pending(s, id)) {
		struct slot *slot = slot_of(s, id, true);
		slot->source = TAKE_PTR(source);
		queue(s, slot, !slot->now);
	}
	(void)pthread_mutex_unlock(&s->lock);
	source_free(source);
}

bool stats_external_await(struct stats *s, int64_t id, struct deadline by)
{
	if (!s)
		return true;
	(void)pthread_mutex_lock(&s->lock);
	while (is_pending(s, id) && !deadline_passed(by) && !atomic_load(&s->stop))
		wait_until(&s->news, s, by);
	const bool done = !is_pending(s, id);
	(void)pthread_mutex_unlock(&s->lock);
	return done;
}

static int by_begin(const void *a, const void *b)
{
	const struct stats_round *x = a, *y = b;
	return x->began_ts < y->began_ts ? -1 : x->began_ts > y->began_ts ? 1 : 0;
}

size_t stats_rounds(struct stats *s, struct stats_round **ret)
{
	VEC(struct stats_round) all = { 0 };
	size_t at = 0;
	void *value = NULL;
	*ret = NULL;
	if (!s)
		return 0;
	(void)pthread_mutex_lock(&s->lock);
	while (map_next(s->slots, &at, NULL, &value)) {
		const struct slot *slot = value;
		bool waits = slot->queued && s->busy != slot->table;
		if (!slot->queued && !slot->began_ts)
			continue;
		vec_push(&all,
		         (struct stats_round){ .table = slot->table,
		                               .began_ts = waits ? 0 : slot->began_ts,
		                               .ended_ts = waits ? 0 : slot->ended_ts,
		                               .asked = slot->analyze,
		                               .failed = !waits && slot->ended_ts && slot->failed
		                                                 ? xstrdup(slot->failed)
		                                                 : NULL });
	}
	(void)pthread_mutex_unlock(&s->lock);
	if (all.n)
		qsort(all.v, all.n, sizeof(*all.v), by_begin);
	*ret = all.v;
	return all.n;
}

void stats_rounds_free(struct stats_round *rounds, size_t n)
{
	for (size_t i = 0; i < n; i++)
		free(rounds[i].failed);
	free(rounds);
}
