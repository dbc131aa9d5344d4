#include "engine/scheduler/admit/admit_priv.h"

#include <sys/param.h>

#include "engine/common/sqlerr.h"
#include "engine/scheduler/admit/watch.h"
#include "engine/common/rpc.h"
#include "lib/base/invariant.h"

void admit_list_add(struct list *l, struct admit_ticket *t)
{
	t->prev = l->last;
	t->next = NULL;
	if (l->last)
		l->last->next = t;
	else
		l->first = t;
	l->last = t;
	l->n++;
}

static void list_del(struct list *l, struct admit_ticket *t)
{
	if (t->prev)
		t->prev->next = t->next;
	else
		l->first = t->next;
	if (t->next)
		t->next->prev = t->prev;
	else
		l->last = t->prev;
	l->n--;
}

int admit_new(struct admit **ret, struct err *err)
{
	(void)err;
	struct admit *a = xcalloc(1, sizeof(*a));
	pthread_mutex_init(&a->lock, NULL);
	a->cores = 1;
	admit_share_init(a);
	*ret = a;
	return 0;
}

void admit_free(struct admit *a)
{
	if (!a)
		return;
	admit_share_free(a);
	admit_fair_free(a);
	for (size_t i = 0; i < a->nodes.n; i++)
		free(a->nodes.v[i]);
	vec_free(&a->nodes);
	pthread_mutex_destroy(&a->lock);
	free(a);
}

struct slots *admit_find(const struct admit *a, int64_t id)
{
	for (size_t i = 0; i < a->nodes.n; i++) {
		if (a->nodes.v[i]->id == id)
			return a->nodes.v[i];
	}
	return NULL;
}

struct slots *admit_node_of(struct admit *a, int64_t id, bool cn)
{
	struct slots *s = admit_find(a, id);
	if (!s) {
		s = xcalloc(1, sizeof(*s));
		s->id = id;
		vec_push(&a->nodes, s);
	}
	s->kind = cn ? CN : BE;
	return s;
}

int admit_slots_of(const struct admit *a, enum kind k, int64_t warehouse, bool used)
{
	int sum = 0;
	for (size_t i = 0; i < a->nodes.n; i++) {
		const struct slots *n = a->nodes.v[i];
		if (n->kind == k && (warehouse == ADMIT_ANY || n->warehouse == warehouse))
			sum += used ? n->used : n->slots;
	}
	return sum;
}

void admit_hold(struct admit_ticket *t, struct hold h)
{
	h.bytes = t->way == BY_SHORT_SLOT ? 0 : admit_bytes(t, h.node->memory);
	h.node->reserved += h.bytes;
	h.node->short_used += t->way == BY_SHORT_SLOT;
	h.node->used += h.held;
	h.node->refs++;
	admit_handover_count(&h, 1);
	vec_push(&t->holds, h);
}

void admit_runs(struct admit *a, struct admit_ticket *t)
{
	if (!INVARIANT_HOLDS(t->pending))
		return;
	list_del(&a->pending, t);
	admit_list_add(&a->running, t);
	t->pending = false;
	admit_fair_begin(a, t);
	t->since_ts = clock_real_ms();
	t->since_us = clock_mono_us();
	pthread_cond_signal(&t->granted);
}

static void forget_gone_nodes(struct admit *a)
{
	size_t kept = 0;
	for (size_t i = 0; i < a->nodes.n; i++) {
		struct slots *s = a->nodes.v[i];
		(void)INVARIANT_HOLDS(s->refs > 0 || (s->used == 0 && s->reserved == 0));
		if (s->slots > 0 || s->refs > 0 || s->owed > 0)
			a->nodes.v[kept++] = s;
		else
			free(s);
	}
	a->nodes.n = kept;
}

void admit_set_nodes(struct admit *a, const struct admit_node *nodes, size_t n)
{
	pthread_mutex_lock(&a->lock);
	for (size_t i = 0; i < a->nodes.n; i++)
		a->nodes.v[i]->slots = 0;
	a->backends = 0;
	double cores = 0;
	for (size_t i = 0; i < n; i++) {
		if (nodes[i].slots <= 0)
			continue;
		struct slots *s = admit_node_of(a, nodes[i].id, nodes[i].cn);
		s->slots = nodes[i].slots;
		s->memory = nodes[i].memory;
		s->warehouse = nodes[i].warehouse;
		a->backends += s->kind == BE;
		cores += nodes[i].cores / (double)n;
	}
	a->cores = cores > 1 ? cores : 1;
	forget_gone_nodes(a);
	admit_locality_update(a);
	admit_handover_update(a);
	admit_dispatch(a);
	pthread_mutex_unlock(&a->lock);
}

