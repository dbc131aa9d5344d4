/* Admits queries within the limits of slots, memory and resource groups, in the order of fair.c. */
#include <limits.h>
#include <sys/param.h>

#include "engine/scheduler/admit/admit_priv.h"

enum { SLOTS_PER_SHORT_SLOT = 4, MILLION = 1000000 };

bool admit_is_free(const struct slots *n)
{
	return n->used + n->owed < n->slots;
}

static int64_t part_of(int64_t memory, int64_t ppm)
{
	return ppm > 0 && ppm < MILLION ? memory / MILLION * ppm : memory;
}

int64_t admit_bytes(const struct admit_ticket *t, int64_t memory)
{
	int64_t most = part_of(memory, t->limits.group_ppm);
	return t->limits.bytes < most ? t->limits.bytes : most;
}

/* One that is larger than the node runs there alone, and spills. */
static bool has_memory(const struct admit_ticket *t, const struct slots *n)
{
	return n->reserved == 0 ||
	       n->reserved + admit_bytes(t, n->memory) <= part_of(n->memory, t->limits.node_ppm);
}

static bool group_has_capacity(const struct admit_ticket *t, const struct slots *n)
{
	int64_t most = part_of(n->memory, t->limits.group_ppm), bytes = admit_bytes(t, n->memory),
		queries = 0;
	if (most == n->memory && !t->limits.cores)
		return true;
	for (struct admit_ticket *other = t->owner->running.first; other; other = other->next) {
		const struct hold *h =
			strcmp(other->group, t->group) == 0 ? admit_hold_of(other, n->id) : NULL;
		bytes += h ? h->bytes : 0;
		queries += h != NULL;
	}
	return bytes <= most && (!t->limits.cores || queries < t->limits.cores);
}

/* A running query is never preempted, so weights alone would let long background queries fill a node. One always fits. */
static bool has_share(const struct admit_ticket *t, const struct slots *n)
{
	if (!t->limits.background)
		return true;
	int64_t slots = 1, bytes = admit_bytes(t, n->memory);
	for (const struct admit_ticket *o = t->owner->running.first; o; o = o->next) {
		const struct hold *h =
			o->limits.background && o->way == BY_SLOT ? admit_hold_of(o, n->id) : NULL;
		slots += h != NULL;
		bytes += h ? h->bytes : 0;
	}
	return slots == 1 ||
	       (slots <= n->slots / 2 && bytes <= part_of(n->memory, t->limits.node_ppm) / 2);
}

/* The same for query_queue_concurrency_limit. */
static bool has_share_of_limit(const struct admit_ticket *t)
{
	if (!t->limits.background || !t->limits.all_running)
		return true;
	int64_t queries = 1;
	for (const struct admit_ticket *o = t->owner->running.first; o; o = o->next)
		queries += o->limits.background != 0;
	return queries == 1 || queries <= t->limits.all_running / 2;
}

typedef bool (*room_test)(const struct admit_ticket *t, const struct slots *n);

static bool has_slot(const struct admit_ticket *t, const struct slots *n)
{
	return admit_is_free(n) && !n->blocked && has_memory(t, n) && has_share(t, n);
}

static bool has_slot_for_group(const struct admit_ticket *t, const struct slots *n)
{
	return has_slot(t, n) && group_has_capacity(t, n);
}

/* One slot says that queries are to run one at a time. */
static bool has_short_slot(const struct slots *n)
{
	return n->slots > 1 && n->short_used * SLOTS_PER_SHORT_SLOT < n->slots;
}

static bool has_capacity_beside(const struct admit_ticket *t, const struct slots *n)
{
	if (t->limits.unqueued)
		return true;
	if (t->limits.cores)
		return group_has_capacity(t, n);
	return has_short_slot(n);
}

static bool has_warm_short_slot(const struct admit_ticket *t, const struct slots *n)
{
	return has_short_slot(n) && admit_locality_is_warm(t, n);
}

/* A query is not short on a CN that lacks its columns. */
static room_test beside_test(const struct admit_ticket *t)
{
	return t->beside == SHORT_ON_CN && t->want[CN] == 1 && admit_locality_any_warm(t)
	               ? has_warm_short_slot
	               : has_capacity_beside;
}

