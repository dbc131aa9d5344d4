/* A new CN's window of unfinished queries grows by one for each query that it keeps up with, and closes when it lags, like TCP's slow
 * start (Jacobson, "Congestion avoidance and control", 1988). */
#include "engine/scheduler/admit/handover.h"

#include <sys/param.h>

#include "engine/scheduler/admit/admit_priv.h"

enum {
	LEAST_WINDOW = 2, /* One query downloads while the other decodes. */
	/* A CN that has served fewer queries is no warmer than one that joins now. */
	WARM_QUERIES = 8,
	/* After this time, the previous owners may have evicted the files. */
	HANDOVER_MS = 10 * 60 * 1000,
	/* Long queries would keep a window full, so it takes a further query, a probe, after this time. */
	PROBE_MS = 2000,
	/* A query that has run for this long is not expected to free its slot soon. */
	LONG_QUERY_US = 2000000,
	JITTER_US = 10000,
};

static unsigned next_generation(const struct admit *a, int64_t warehouse)
{
	unsigned newest = 1;
	for (size_t i = 0; i < a->nodes.n; i++) {
		const struct slots *n = a->nodes.v[i];
		if (admit_is_cn_of(n, warehouse))
			newest = MAX(newest,
			             n->handover.generation + (n->handover.served >= WARM_QUERIES));
	}
	return newest;
}

static bool precedes(const struct slots *other, const struct slots *n)
{
	return admit_is_cn_of(other, n->warehouse) && other->handover.generation &&
	       other->handover.generation < n->handover.generation;
}

static bool has_predecessor(const struct admit *a, const struct slots *n)
{
	for (size_t i = 0; i < a->nodes.n; i++)
		if (precedes(a->nodes.v[i], n))
			return true;
	return false;
}

static void count_long_slots(struct admit *a)
{
	const int64_t now_us = clock_mono_us();
	for (size_t i = 0; i < a->nodes.n; i++)
		a->nodes.v[i]->handover.long_slots = 0;
	for (const struct admit_ticket *t = a->running.first; t; t = t->next)
		for (size_t i = 0; now_us - t->since_us >= LONG_QUERY_US && i < t->holds.n; i++)
			t->holds.v[i].node->handover.long_slots += t->holds.v[i].held;
}

static bool predecessors_run_long_queries(const struct admit *a, const struct slots *n)
{
	int used = 0, long_slots = 0;
	for (size_t i = 0; i < a->nodes.n; i++) {
		if (precedes(a->nodes.v[i], n)) {
			used += a->nodes.v[i]->used;
			long_slots += a->nodes.v[i]->handover.long_slots;
		}
	}
	return 2 * long_slots > used;
}

/* Decides which new CNs relieve their predecessors. Returns false if no CN is new. */
static bool update_relief(struct admit *a)
{
	bool any_new = false;
	for (size_t i = 0; i < a->nodes.n; i++)
		any_new |= admit_handover_is_new(a->nodes.v[i]);
	if (!any_new)
		return false;
	count_long_slots(a);
	for (size_t i = 0; i < a->nodes.n; i++)
		a->nodes.v[i]->handover.relieves = predecessors_run_long_queries(a, a->nodes.v[i]);
	return true;
}

void admit_handover_update(struct admit *a)
{
	for (size_t i = 0; i < a->nodes.n; i++) {
		struct slots *n = a->nodes.v[i];
		if (!admit_is_cn_of(n, n->warehouse))
			n->handover = (struct handover){ 0 };
		else if (!n->handover.generation)
			n->handover =
				(struct handover){ .generation = next_generation(a, n->warehouse),
				                   .is_new = true };
	}
	for (size_t i = 0; i < a->nodes.n; i++) {
		struct slots *n = a->nodes.v[i];
		n->handover.is_new = n->handover.is_new && has_predecessor(a, n);
	}
	(void)update_relief(a);
}

void admit_handover_cancel(struct admit *a)
{
	for (size_t i = 0; i < a->nodes.n; i++)
		a->nodes.v[i]->handover.is_new = false;
}

bool admit_handover_is_new(const struct slots *n)
{
	const struct handover *h = &n->handover;
	return h->is_new && (!h->began_ms || clock_mono_ms() - h->began_ms < HANDOVER_MS);
}

bool admit_handover_is_full(const struct slots *n)
{
	return n->unfinished >= LEAST_WINDOW + n->handover.streak && admit_handover_is_new(n);
}

bool admit_handover_relieves(const struct slots *n)
{
	return n->handover.relieves && admit_handover_is_new(n);
}

bool admit_handover_takes_probe(const struct slots *n)
{
	return n->handover.relieves || clock_mono_ms() - n->handover.tried_ms >= PROBE_MS;
}

void admit_handover_probe(struct admit *a)
{
	if (update_relief(a))
		admit_dispatch(a);
}