static void owe(struct admit_ticket *t, struct slots *n)
{
	if (t->owed_by)
		t->owed_by->owed--;
	t->owed_by = n;
	if (n)
		n->owed++;
}

struct hold *admit_hold_of(const struct admit_ticket *t, int64_t id)
{
	for (size_t i = 0; i < t->holds.n; i++) {
		if (t->holds.v[i].node->id == id)
			return &t->holds.v[i];
	}
	return NULL;
}

static size_t compute_nodes_held(const struct admit_ticket *t)
{
	size_t n = 0;
	for (size_t i = 0; i < t->holds.n; i++)
		n += t->holds.v[i].node->kind == CN;
	return n;
}

static bool has_borrowed(const struct admit_ticket *t)
{
	return t->want[CN] && !compute_nodes_held(t);
}

void admit_give_up_idle(struct admit_ticket *t)
{
	for (size_t i = 0; i < t->holds.n; i++) {
		struct hold *h = &t->holds.v[i];
		h->node->used -= h->held - h->busy;
		h->held = h->busy;
		h->base = 0;
	}
}

enum admit_task admit_task_begin_here(struct admit *a, struct admit_ticket *t, int64_t id)
{
	struct hold *h = admit_hold_of(t, id);
	if (h && h->busy < h->held) {
		h->busy++;
		return ADMIT_TASK_GO;
	}
	struct slots *n = admit_find(a, id);
	bool mine = h && h->busy > 0;
	if (!n || n->slots == 0)
		return mine ? ADMIT_TASK_WAIT : ADMIT_TASK_GONE;
	if (!h && admit_handover_defers_task(t, n))
		return ADMIT_TASK_WAIT;
	/* One more where it runs already only when nobody waits. */
	if (mine ? a->pending.n == 0 && admit_is_free(n) && !has_borrowed(t) : n->used < n->slots) {
		if (t->owed_by == n)
			owe(t, NULL);
		n->used++;
		if (!h) {
			admit_hold(t,
			           (struct hold){ .node = n, .trial = admit_handover_trial(t, n) });
			h = &t->holds.v[t->holds.n - 1];
		}
		h->held++;
		h->busy++;
		return ADMIT_TASK_GO;
	}
	if (!mine) {
		owe(t, n);
		admit_give_up_idle(t);
		admit_dispatch(a);
	}
	return ADMIT_TASK_WAIT;
}

enum admit_task admit_task_begin(struct admit_ticket *t, int64_t node)
{
	if (!t)
		return ADMIT_TASK_GO;
	pthread_mutex_lock(&t->owner->lock);
	const struct slots *n = t->way == BY_SLOT ? NULL : admit_find(t->owner, node);
	enum admit_task rc =
		n && (n->slots > 0 || admit_hold_of(t, node)) ? ADMIT_TASK_GO : ADMIT_TASK_GONE;
	if (t->way == BY_SLOT)
		rc = t->owner->follows ? admit_share_task(t->owner, t, node)
		                       : admit_task_begin_here(t->owner, t, node);
	if (rc == ADMIT_TASK_GO)
		admit_handover_begin_task(t, node);
	pthread_mutex_unlock(&t->owner->lock);
	return rc;
}

void admit_task_end(struct admit_ticket *t, int64_t node)
{
	if (!t)
		return;
	pthread_mutex_lock(&t->owner->lock);
	struct hold *h = t->way == BY_SLOT ? admit_hold_of(t, node) : NULL;
	bool freed = false;
	if (h) {
		h->busy--;
		freed = admit_handover_end_task(t, h);
	}
	if (h && h->held > h->base) {
		h->held--;
		h->node->used--;
		admit_share_news(t->owner, t);
		freed = true;
	}
	if (freed)
		admit_dispatch(t->owner);
	pthread_mutex_unlock(&t->owner->lock);
}

size_t admit_granted(struct admit_ticket *t, int64_t *out, size_t max)
{
	size_t n = 0;
	pthread_mutex_lock(&t->owner->lock);
	for (size_t i = 0; i < t->holds.n; i++) {
		if (t->holds.v[i].node->kind != CN)
			continue;
		if (n < max)
			out[n] = t->holds.v[i].node->id;
		n++;
	}
	pthread_mutex_unlock(&t->owner->lock);
	return n;
}

bool admit_has_borrowed(struct admit_ticket *t)
{
	if (!t)
		return false;
	pthread_mutex_lock(&t->owner->lock);
	const bool borrowed = has_borrowed(t);
	pthread_mutex_unlock(&t->owner->lock);
	return borrowed;
}

bool admit_holds_node(struct admit_ticket *t, int64_t node)
{
	pthread_mutex_lock(&t->owner->lock);
	const bool holds = admit_hold_of(t, node) != NULL;
	pthread_mutex_unlock(&t->owner->lock);
	return holds;
}