static bool bes_have(const struct admit *a, const struct admit_ticket *t, room_test room)
{
	for (int i = 0; i < t->want[BE]; i++) {
		const struct slots *n = admit_find(a, t->be[i]);
		if (n && n->slots > 0 && !room(t, n))
			return false;
	}
	return t->want[BE] == 0 || a->backends > 0;
}

/* The CNs that own the query's files: those of its plan, or all once CNs have come or gone, since it is then planned again.
 * If a new one among them can take no further query, they are all CNs that were there before it. */
struct owners {
	int n, with_room;
	/* The number of CNs that may serve the query, have room, and have over half of their slots free or relieve older CNs. */
	int idle;
	/* The number of new CNs that may serve the query and have room, but whose windows are full. */
	int limited;
	/* The first generation with a new CN that can take no further query, or UINT_MAX. */
	unsigned behind;
};

enum probes { WITHOUT_PROBES, WITH_PROBES };

static void add_owner(struct owners *o, const struct slots *n, bool has_room, bool is_full)
{
	o->n++;
	o->with_room += has_room;
	if (has_room ? is_full : admit_handover_is_new(n))
		o->behind = MIN(o->behind, n->handover.generation);
}

static bool may_serve(const struct admit_ticket *t, const struct slots *n, unsigned behind)
{
	return admit_is_cn_of(n, t->limits.warehouse) && n->handover.generation < behind;
}

static struct owners count_owners_before(const struct admit *a, const struct admit_ticket *t,
                                         room_test room, enum probes probes, unsigned behind)
{
	struct owners planned = { .behind = behind }, all = planned;
	for (size_t i = 0; i < a->nodes.n; i++) {
		const struct slots *n = a->nodes.v[i];
		if (!may_serve(t, n, behind))
			continue;
		const bool has_room = room(t, n);
		const bool is_full = admit_handover_is_full(n) &&
		                     !(probes == WITH_PROBES && admit_handover_takes_probe(n));
		bool is_planned = false;
		for (size_t k = 0; k < t->n_cn && !is_planned; k++)
			is_planned = t->cn[k] == n->id;
		add_owner(&all, n, has_room, is_full);
		if (is_planned)
			add_owner(&planned, n, has_room, is_full);
		all.idle += has_room && (2 * n->used < n->slots || admit_handover_relieves(n));
		all.limited += has_room && is_full;
	}
	planned.idle = all.idle;
	planned.limited = all.limited;
	return all.n == t->limits.owners && planned.n == (int)t->n_cn ? planned : all;
}

/* A CN that replaces an owner must cache the owner's files too, so it must be idle: the owner is then held up by long queries, and not by
 * a queue for all CNs. */
static bool are_enough(const struct owners *o)
{
	return o->n > 0 && (o->with_room == o->n || 2 * o->idle >= o->n);
}

/* If long queries fill both a new CN and the previous owners, the idle ones among the new CNs stand in. */
static struct owners choose_owners(const struct admit *a, const struct admit_ticket *t,
                                   room_test room, enum probes probes)
{
	struct owners with_new = { 0 };
	for (unsigned behind = UINT_MAX;;) {
		const struct owners o = count_owners_before(a, t, room, probes, behind);
		if (o.behind == behind)
			return are_enough(&o) || !with_new.n ? o : with_new;
		if (!o.limited && are_enough(&o)) {
			with_new = o;
			with_new.behind = behind;
		}
		behind = o.behind;
	}
}

/* A probe is the last resort, since it runs at the speed of a new CN's downloads. */
static struct owners count_owners(const struct admit *a, const struct admit_ticket *t,
                                  room_test room)
{
	const struct owners o = choose_owners(a, t, room, WITHOUT_PROBES);
	if (are_enough(&o) || o.behind == UINT_MAX)
		return o;
	return choose_owners(a, t, room, WITH_PROBES);
}

