#include "scaler/serve/pools.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"
#include "lib/data/json.h"
#include "scaler/policy/log.h"
#include "scaler/policy/outlook.h"
#include "scaler/serve/decisions.h"
#include "scaler/serve/document.h"

enum { SLICE = 64 /* pools copied while the others wait */, NAMES_MAX = 1024 * 1024 };
/* A pool's daily plans take milliseconds under the lock of all pools, so after midnight the pools take turns. */
enum { PLANS_PER_MINUTE = 100, PLANNING_MINUTES = 240 };
enum { BACKOFF_MIN_MS = 2000, BACKOFF_MAX_MS = 600000 };
enum { REPORT_MS = 30000, REPORT_QUEUE_MS = 3000 };

const char *const serve_series_names[SERVE_SERIES] = {
	[SERVE_DESIRED] = "roost_pool_desired",
	[SERVE_CURRENT] = "roost_pool_current",
	[SERVE_PENDING] = "roost_queue_pending",
	[SERVE_OLDEST_WAIT] = "roost_queue_oldest_wait_seconds",
	[SERVE_REQUIRED_SLOTS] = "roost_queue_required_slots",
	[SERVE_RUNNING] = "roost_running_queries",
	[SERVE_AGE] = "roost_snapshot_age_seconds",
};
const char *const serve_series_help[SERVE_SERIES] = {
	[SERVE_DESIRED] = "Compute nodes wanted.",
	[SERVE_CURRENT] = "Compute nodes alive and not draining.",
	[SERVE_PENDING] = "Queries that wait.",
	[SERVE_OLDEST_WAIT] = "Wait time of the oldest queued query.",
	[SERVE_REQUIRED_SLOTS] = "Slots asked for by waiting and running queries.",
	[SERVE_RUNNING] = "Queries that run.",
	[SERVE_AGE] = "How old the last snapshot of the FE is.",
};

struct pool {
	char *names; /* the next three, in one piece */
	const char *ns, *cluster, *pool;
	char *uid;
	struct source_limits limits;
	struct policy_state state;
	struct policy_decision decision;
	struct serve_change change; /* The last one that this replica decided itself. */
	bool untold;                /* to its FE */
	int64_t reported_ms;        /* 0: a report is due */

	struct source_snapshot snap;
	int64_t at_ms; /* when the snapshot came; 0: none yet */
	char *problem; /* why the last try brought none; NULL: it did */
	struct policy_forecast
		*forecast;          /* NULL: it has no calendar and never had a node, or has BEs */
	char *calendar, *time_zone; /* as the target's */
	bool backends;              /* they never leave, so no forecast may add one */
	bool edited;                /* the calendar, since the plan was last handed out */
	int64_t kept_ms;            /* when the history was last handed out to be kept */
	bool history_read;
	int64_t reread_ms, backoff_ms; /* after a failed read: the next attempt, and its delay */
	bool house;                    /* a warehouse's */
	uint32_t at;                   /* in order */
	uint32_t walk;                 /* the last one that saw it */
	int64_t adopted, adopted_ms;   /* the leader's word, and when it came; 0: never */
};

struct serve_pools {
	pthread_mutex_t lock;
	struct map *pools;
	VEC(struct pool *) order; /* the same, for walks */
	uint32_t walks;
	size_t unread; /* pools whose history was not looked for yet */
	size_t edited; /* pools with that mark */
	int64_t max_age_ms;
	_Atomic bool complete;
	struct serve_decisions *decisions;
	bool follows;  /* another replica decides */
	int64_t epoch; /* of the lease */
};

static void pool_free(void *value)
{
	struct pool *p = value;
	free(p->names);
	free(p->uid);
	free(p->problem);
	free(p->calendar);
	free(p->time_zone);
	policy_forecast_free(p->forecast);
	free(p);
}

int serve_pools_log(struct serve_pools *p, const char *path, struct err *err)
{
	return path ? serve_decisions_open(path, &p->decisions, err) : 0;
}

struct serve_pools *serve_pools_new(int64_t max_age_ms)
{
	struct serve_pools *p = xcalloc(1, sizeof(*p));
	(void)pthread_mutex_init(&p->lock, NULL);
	p->pools = map_new(pool_free);
	p->max_age_ms = max_age_ms;
	return p;
}

