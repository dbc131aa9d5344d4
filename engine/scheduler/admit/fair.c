/* Self-clocked fair queueing between groups and between a group's users; CPU time is charged as an estimate when a query starts, and
 * corrected when it ends. A user's queries gain priority while they wait, short ones faster (Kleinrock, "A delay dependent queue
 * discipline", 1964), so the waits keep their proportions under any load. */
#include <math.h>
#include <sys/param.h>

#include "engine/scheduler/admit/admit_priv.h"
#include "lib/base/invariant.h"

enum {
	HEAD_START_US = 100000, /* orders queries that arrive together by their work */
	PACE_MAX = 1000,
	OVERDUE_ROUNDS = 2, /* of the queries that waited on its arrival */
	OVERDUE_PACE = 4,
	WARM_ROUNDS = 4, /* then any CN will do: long queries may hold the warm ones */
	TYPICAL_OF = 64, /* arrivals */
	LOOKAHEAD_MS =
		1000, /* of a query's work counts before it has begun: a large one does not wait for others to catch up */
	CHARGE_MS =
		60000, /* of one query: nobody pays for hours for one that ran while nobody else asked */
	CREDIT_MS = 10000,     /* of one that its own limits held back */
	QUEUES_RETAINED = 256, /* empty ones, for their counts */
};

static void queue_free(struct queue *q)
{
	vec_free(&q->users);
	think_time_free(&q->think);
	free(q);
}

void admit_fair_free(struct admit *a)
{
	for (size_t i = 0; i < a->queues.n; i++)
		queue_free(a->queues.v[i]);
	vec_free(&a->queues);
}

static struct queue *queue_of(struct admit *a, const struct admit_ticket *t)
{
	size_t empty = a->queues.n;
	double clock = 0;
	for (size_t i = 0; i < a->queues.n; i++) {
		struct queue *q = a->queues.v[i];
		if (q->warehouse == t->limits.warehouse && strcmp(q->account.name, t->group) == 0)
			return q;
		clock = q->warehouse == t->limits.warehouse ? q->clock : clock;
		empty = q->users.n ? empty : i;
	}
	struct queue *q = xcalloc(1, sizeof(*q));
	memcpy(q->account.name, t->group, sizeof(q->account.name));
	q->warehouse = t->limits.warehouse;
	q->clock = clock;
	q->typical_ms = 1;
	if (a->queues.n >= QUEUES_RETAINED && empty < a->queues.n) {
		queue_free(a->queues.v[empty]);
		a->queues.v[empty] = q;
	} else {
		vec_push(&a->queues, q);
	}
	return q;
}

static struct account *user_of(struct queue *q, const struct admit_ticket *t)
{
	for (size_t i = 0; i < q->users.n; i++)
		if (strcmp(q->users.v[i]->name, t->user) == 0)
			return q->users.v[i];
	struct account *u = xcalloc(1, sizeof(*u));
	memcpy(u->name, t->user, sizeof(u->name));
	vec_push(&q->users, u);
	return u;
}

/* Who asked for nothing has saved nothing. */
static void arrive(struct account *account, double clock, bool pending)
{
	if (!account->pending)
		account->served = fmax(account->served, clock);
	(*(pending ? &account->pending : &account->running))++;
}

static enum beside_class beside_class_of(const struct admit_ticket *t)
{
	if (t->limits.unqueued || t->limits.cores)
		return NO_SHORT_SLOT;
	if (t->limits.work_ms <= 0 || t->limits.work_ms >= ADMIT_SMALL_MS)
		return NEVER_BESIDE;
	return t->want[CN] ? SHORT_ON_CN : t->want[BE] ? SHORT_ON_BE : NO_SHORT_SLOT;
}

static void count_pending(const struct admit_ticket *t, int change)
{
	t->queue->beside[t->beside] += change;
	t->queue->wanting_cns += t->want[CN] ? change : 0;
	t->queue->borrowing += t->want[CN] && t->limits.borrow_ms ? change : 0;
}

static void sample_work(struct queue *q, int64_t work_ms)
{
	q->sampled += q->sampled < TYPICAL_OF;
	q->typical_ms *= pow(((double)work_ms + 1) / q->typical_ms, 1.0 / q->sampled);
}

/* A query of typical work waits half as long as the largest. Only those well below it are much faster, and they take too little
 * time to starve the others. A report that is suddenly slow would still be overtaken by all others several times. */
double admit_fair_priority(const struct admit_ticket *t, int64_t now_us)
{
	const double ratio = t->queue->typical_ms / ((double)t->expected_ms + 1);
	return ((double)(now_us - t->since_us + HEAD_START_US) +
	        (1000 * (double)t->limits.waited_ms)) *
	       fmin(1 + (ratio * ratio * ratio), PACE_MAX) *
	       (t->queue->started > t->overdue_after ? OVERDUE_PACE : 1);
}

/* Queries become overdue in the order of their arrival, even if another FE reports one late. */
static uint64_t overdue_after(const struct admit_ticket *t)
{
	const struct queue *q = t->queue;
	const struct admit_ticket *older = t->prev, *younger = t->next;
	while (older && older->queue != q)
		older = older->prev;
	while (younger && younger->queue != q)
		younger = younger->next;
	const uint64_t own = q->started + (OVERDUE_ROUNDS * (uint64_t)q->account.pending);
	return younger ? younger->overdue_after : MAX(own, older ? older->overdue_after : 0);
}