/* Half of the CNs that the query wants are enough, unless its files have owners. */
static bool cns_have(const struct admit *a, const struct admit_ticket *t, room_test room)
{
	int alive = 0, have = 0;
	if (t->limits.owners && t->want[CN]) {
		const struct owners o = count_owners(a, t, room);
		return are_enough(&o);
	}
	for (size_t i = 0; t->want[CN] && i < a->nodes.n; i++) {
		alive += admit_is_cn_of(a->nodes.v[i], t->limits.warehouse);
		have += admit_is_cn_of(a->nodes.v[i], t->limits.warehouse) &&
		        room(t, a->nodes.v[i]);
	}
	return t->want[CN] == 0 ||
	       (have > 0 && 2 * have >= (t->want[CN] < alive ? t->want[CN] : alive));
}

static bool fits(const struct admit *a, const struct admit_ticket *t, room_test room)
{
	return bes_have(a, t, room) && cns_have(a, t, room);
}

bool admit_lacks_backends(const struct admit *a, const struct admit_ticket *t)
{
	return a->backends > 0 && !bes_have(a, t, has_slot) && cns_have(a, t, has_slot);
}

static bool is_any_node(const struct admit_ticket *t, const struct slots *n)
{
	(void)t;
	(void)n;
	return true;
}

bool admit_exceeds_share(const struct admit *a, const struct admit_ticket *t)
{
	return t->limits.background &&
	       (!has_share_of_limit(t) || (fits(a, t, is_any_node) && !fits(a, t, has_share)));
}

static void hold(struct admit_ticket *t, struct slots *n)
{
	int slot = t->way == BY_SLOT;
	admit_hold(t, (struct hold){ .node = n,
	                             .base = slot,
	                             .held = slot,
	                             .trial = admit_handover_trial(t, n) });
}

static bool is_better(const struct admit_ticket *t, const struct slots *n,
                      const struct slots *other)
{
	const int more = (n->slots - n->used) - (other->slots - other->used);
	return more ? more > 0 : admit_locality_penalty(t, n) < admit_locality_penalty(t, other);
}

/* Up to what it wants: those of its plan, then the emptiest, then the warmest. */
static void hold_cns(struct admit *a, struct admit_ticket *t, room_test room)
{
	struct owners want = { .n = t->want[CN], .behind = UINT_MAX };
	if (t->limits.owners && t->want[CN])
		want = count_owners(a, t, room);
	for (size_t i = 0; i < t->n_cn && (int)t->holds.n < want.n; i++) {
		struct slots *s = admit_find(a, t->cn[i]);
		if (s && may_serve(t, s, want.behind) && room(t, s))
			hold(t, s);
	}
	while ((int)t->holds.n < want.n) {
		struct slots *best = NULL;
		for (size_t i = 0; i < a->nodes.n; i++) {
			struct slots *s = a->nodes.v[i];
			if (may_serve(t, s, want.behind) && (!best || is_better(t, s, best)) &&
			    room(t, s) && !admit_hold_of(t, s->id))
				best = s;
		}
		if (!best)
			return;
		hold(t, best);
	}
}

static void hold_backends(struct admit *a, struct admit_ticket *t)
{
	for (int i = 0; i < t->want[BE]; i++) {
		struct slots *be = admit_find(a, t->be[i]);
		if (be && be->slots > 0)
			hold(t, be);
	}
}

static void start(struct admit *a, struct admit_ticket *t)
{
	admit_runs(a, t);
	if (t->from) {
		t->from->waits = true;
		pthread_cond_broadcast(&a->admitted);
	}
}

static void grant(struct admit *a, struct admit_ticket *t, enum way way, room_test room)
{
	t->way = way;
	if (way == BY_SLOT && t->want[CN])
		t->queue->cn_granted_us = clock_mono_us();
	hold_cns(a, t, room);
	admit_locality_note(a, t);
	hold_backends(a, t);
	start(a, t);
}

enum admit_wait admit_limit_reached(const struct admit *a, const struct admit_ticket *t)
{
	if (t->limits.group_running > 0 && t->queue->account.running >= t->limits.group_running)
		return ADMIT_WAIT_GROUP_CONCURRENCY;
	return t->limits.all_running > 0 &&
	                       (a->running.n >= t->limits.all_running || !has_share_of_limit(t))
	               ? ADMIT_WAIT_CONCURRENCY_LIMIT
	               : ADMIT_WAIT_NONE;
}