void serve_pools_free(struct serve_pools *p)
{
	if (!p)
		return;
	map_free(p->pools);
	vec_free(&p->order);
	serve_decisions_close(p->decisions);
	(void)pthread_mutex_destroy(&p->lock);
	free(p);
}

void serve_pools_complete(struct serve_pools *p, bool complete)
{
	atomic_store(&p->complete, complete);
}

bool serve_pools_are_complete(const struct serve_pools *p)
{
	return atomic_load(&p->complete);
}

/* ---- the source's events ---------------------------------------------------------------------- */

static struct policy_forecast *forecast_of(struct pool *pool)
{
	if (!pool->forecast) {
		pool->forecast = policy_forecast_new();
		pool->forecast->replan_minute =
			(int)(pool->at / PLANS_PER_MINUTE % PLANNING_MINUTES);
		(void)policy_forecast_configure(pool->forecast, NULL, pool->time_zone,
		                                &(struct err)ERR_INIT);
	}
	return pool->forecast;
}

/* Returns whether it changed. */
static bool update_text(char **kept, const char *text)
{
	if (str_eq(str_of(*kept), str_of(text)))
		return false;
	free(*kept);
	*kept = text ? xstrdup(text) : NULL;
	return true;
}

static void take_calendar(struct serve_pools *p, const char *key, struct pool *pool,
                          const struct source_target *t)
{
	struct err err = ERR_INIT;
	const bool moved = update_text(&pool->time_zone, t->time_zone) && pool->forecast;
	if (!update_text(&pool->calendar, t->forecast) && !moved)
		return;
	if (policy_forecast_configure(forecast_of(pool), pool->calendar, pool->time_zone, &err) < 0)
		log_warn("pool=%s has no forecast, and is scaled by its queue: %s", key, err.msg);
	p->edited += !pool->edited;
	pool->edited = true;
}

static void on_target(void *arg, const char *key, const struct source_target *t)
{
	struct serve_pools *p = arg;
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (!pool) {
		pool = xcalloc(1, sizeof(*pool));
		pool->names = xasprintf("%s%c%s%c%s", t->ns, 0, t->cluster, 0, t->pool);
		pool->ns = pool->names;
		pool->cluster = pool->ns + strlen(t->ns) + 1;
		pool->pool = pool->cluster + strlen(t->cluster) + 1;
		pool->uid = t->uid ? xstrdup(t->uid) : NULL;
		pool->house = t->house != NULL;
		pool->backends = t->role == SOURCE_BE;
		pool->at = (uint32_t)p->order.n;
		vec_push(&p->order, pool);
		p->unread++;
		map_put(p->pools, key, pool);
	}
	pool->limits = t->limits;
	if (!pool->backends)
		take_calendar(p, key, pool, t);
	(void)pthread_mutex_unlock(&p->lock);
}

static void on_gone(void *arg, const char *key)
{
	struct serve_pools *p = arg;
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (pool) {
		p->unread -= !pool->history_read;
		p->edited -= pool->edited;
		p->order.v[pool->at] = p->order.v[--p->order.n];
		p->order.v[pool->at]->at = pool->at;
		(void)map_del(p->pools, key);
	}
	(void)pthread_mutex_unlock(&p->lock);
}

/* "queue", "panic", "hold"…: what of a reason is not numbers. */
static struct str kind_of(const char *reason)
{
	return (struct str){ reason, strcspn(reason, ":0123456789") };
}

static void adopt(struct pool *p, int64_t desired, const struct source_snapshot *snap, int64_t now)
{
	struct policy_decision *d = &p->decision;
	policy_adopt(&p->limits, now, desired, &p->state);
	if (d->desired == desired)
		return;
	d->desired = desired;
	d->active = desired > 0 || source_is_busy(snap);
	(void)snprintf(d->reason, sizeof(d->reason),
	               "leader: %lld, as the replica that leads decided", (long long)desired);
}