void admit_pause_loans(struct admit *a)
{
	enum { PAUSE_MS = 60000 };
	a->loans_resume_ms = clock_mono_ms() + PAUSE_MS;
}

static int64_t *copy_ids(const int64_t *ids, size_t n)
{
	int64_t *copy = xcalloc(n + 1, sizeof(*copy));
	if (n)
		memcpy(copy, ids, n * sizeof(*copy));
	return copy;
}

struct admit_ticket *admit_ticket_new(struct admit *a, const struct admit_request *rq)
{
	struct admit_ticket *t = xcalloc(1, sizeof(*t));
	pthread_cond_init(&t->granted, NULL);
	t->owner = a;
	t->pending = true;
	t->limits = rq->limits;
	t->want[BE] = (int)rq->n_be;
	t->want[CN] = rq->slots_cn > 0 ? rq->slots_cn : 0;
	t->be = copy_ids(rq->be, rq->n_be);
	t->cn = copy_ids(rq->cn, rq->n_cn);
	t->n_cn = rq->n_cn;
	t->since_ts = clock_real_ms();
	t->since_us = clock_mono_us();
	(void)snprintf(t->query_id, sizeof(t->query_id), "%s", rq->query_id ? rq->query_id : "");
	(void)snprintf(t->user, sizeof(t->user), "%s", rq->user ? rq->user : "");
	(void)snprintf(t->group, sizeof(t->group), "%s", rq->group ? rq->group : "default_wg");
	(void)snprintf(t->sql, sizeof(t->sql), "%.256s", rq->sql ? rq->sql : "");
	return t;
}

void admit_ticket_free(struct admit_ticket *t)
{
	pthread_cond_destroy(&t->granted);
	vec_free(&t->holds);
	free(t->be);
	free(t->cn);
	free(t);
}

/* Why a query waited in vain, for its user: what was missing is what an operator acts on. */
static int timed_out(struct admit *a, const struct admit_ticket *t, struct err *err)
{
	int be = admit_slots_of(a, BE, ADMIT_ANY, false),
	    cn = admit_slots_of(a, CN, t->limits.warehouse, false), place = 1;
	const char *missing = "";
	const enum admit_wait limit = admit_limit_reached(a, t);
	const int64_t now_us = clock_mono_us();
	t->queue->timeouts++;
	if (t->want[CN] && cn == 0)
		missing = ": there is no alive compute node";
	else if (t->want[BE] && be == 0)
		missing = ": there is no alive backend";
	for (const struct admit_ticket *o = a->pending.first; o; o = o->next)
		place += o->queue == t->queue &&
		         admit_fair_priority(o, now_us) > admit_fair_priority(t, now_us);
	(void)err_set(err, SQL_ERR(1064),
	              "Pending timeout [%lld s] in the query queue%s (wants %d BE and %d CN slots "
	              "of %d and %d; %d queries run). It was number %d of %d in resource group "
	              "%s. Raise query_queue_pending_timeout_second or %s",
	              (long long)((now_us - t->since_us) / 1000000), missing, t->want[BE],
	              t->want[CN], be, cn, a->running.n, place, t->queue->account.pending, t->group,
	              limit == ADMIT_WAIT_GROUP_CONCURRENCY
	                      ? "concurrency_limit of the resource group"
	              : limit ? "query_queue_concurrency_limit"
	                      : "add nodes");
	return err_cause(err, RPC_CAUSE_UNAVAILABLE, SQL_ERR(1064));
}

static int64_t capacity_of(const struct admit_ticket *t)
{
	return t->limits.all_pending > 0 && t->limits.all_pending < ADMIT_PENDING_MAX
	               ? t->limits.all_pending
	               : ADMIT_PENDING_MAX;
}

/* A follower knows that one has to wait only when the leader has had the time to say otherwise. */
static int check_capacity(struct admit *a, const struct admit_ticket *t, int place, struct err *err)
{
	int64_t most = capacity_of(t);
	if (place <= most || a->pending.n <= most ||
	    (a->follows && clock_mono_us() - t->since_us < 1000LL * ADMIT_SETTLE_MS))
		return 0;
	t->queue->rejected++;
	(void)err_set(err, SQL_ERR(1064),
	              "Need be queued but exceed query queue capacity [%lld]. It would be number "
	              "%d, and the first has waited %lld s. Ask again later, raise "
	              "query_queue_max_queued_queries or add nodes",
	              (long long)most, place,
	              (long long)((clock_mono_us() - a->pending.first->since_us) / 1000000));
	return err_cause(err, RPC_CAUSE_UNAVAILABLE, SQL_ERR(1064));
}