static bool has_free_slot(const struct admit_ticket *t, const struct slots *n)
{
	return t->limits.cores || admit_is_free(n);
}

enum admit_wait admit_wait_of(const struct admit *a, const struct admit_ticket *t)
{
	if (!t->pending)
		return ADMIT_WAIT_NONE;
	if (!cns_have(a, t, is_any_node))
		return ADMIT_WAIT_NO_CN;
	if (!bes_have(a, t, is_any_node))
		return ADMIT_WAIT_NO_BE;
	if (a->follows || a->settle_us)
		return ADMIT_WAIT_LEADER;
	const enum admit_wait limit = admit_limit_reached(a, t);
	if (limit != ADMIT_WAIT_GROUP_CONCURRENCY && admit_exceeds_share(a, t))
		return ADMIT_WAIT_BACKGROUND_SHARE;
	if (limit)
		return limit;
	if (!cns_have(a, t, has_free_slot))
		return ADMIT_WAIT_CN_SLOTS;
	if (!bes_have(a, t, has_free_slot))
		return ADMIT_WAIT_BE_SLOTS;
	if (!t->limits.cores && !fits(a, t, has_slot))
		return ADMIT_WAIT_MEMORY;
	return fits(a, t, group_has_capacity) ? ADMIT_WAIT_EARLIER_QUERIES
	                                      : ADMIT_WAIT_GROUP_CAPACITY;
}

static bool is_open(const struct admit_ticket *t, const struct slots *n)
{
	return !n->blocked && has_share(t, n);
}

/* A background query that has used up its share of the new CNs must not block them while it waits for the previous owners. */
static bool waits_for_share(const struct admit *a, const struct admit_ticket *t)
{
	if (!t->limits.background || !t->limits.owners || !t->want[CN])
		return false;
	const struct owners all = count_owners_before(a, t, is_open, WITHOUT_PROBES, UINT_MAX);
	return !are_enough(&all) && !fits(a, t, has_slot_for_group);
}

/* One that needs a kind of node of which there is none keeps nothing from the others. */
static bool may_have_slots(const struct admit *a, const struct admit_ticket *t)
{
	return !t->limits.unqueued && !t->limits.cores && !t->queue->full &&
	       !admit_limit_reached(a, t) && fits(a, t, is_open) && !waits_for_share(a, t);
}

static bool may_run_beside(const struct admit *a, const struct admit_ticket *t)
{
	return t->beside != NEVER_BESIDE && (t->limits.unqueued || !admit_limit_reached(a, t)) &&
	       fits(a, t, beside_test(t));
}

/* Spares most arrivals and departures a pass over a long queue. */
static bool any_beside(const struct admit *a)
{
	for (size_t i = 0; i < a->queues.n; i++) {
		const struct queue *q = a->queues.v[i];
		if (q->beside[NO_SHORT_SLOT])
			return true;
		for (size_t k = 0; q->account.pending && k < a->nodes.n; k++) {
			const struct slots *n = a->nodes.v[k];
			if (q->beside[n->kind] && has_short_slot(n) &&
			    (n->kind == BE || n->warehouse == q->warehouse))
				return true;
		}
	}
	return false;
}

/* What it waits for is not for those behind it, so that narrow queries do not starve a wide one: its backends, and every
 * compute node, since any will do. */
static void block_for(struct admit *a, const struct admit_ticket *t)
{
	for (int i = 0; i < t->want[BE]; i++) {
		struct slots *n = admit_find(a, t->be[i]);
		if (n)
			n->blocked = true;
	}
	for (size_t i = 0; i < a->nodes.n && t->want[CN] > 0; i++)
		a->nodes.v[i]->blocked |= admit_is_cn_of(a->nodes.v[i], t->limits.warehouse);
}

static bool is_wanted(const struct admit *a, const struct slots *n)
{
	for (size_t i = 0; i < a->queues.n; i++) {
		const struct queue *q = a->queues.v[i];
		if (q->account.pending > q->wanting_cns ||
		    (q->wanting_cns && n->kind == CN && n->warehouse == q->warehouse))
			return true;
	}
	return false;
}