static void decide(struct serve_pools *p, const char *key, struct pool *pool,
                   const struct source_snapshot *snap, int64_t now)
{
	struct policy_decision was = pool->decision;
	struct policy_state before = pool->state;
	bool first = !before.begun;
	policy_step(&pool->limits, snap, now, &pool->state, &pool->decision);
	const struct policy_decision *is = &pool->decision;
	bool moved = first || is->desired != was.desired;
	pool->untold = moved && !p->follows;
	if (moved)
		pool->change = serve_change_of(is, snap);
	if (moved)
		log_info("pool=%s desired=%lld current=%lld reason=%s", key, (long long)is->desired,
		         (long long)snap->nodes, is->reason);
	const bool changed = moved || is->active != was.active ||
	                     !str_eq(kind_of(is->reason), kind_of(was.reason));
	if (changed || snap->epoch != pool->snap.epoch || snap->nodes != pool->snap.nodes)
		pool->reported_ms = 0;
	if (p->decisions && changed)
		serve_decisions_add(p->decisions, key, &pool->limits, snap, now, &before, is);
	if (p->follows && pool->adopted_ms && now - pool->adopted_ms <= SERVE_ADOPT_MS)
		adopt(pool, pool->adopted, snap, now);
}

static char *news(void *arg, const char *key)
{
	struct serve_pools *p = arg;
	(void)pthread_mutex_lock(&p->lock);
	const struct pool *pool = map_get(p->pools, key);
	char *text = pool && pool->untold
	                     ? xasprintf("%s from %lld to %lld nodes: %s", key,
	                                 (long long)pool->snap.nodes,
	                                 (long long)pool->decision.desired, pool->decision.reason)
	                     : NULL;
	(void)pthread_mutex_unlock(&p->lock);
	return text;
}

static char *report(void *arg, const char *key)
{
	struct serve_pools *p = arg;
	_cleanup_json_ json_t *j = NULL;
	const int64_t now = clock_mono_ms();
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = p->follows ? NULL : map_get(p->pools, key);
	if (pool &&
	    (!pool->reported_ms ||
	     now - pool->reported_ms >= (pool->snap.pending ? REPORT_QUEUE_MS : REPORT_MS))) {
		pool->reported_ms = now;
		j = json_pack("{s:s, s:s, s:i, s:i, s:i, s:i, s:s, s:o*}", "name", key, "role",
		              pool->backends ? "BE" : "CN", "current", (int)pool->snap.nodes,
		              "desired", (int)pool->decision.desired, "min", (int)pool->limits.min,
		              "max", (int)pool->limits.max, "reason", pool->decision.reason,
		              "outlook",
		              policy_outlook_brief(pool->forecast, &pool->limits, clock_real_ms()));
	}
	(void)pthread_mutex_unlock(&p->lock);
	return j ? data_json_text(j) : NULL;
}

static void on_snapshot(void *arg, const char *key, const struct source_snapshot *snap)
{
	struct serve_pools *p = arg;
	int64_t now = clock_mono_ms(), real = clock_real_ms();
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (pool) {
		if (pool->forecast)
			policy_foresee(pool->forecast, &pool->limits, real, &pool->state);
		decide(p, key, pool, snap, now);
		if (!pool->backends && (pool->forecast || pool->state.need > 0 || snap->nodes > 0))
			policy_forecast_note(forecast_of(pool), &pool->limits, snap, real,
			                     &pool->state);
		if (snap->unqueued && !pool->snap.unqueued)
			log_warn("pool=%s the FE's query queue is off: queries never wait, and "
			         "those that run are counted "
			         "instead; SET GLOBAL enable_query_queue_select = true",
			         key);
		pool->snap = *snap;
		pool->at_ms = now;
		free(pool->problem);
		pool->problem = NULL;
	}
	(void)pthread_mutex_unlock(&p->lock);
}

static void on_failure(void *arg, const char *key, const struct err *err)
{
	struct serve_pools *p = arg;
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (pool && (!pool->problem || strcmp(pool->problem, err->msg) != 0)) {
		free(pool->problem);
		pool->problem = xstrdup(err->msg);
	}
	(void)pthread_mutex_unlock(&p->lock);
}

struct source_events serve_pools_events(struct serve_pools *p)
{
	return (struct source_events){
		on_target, on_gone, on_snapshot, on_failure, p, news, report
	};
}

/* ---- answers ---------------------------------------------------------------------------------- */