/* No event marks the times from which a query may borrow a BE, so its own thread checks a few times. */
static struct deadline next_loan(const struct admit_ticket *t, struct deadline by, int checks)
{
	return t->limits.borrow_ms && checks < ADMIT_MOVING_WAITS
	               ? deadline_min(by, deadline_in(t->limits.borrow_ms + 1))
	               : by;
}

/* With the lock; returns with the ticket admitted (0), or out of the queue. */
static int wait_for_slots(struct admit *a, struct admit_ticket *t, const struct admit_request *rq,
                          struct err *err)
{
	struct admit_watch watch = { &a->lock, &t->granted, rq->cancelled, .arg = rq->arg };
	struct deadline loan = next_loan(t, rq->by, 0);
	int rc = 0, place = a->pending.n, checks = 0;
	while (t->pending && rc == 0) {
		if (watch.cancelled)
			rc = err_set(err, SQL_ERR(1317), "Query execution was interrupted");
		else if (deadline_passed(rq->by))
			rc = timed_out(a, t, err);
		else
			rc = check_capacity(a, t, place, err);
		if (rc < 0)
			break;
		admit_watch_wait(&watch,
		                 place <= capacity_of(t)
		                         ? loan
		                         : deadline_min(loan, deadline_in(ADMIT_SETTLE_MS)));
		if (loan.at_ms < rq->by.at_ms && deadline_passed(loan)) {
			loan = next_loan(t, rq->by, ++checks);
			admit_dispatch(a);
		}
	}
	if (rc < 0) {
		admit_remove(a, t);
		admit_share_left(a, t);
		admit_dispatch(a); /* whom it held up */
	}
	admit_watch_end(&watch);
	return rc;
}

int admit_enter(struct admit *a, const struct admit_request *rq, struct admit_ticket **ret,
                struct err *err)
{
	struct admit_ticket *t = admit_ticket_new(a, rq);
	if (clock_mono_ms() < a->loans_resume_ms)
		t->limits.borrow_ms = 0;
	pthread_mutex_lock(&a->lock);
	t->number = ++a->last_number;
	admit_list_add(&a->pending, t);
	admit_fair_join(a, t);
	t->queue->total++;
	t->queue->arrivals += !a->follows;
	admit_share_news(a, t);
	admit_dispatch(a);
	t->wait = admit_wait_of(a, t);
	int rc = wait_for_slots(a, t, rq, err);
	if (rq->ret_wait)
		*rq->ret_wait = t->wait;
	pthread_mutex_unlock(&a->lock);
	if (rc < 0)
		admit_ticket_free(t);
	else
		*ret = t;
	return rc;
}

void admit_drop_holds(struct admit_ticket *t)
{
	for (size_t i = 0; i < t->holds.n; i++) {
		t->holds.v[i].node->used -= t->holds.v[i].held;
		t->holds.v[i].node->reserved -= t->holds.v[i].bytes;
		t->holds.v[i].node->short_used -= t->way == BY_SHORT_SLOT;
		t->holds.v[i].node->refs--;
		admit_handover_count(&t->holds.v[i], -1);
	}
	t->holds.n = 0;
}

void admit_remove(struct admit *a, struct admit_ticket *t)
{
	struct queue *q = t->queue;
	int64_t now = clock_mono_us();
	const int64_t nodes = (int64_t)MAX(compute_nodes_held(t), 1); /* BEs may stand in */
	const int64_t slot_ms = t->pending ? 0 : (now - t->since_us) / 1000 * nodes;
	if (t->limits.session)
		think_time_answer(&q->think, admit_session_of(t), now / 1000, slot_ms);
	if (!t->pending && !a->follows) {
		const struct service service = { now, now - t->since_us, slot_ms, t->expected_ms };
		q->history[q->finished++ % HISTORY] = service;
		if (t->want[CN] || t->limits.cn_demand)
			q->cn_history[q->cn_finished++ % HISTORY] = service;
		admit_fair_charge(a, t, t->limits.work_ms);
	}
	list_del(t->pending ? &a->pending : &a->running, t);
	admit_handover_end(t);
	admit_drop_holds(t);
	owe(t, NULL);
	admit_fair_leave(t);
}

void admit_used(struct admit_ticket *t, int64_t work_ms)
{
	pthread_mutex_lock(&t->owner->lock);
	t->limits.work_ms = work_ms;
	pthread_mutex_unlock(&t->owner->lock);
}

void admit_leave(struct admit_ticket *t)
{
	if (!t)
		return;
	struct admit *a = t->owner;
	pthread_mutex_lock(&a->lock);
	admit_remove(a, t);
	admit_share_left(a, t);
	admit_dispatch(a);
	pthread_mutex_unlock(&a->lock);
	admit_ticket_free(t);
}