/* An idle BE is of no use to a queue for CNs, and must not cause passes over it. */
static bool any_slot(const struct admit *a)
{
	for (size_t i = 0; i < a->nodes.n; i++)
		if (admit_is_free(a->nodes.v[i]) && !a->nodes.v[i]->blocked &&
		    is_wanted(a, a->nodes.v[i]))
			return true;
	return a->running.n == 0;
}

/* Half of a BE's slots and memory are left for its own tables. */
static bool is_idle_backend(const struct slots *n)
{
	return n->kind == BE && 2 * (n->used + n->owed + 1) <= n->slots;
}

static bool can_lend(const struct admit_ticket *t, const struct slots *n)
{
	return is_idle_backend(n) && n->reserved + admit_bytes(t, n->memory) <= n->memory / 2 &&
	       has_slot_for_group(t, n);
}

static bool any_loan(const struct admit *a)
{
	bool wanted = false, offered = false;
	for (size_t i = 0; i < a->queues.n; i++)
		wanted |= a->queues.v[i]->borrowing > 0;
	for (size_t i = 0; wanted && i < a->nodes.n; i++)
		offered |= is_idle_backend(a->nodes.v[i]);
	return offered;
}

static struct slots *next_lender(const struct admit *a, const struct admit_ticket *t)
{
	struct slots *best = NULL;
	for (size_t i = 0; i < a->nodes.n; i++) {
		struct slots *n = a->nodes.v[i];
		if (can_lend(t, n) && !admit_hold_of(t, n->id) &&
		    (!best || n->slots - n->used > best->slots - best->used))
			best = n;
	}
	return best;
}

/* A BE repeats the downloads, the decoding and the summaries of the CNs. A queue that moves often drains before that pays off. */
static bool has_waited_enough(const struct admit_ticket *t)
{
	const int64_t now_us = clock_mono_us(), waited_ms = (now_us - t->since_us) / 1000,
		      granted_us = t->queue->cn_granted_us;
	const bool moves = granted_us && (now_us - granted_us) / 1000 < t->limits.borrow_ms;
	return waited_ms / (moves ? ADMIT_MOVING_WAITS : 1) >= t->limits.borrow_ms;
}

/* The BEs with its dimensions scan too, so they must be idle as well. */
static bool may_borrow(const struct admit *a, const struct admit_ticket *t)
{
	return t->want[CN] && t->limits.borrow_ms && !t->limits.unqueued && !t->limits.cores &&
	       has_waited_enough(t) && !admit_limit_reached(a, t) && bes_have(a, t, can_lend) &&
	       next_lender(a, t);
}

static void lend(struct admit *a, struct admit_ticket *t)
{
	t->way = BY_SLOT;
	hold_backends(a, t);
	for (struct slots *n; (int)t->holds.n < t->want[CN] && (n = next_lender(a, t));)
		hold(t, n);
	start(a, t);
}

void admit_dispatch(struct admit *a)
{
	struct admit_ticket *t = NULL;
	if (a->follows || a->settle_us || !a->pending.n)
		return;
	while (any_slot(a) && (t = admit_fair_next(a, may_have_slots)) != NULL) {
		if (fits(a, t, has_slot_for_group))
			grant(a, t, BY_SLOT, has_slot_for_group);
		else if (fits(a, t, has_slot))
			t->queue->full = true;
		else
			block_for(a, t);
	}
	for (size_t i = 0; i < a->nodes.n; i++)
		a->nodes.v[i]->blocked = false;
	for (size_t i = 0; i < a->queues.n; i++)
		a->queues.v[i]->full = false;
	while (any_beside(a) && (t = admit_fair_next(a, may_run_beside)) != NULL)
		grant(a, t, t->limits.unqueued || t->limits.cores ? BESIDE : BY_SHORT_SLOT,
		      beside_test(t));
	while (any_loan(a) && (t = admit_fair_next(a, may_borrow)) != NULL)
		lend(a, t);
}