enum serve_found serve_pools_document(struct serve_pools *p, const char *key, struct buf *out,
                                      struct err *err)
{
	int64_t now = clock_mono_ms();
	enum serve_found found = SERVE_FRESH;
	(void)pthread_mutex_lock(&p->lock);
	const struct pool *pool = map_get(p->pools, key);
	if (!pool) {
		found = SERVE_UNKNOWN;
	} else if (pool->at_ms == 0 || now - pool->at_ms > p->max_age_ms) {
		found = SERVE_STALE;
		(void)err_set(err, -ESTALE, "%s: %.300s",
		              pool->at_ms ? "the last load is too old" : "no load yet",
		              pool->problem ? pool->problem : "the FE was not asked yet");
	} else {
		const struct serve_document document = {
			.decision = &pool->decision,
			.change = &pool->change,
			.snap = &pool->snap,
			.forecast_error = pool->forecast ? pool->forecast->error : NULL,
			.epoch = p->epoch,
			.age_ms = now - pool->at_ms
		};
		serve_document_write(&document, out);
	}
	(void)pthread_mutex_unlock(&p->lock);
	return found;
}

/* ---- all pools, without keeping anybody waiting ------------------------------------------------ */

struct walk { /* copies of some pools */
	struct serve_sample v[SLICE];
	size_t names_at[SLICE]; /* "ns", "cluster", "pool" in names */
	size_t n;
	struct buf names;
};

/* Under the lock. */
static void copy_pool(const struct serve_pools *p, const struct pool *pool, int64_t now,
                      struct walk *w)
{
	int64_t age = now - pool->at_ms;
	const struct source_snapshot whole = source_whole_queue(pool->snap);
	w->v[w->n] = (struct serve_sample){
		.known = pool->at_ms != 0,
		.fresh = pool->at_ms != 0 && age <= p->max_age_ms,
		.value = { [SERVE_DESIRED] = (double)pool->decision.desired,
		           [SERVE_CURRENT] = (double)pool->snap.nodes,
		           [SERVE_PENDING] = (double)whole.pending,
		           [SERVE_OLDEST_WAIT] = whole.oldest_wait_s,
		           [SERVE_REQUIRED_SLOTS] = (double)whole.slots_asked,
		           [SERVE_RUNNING] = (double)pool->snap.running,
		           [SERVE_AGE] = (double)age / 1000 },
	};
	w->names_at[w->n++] = w->names.len;
	(void)buf_add(&w->names, pool->names,
	              (size_t)(pool->pool - pool->names) + strlen(pool->pool) + 1);
}

static void tell(struct walk *w, void (*fn)(void *arg, const struct serve_sample *s), void *arg)
{
	for (size_t i = 0; i < w->n; i++) {
		struct serve_sample *s = &w->v[i];
		s->ns = w->names.p + w->names_at[i];
		s->cluster = s->ns + strlen(s->ns) + 1;
		s->pool = s->cluster + strlen(s->cluster) + 1;
		fn(arg, s);
	}
	w->n = 0;
	buf_reset(&w->names);
}

/* From the end down, since the last pool takes the place of one that goes: none is left out, and one that was moved has
 * its mark. */
static void copy_slice(struct serve_pools *p, uint32_t mark, size_t *left, struct walk *w)
{
	int64_t now = clock_mono_ms();
	(void)pthread_mutex_lock(&p->lock);
	*left = *left < p->order.n ? *left : p->order.n;
	while (*left && w->n < SLICE) {
		struct pool *pool = p->order.v[--*left];
		if (pool->walk != mark)
			copy_pool(p, pool, now, w);
		pool->walk = mark;
	}
	(void)pthread_mutex_unlock(&p->lock);
}

void serve_pools_each(struct serve_pools *p, void (*fn)(void *arg, const struct serve_sample *s),
                      void *arg)
{
	struct walk w = { .names = BUF_INIT(NAMES_MAX) };
	(void)pthread_mutex_lock(&p->lock);
	size_t left = p->order.n;
	uint32_t mark = ++p->walks;
	(void)pthread_mutex_unlock(&p->lock);
	while (left) {
		copy_slice(p, mark, &left, &w);
		tell(&w, fn, arg);
	}
	buf_free(&w.names);
}

void serve_pools_one(struct serve_pools *p, const char *key,
                     void (*fn)(void *arg, const struct serve_sample *s), void *arg)
{
	struct walk w = { .names = BUF_INIT(NAMES_MAX) };
	int64_t now = clock_mono_ms();
	(void)pthread_mutex_lock(&p->lock);
	const struct pool *pool = map_get(p->pools, key);
	if (pool)
		copy_pool(p, pool, now, &w);
	(void)pthread_mutex_unlock(&p->lock);
	tell(&w, fn, arg);
	buf_free(&w.names);
}

/* ---- replicas --------------------------------------------------------------------------------- */