void admit_fair_join(struct admit *a, struct admit_ticket *t)
{
	t->queue = queue_of(a, t);
	sample_work(t->queue, t->limits.work_ms);
	t->expected_ms = t->limits.work_ms;
	if (t->limits.session)
		think_time_ask(&t->queue->think, admit_session_of(t), t->since_us / 1000,
		               t->limits.pause_ms, t->limits.cycle_ms);
	t->account = user_of(t->queue, t);
	t->beside = beside_class_of(t);
	count_pending(t, t->pending);
	arrive(&t->queue->account, t->queue->clock, t->pending);
	arrive(t->account, t->queue->users_clock, t->pending);
	t->overdue_after = t->pending ? overdue_after(t) : 0;
	t->any_cn_after = t->queue->started + (WARM_ROUNDS * (uint64_t)t->queue->account.pending);
}

static double weight_of(const struct admit *a, const struct admit_ticket *t)
{
	return t->limits.weight > 0 ? (double)t->limits.weight : a->cores;
}

/* The virtual time at which the account would have had that query. */
static double finish(const struct account *account, const struct admit_ticket *t, double weight)
{
	return account->served + fmin((double)t->limits.work_ms + 1, LOOKAHEAD_MS) / weight;
}

void admit_fair_charge(const struct admit *a, struct admit_ticket *t, int64_t ms)
{
	double all = fmin((double)ms + 1, CHARGE_MS), more = all - t->charged;
	t->charged = all;
	t->queue->account.served += more / weight_of(a, t);
	t->account->served += more;
}

void admit_fair_begin(struct admit *a, struct admit_ticket *t)
{
	struct queue *q = t->queue;
	double clock = fmax(q->clock, finish(&q->account, t, weight_of(a, t)));
	for (size_t i = 0; t->way == BY_SLOT && i < a->queues.n; i++)
		if (a->queues.v[i]->warehouse == q->warehouse)
			a->queues.v[i]->clock = clock;
	q->users_clock = fmax(q->users_clock, finish(t->account, t, 1));
	q->account.served = fmax(q->account.served, q->clock - (double)CREDIT_MS);
	t->account->served = fmax(t->account->served, q->users_clock - (double)CREDIT_MS);
	count_pending(t, -1);
	q->started++;
	q->account.pending--;
	t->account->pending--;
	q->account.running++;
	t->account->running++;
	admit_fair_charge(a, t, t->limits.work_ms);
}

void admit_fair_leave(struct admit_ticket *t)
{
	struct queue *q = t->queue;
	struct account *user = t->account;
	count_pending(t, -t->pending);
	(*(t->pending ? &q->account.pending : &q->account.running))--;
	(*(t->pending ? &user->pending : &user->running))--;
	(void)INVARIANT_HOLDS(user->pending >= 0 && user->running >= 0);
	if (user->pending || user->running)
		return;
	size_t at = 0;
	while (q->users.v[at] != user)
		at++;
	q->users.v[at] = q->users.v[--q->users.n];
	free(user);
}

struct choice {
	struct admit_ticket *t;
	double finish;
};

static const struct slots *emptiest_cn(const struct admit *a, int64_t warehouse)
{
	const struct slots *best = NULL;
	for (size_t i = 0; i < a->nodes.n; i++) {
		const struct slots *n = a->nodes.v[i];
		if (n->kind == CN && n->warehouse == warehouse && admit_is_free(n) &&
		    (!best || n->slots - n->used > best->slots - best->used))
			best = n;
	}
	return best;
}

static double penalty(const struct admit_ticket *t)
{
	const struct queue *q = t->queue;
	return q->started > t->any_cn_after ? 1 : admit_locality_penalty(t, q->next_cn);
}

/* A user's turn comes later by what a cold CN would add to the query. */
static double user_finish(const struct admit_ticket *t)
{
	return t->account->served +
	       fmin(((double)t->limits.work_ms + 1) * penalty(t), LOOKAHEAD_MS);
}

static bool precedes(const struct admit_ticket *t, const struct admit_ticket *other, int64_t now_us)
{
	return admit_fair_priority(t, now_us) * penalty(other) >
	       admit_fair_priority(other, now_us) * penalty(t);
}

static void consider(struct choice *best, struct admit_ticket *t, double finishes, int64_t now_us)
{
	if (!best->t || finishes < best->finish ||
	    (finishes <= best->finish && precedes(t, best->t, now_us)))
		*best = (struct choice){ t, finishes };
}

struct admit_ticket *admit_fair_next(struct admit *a, admit_test may)
{
	struct choice best = { 0 };
	const int64_t now_us = clock_mono_us();
	for (size_t i = 0; i < a->queues.n; i++) {
		struct queue *q = a->queues.v[i];
		q->next_cn = q->wanting_cns ? emptiest_cn(a, q->warehouse) : NULL;
	}
	for (struct admit_ticket *t = a->pending.first; t; t = t->next)
		if ((!t->account->first || precedes(t, t->account->first, now_us)) && may(a, t))
			t->account->first = t;
	for (size_t i = 0; i < a->queues.n; i++) {
		const struct queue *q = a->queues.v[i];
		struct choice its = { 0 };
		for (size_t k = 0; k < q->users.n; k++) {
			struct admit_ticket *t = TAKE_PTR(q->users.v[k]->first);
			if (t)
				consider(&its, t, user_finish(t), now_us);
		}
		if (its.t)
			consider(&best, its.t,
			         finish(&q->account, its.t, weight_of(a, its.t)) - q->clock,
			         now_us);
	}
	return best.t;
}