/* A query without a running task does not wait: those in the window may need the slots that it holds. */
bool admit_handover_defers_task(const struct admit_ticket *t, const struct slots *n)
{
	bool runs = false;
	for (size_t i = 0; i < t->holds.n; i++)
		runs |= t->holds.v[i].busy > 0;
	return runs && t->limits.owners && admit_handover_is_full(n);
}

enum trial admit_handover_trial(const struct admit_ticket *t, struct slots *n)
{
	if (!t->limits.owners || t->way != BY_SLOT || !admit_handover_is_new(n))
		return TRIAL_NONE;
	n->handover.tried_ms = clock_mono_ms();
	if (!n->handover.began_ms)
		n->handover.began_ms = n->handover.tried_ms;
	return TRIAL_OPEN;
}

static bool is_unfinished(const struct hold *h)
{
	return h->trial == TRIAL_OPEN || h->trial == TRIAL_LAGGED;
}

void admit_handover_count(const struct hold *h, int change)
{
	if (is_unfinished(h))
		h->node->unfinished += change;
	if (h->trial == TRIAL_LAGGED)
		h->node->handover.streak = 0;
}

static void set_trial(struct admit_ticket *t, struct hold *h, enum trial trial)
{
	admit_handover_count(h, -1);
	h->trial = trial;
	admit_handover_count(h, 1);
	admit_share_news(t->owner, t);
}

void admit_handover_begin_task(struct admit_ticket *t, int64_t node)
{
	int tasks = 0;
	for (size_t i = 0; t->limits.owners && i < t->holds.n; i++)
		tasks += t->holds.v[i].node->kind == CN ? t->holds.v[i].busy : 0;
	const struct hold *h = tasks == 1 ? admit_hold_of(t, node) : NULL;
	if (h && h->node->kind == CN) {
		t->tasks_began_us = clock_mono_us();
		t->old_tasks_ended_us = 0;
	}
}

bool admit_handover_end_task(struct admit_ticket *t, struct hold *h)
{
	if (t->limits.owners && h->node->kind == CN && h->trial == TRIAL_NONE)
		t->old_tasks_ended_us = clock_mono_us();
	if (h->busy || !is_unfinished(h))
		return false;
	set_trial(t, h, h->trial == TRIAL_OPEN ? TRIAL_PASSED : TRIAL_FAILED);
	return true;
}

/* A follower's query may end before the leader learns that it has passed. */
static bool has_kept_up(const struct hold *h)
{
	return h->trial == TRIAL_OPEN || h->trial == TRIAL_PASSED;
}

void admit_handover_end(const struct admit_ticket *t)
{
	for (size_t i = 0; t->limits.owners && i < t->holds.n; i++) {
		struct slots *n = t->holds.v[i].node;
		n->handover.served += n->handover.served < WARM_QUERIES;
		n->handover.streak += has_kept_up(&t->holds.v[i]) && n->handover.streak < n->slots;
	}
}

static bool may_lag(const struct hold *h)
{
	return h->busy && has_kept_up(h);
}

/* New CNs lag once the older ones have waited for as long as they have worked, and could have read all files themselves.
 * Returns that time, or 0 unless the query waits for new CNs alone. */
static int64_t lags_at_us(const struct admit_ticket *t)
{
	int64_t all = 0, old = 0;
	bool waits = false;
	for (size_t i = 0; t->old_tasks_ended_us && i < t->holds.n; i++) {
		const struct hold *h = &t->holds.v[i];
		if (h->node->kind != CN)
			continue;
		if (h->trial == TRIAL_NONE && h->busy)
			return 0;
		all++;
		old += h->trial == TRIAL_NONE;
		waits |= may_lag(h);
	}
	if (!waits || !old)
		return 0;
	const int64_t worked_us = t->old_tasks_ended_us - t->tasks_began_us;
	return t->tasks_began_us + MAX(2 * worked_us, worked_us * all / old) + JITTER_US;
}

static void lag(struct admit_ticket *t)
{
	admit_give_up_idle(t);
	for (size_t i = 0; i < t->holds.n; i++)
		if (may_lag(&t->holds.v[i]))
			set_trial(t, &t->holds.v[i], TRIAL_LAGGED);
	admit_dispatch(t->owner);
}

int64_t admit_handover_poll(struct admit_ticket *t, int64_t most_ms)
{
	if (!t || !t->limits.owners)
		return most_ms;
	pthread_mutex_lock(&t->owner->lock);
	const int64_t at_us = lags_at_us(t), left_us = at_us - clock_mono_us();
	if (at_us && left_us <= 0)
		lag(t);
	pthread_mutex_unlock(&t->owner->lock);
	return at_us && left_us > 0 ? MIN(most_ms, (left_us / 1000) + 1) : most_ms;
}