void serve_pools_role(struct serve_pools *p, bool leads, int64_t epoch)
{
	(void)pthread_mutex_lock(&p->lock);
	p->follows = !leads;
	p->epoch = epoch;
	(void)pthread_mutex_unlock(&p->lock);
}

struct decisions {
	struct buf *out;
	const char *comma;
};

static void add_decision(void *arg, const struct serve_sample *s)
{
	struct decisions *d = arg;
	if (!s->fresh)
		return;
	(void)buf_addf(d->out, "%s\"%s/%s/%s\":%.0f", d->comma, s->ns, s->cluster, s->pool,
	               s->value[SERVE_DESIRED]);
	d->comma = ",";
}

void serve_pools_decisions(struct serve_pools *p, struct buf *out)
{
	struct decisions d = { out, "" };
	(void)pthread_mutex_lock(&p->lock);
	int64_t epoch = p->epoch;
	(void)pthread_mutex_unlock(&p->lock);
	(void)buf_addf(out, "{\"epoch\":%lld,\"pools\":{", (long long)epoch);
	serve_pools_each(p, add_decision, &d);
	(void)buf_adds(out, "}}");
}

void serve_pools_adopt(struct serve_pools *p, const char *key, int64_t desired)
{
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (pool && desired >= 0 && desired <= SOURCE_NODES_MAX) {
		pool->adopted = desired;
		pool->adopted_ms = clock_mono_ms();
		if (p->follows && pool->state.begun)
			adopt(pool, desired, &pool->snap, pool->adopted_ms);
	}
	(void)pthread_mutex_unlock(&p->lock);
}

/* ---- histories -------------------------------------------------------------------------------- */

static bool is_wanted(const struct pool *pool, enum serve_history_kind kind, int64_t before_ms,
                      int64_t now)
{
	if (kind == SERVE_HISTORY_UNREAD)
		return !pool->history_read && now >= pool->reread_ms;
	if (!pool->forecast || !pool->history_read)
		return false;
	return pool->edited || (kind == SERVE_HISTORY_CHANGED && pool->at_ms > pool->kept_ms &&
	                        pool->kept_ms < before_ms);
}

void serve_pools_histories(struct serve_pools *p, enum serve_history_kind kind, int64_t before_ms,
                           bool (*fn)(void *arg, const struct serve_history *h), void *arg)
{
	size_t at = 0;
	const char *key;
	void *value;
	int64_t now = clock_mono_ms();
	(void)pthread_mutex_lock(&p->lock);
	/* Two kinds are asked for twice a second, and mostly have no pool. */
	bool taken = kind == SERVE_HISTORY_CHANGED ||
	             (kind == SERVE_HISTORY_UNREAD ? p->unread : p->edited);
	while (taken && map_next(p->pools, &at, &key, &value)) {
		struct pool *pool = value;
		if (!is_wanted(pool, kind, before_ms, now))
			continue;
		struct serve_history h = {
			key,           pool->ns,
			pool->cluster, pool->pool,
			pool->uid,     kind == SERVE_HISTORY_UNREAD ? NULL : pool->forecast,
			&pool->limits, pool->house
		};
		taken = fn(arg, &h);
		if (taken && h.forecast) {
			pool->kept_ms = now;
			p->edited -= pool->edited;
			pool->edited = false;
		}
	}
	(void)pthread_mutex_unlock(&p->lock);
}

void serve_pools_history_defer(struct serve_pools *p, const char *key)
{
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (pool) {
		pool->backoff_ms = MIN(MAX(2 * pool->backoff_ms, BACKOFF_MIN_MS), BACKOFF_MAX_MS);
		pool->reread_ms = clock_mono_ms() + pool->backoff_ms;
	}
	(void)pthread_mutex_unlock(&p->lock);
}

void serve_pools_history_put(struct serve_pools *p, const char *key, struct policy_history *h,
                             const struct policy_usage *usage)
{
	(void)pthread_mutex_lock(&p->lock);
	struct pool *pool = map_get(p->pools, key);
	if (pool) {
		p->unread -= !pool->history_read;
		pool->history_read = true;
	}
	if (pool && !pool->backends && policy_history_days(h)) {
		policy_forecast_restore(forecast_of(pool), TAKE_PTR(h));
		policy_usage_add(&pool->forecast->usage, usage);
	}
	(void)pthread_mutex_unlock(&p->lock);
	policy_history_free(h);
}
