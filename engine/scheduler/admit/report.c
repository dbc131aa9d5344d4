/* Reports the queue to the scaler, SHOW RUNNING QUERIES and metrics. */
#include "engine/scheduler/admit/admit_priv.h"

#include <math.h>

#include "lib/data/json.h"

typedef VEC(struct service) service_list;

struct sum {
	int64_t warehouse;
	const char *group;
	int64_t now_us, memory[KINDS]; /* of the largest node */
	int64_t counted;
	service_list services, cn_services;
	struct think_sum think;
	double expected_ms; /* of the queries that wait for CNs */
	struct admit_load load;
};

static bool is_asked(const struct sum *s, const struct queue *q)
{
	return (s->warehouse == ADMIT_ANY || s->warehouse == q->warehouse) &&
	       (!s->group || strcmp(s->group, q->account.name) == 0);
}

static void add_queue(struct sum *s, struct queue *q)
{
	q->counted = 0;
	s->load.total += q->total;
	s->load.timeouts += q->timeouts;
	s->load.rejected += q->rejected;
	s->load.arrivals += q->arrivals;
	for (size_t i = 0; i < q->finished && i < HISTORY; i++)
		vec_push(&s->services, q->history[i]);
	for (size_t i = 0; i < q->cn_finished && i < HISTORY; i++)
		vec_push(&s->cn_services, q->cn_history[i]);
}

static int demand(const struct admit_ticket *t, enum kind k)
{
	enum { MOST = 4096 }; /* another FE may have sent the terms */
	if (k == BE || t->want[CN])
		return t->want[k];
	return t->limits.cn_demand < MOST ? (int)t->limits.cn_demand : MOST;
}

/* A query is never worth more than the nodes that it runs on. */
static int64_t bytes_on(const struct sum *s, const struct admit_ticket *t, enum kind k)
{
	static const int64_t unknown = 64LL << 30;
	return demand(t, k) * admit_bytes(t, s->memory[k] ? s->memory[k] : unknown);
}

static void add_ticket(const struct admit *a, struct sum *s, const struct admit_ticket *t)
{
	struct admit_load *l = &s->load;
	double waited = t->pending ? (double)(s->now_us - t->since_us) / 1e6 : 0;
	(*(t->pending ? &l->pending : &l->running))++;
	if (t->pending &&
	    ((t->limits.group_running && t->queue->counted >= t->limits.group_running) ||
	     (t->limits.all_running && s->counted >= t->limits.all_running) ||
	     admit_exceeds_share(a, t))) {
		l->held_back++;
		return;
	}
	t->queue->counted++;
	s->counted++;
	l->required_slots += demand(t, CN);
	l->required_bytes += bytes_on(s, t, CN);
	if (t->pending && demand(t, CN))
		s->expected_ms += (double)t->expected_ms + 1;
	if (demand(t, CN) && waited > l->oldest_wait_s)
		l->oldest_wait_s = waited;
	if (!t->want[BE] || (t->pending && !admit_lacks_backends(a, t)))
		return;
	(*(t->pending ? &l->be.pending : &l->be.running))++;
	l->be.required_slots += t->want[BE];
	l->be.required_bytes += bytes_on(s, t, BE);
	if (waited > l->be.oldest_wait_s)
		l->be.oldest_wait_s = waited;
}

static void add_tickets(const struct admit *a, struct sum *s)
{
	const struct list *const lists[] = { &a->running, &a->pending };
	for (size_t i = 0; i < a->nodes.n; i++) {
		const struct slots *n = a->nodes.v[i];
		bool its =
			n->kind == BE || s->warehouse == ADMIT_ANY || s->warehouse == n->warehouse;
		if (its && n->memory > s->memory[n->kind])
			s->memory[n->kind] = n->memory;
	}
	s->load.running_slots_cn = admit_slots_of(a, CN, s->warehouse, true);
	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		for (const struct admit_ticket *t = lists[i]->first; t; t = t->next)
			if (is_asked(s, t->queue))
				add_ticket(a, s, t);
	if (!s->load.required_slots && !a->backends && !s->group &&
	    (s->warehouse == ADMIT_ANY || s->warehouse == 0) &&
	    s->now_us / 1000 < a->keep_worker_ms)
		s->load.required_slots = 1;
}

static int newest_first(const void *a, const void *b)
{
	const struct service *x = a, *y = b;
	return x->ended_us > y->ended_us ? -1 : x->ended_us < y->ended_us;
}

static int shortest_first(const void *a, const void *b)
{
	const struct service *x = a, *y = b;
	return x->took_us < y->took_us ? -1 : x->took_us > y->took_us;
}

/* Leaves the last HISTORY of them, shortest first. */
static void keep_recent(service_list *l)
{
	if (l->n > HISTORY) {
		qsort(l->v, l->n, sizeof(*l->v), newest_first);
		l->n = HISTORY;
	}
	if (l->n)
		qsort(l->v, l->n, sizeof(*l->v), shortest_first);
}

static double percentile_s(const service_list *l, size_t percent)
{
	const size_t at = l->n ? (l->n - 1) * percent / 100 : 0;
	return l->n ? (double)l->v[at].took_us / 1e6 : 0;
}

/* Estimates are CPU time, and often off by a common factor, which the finished queries show. */
static int64_t queued_ms(const struct sum *s)
{
	double took = 0, expected = 0;
	for (size_t i = 0; i < s->cn_services.n; i++) {
		took += (double)s->cn_services.v[i].slot_ms;
		expected += (double)s->cn_services.v[i].expected_ms + 1;
	}
	return expected > 0 ? (int64_t)fmin(s->expected_ms * took / expected, 1e15) : 0;
}

void admit_get_load_of(struct admit *a, int64_t warehouse, const char *group,
                       struct admit_load *ret)
{
	struct sum s = { .warehouse = warehouse, .group = group };
	pthread_mutex_lock(&a->lock);
	s.now_us = clock_mono_us();
	for (size_t i = 0; i < a->queues.n; i++)
		if (is_asked(&s, a->queues.v[i]))
			add_queue(&s, a->queues.v[i]);
	s.load.slots_cn = admit_slots_of(a, CN, warehouse, false);
	if (a->follows) /* its leader tells it for all, so that sums over all FEs are right */
		s.services.n = s.cn_services.n = 0;
	else
		add_tickets(a, &s);
	for (size_t i = 0; i < a->queues.n; i++)
		if (is_asked(&s, a->queues.v[i]))
			think_time_sum(&a->queues.v[i]->think, s.now_us / 1000,
			               (int64_t)(s.load.oldest_wait_s * 1000), &s.think);
	pthread_mutex_unlock(&a->lock);
	keep_recent(&s.services);
	keep_recent(&s.cn_services);
	s.load.service_p50_s = percentile_s(&s.services, 50);
	s.load.service_p95_s = percentile_s(&s.services, 95);
	s.load.service_p99_s = percentile_s(&s.services, 99);
	s.load.cn.service_p50_s = percentile_s(&s.cn_services, 50);
	s.load.cn.service_p95_s = percentile_s(&s.cn_services, 95);
	s.load.cn.sessions = think_time_summary(&s.think);
	s.load.cn.queued_ms = queued_ms(&s);
	vec_free(&s.cn_services);
	vec_free(&s.services);
	*ret = s.load;
}

static int waiting_for_cns(const struct admit_load *l)
{
	return l->pending - l->be.pending - l->held_back;
}

bool admit_is_crowded(struct admit *a, int64_t warehouse, int *ret_used)
{
	struct sum s = { .warehouse = warehouse };
	const struct list *const lists[] = { &a->running, &a->pending };
	pthread_mutex_lock(&a->lock);
	const int slots = admit_slots_of(a, CN, warehouse, false);
	*ret_used = a->follows ? 0 : admit_slots_of(a, CN, warehouse, true);
	for (size_t i = 0; i < a->queues.n; i++)
		a->queues.v[i]->counted = 0;
	for (size_t i = 0; !a->follows && a->pending.n > slots && i < ARRAY_LEN(lists); i++)
		for (const struct admit_ticket *t = lists[i]->first;
		     t && waiting_for_cns(&s.load) <= slots; t = t->next)
			if (is_asked(&s, t->queue))
				add_ticket(a, &s, t);
	pthread_mutex_unlock(&a->lock);
	return waiting_for_cns(&s.load) > slots;
}

void admit_get_load(struct admit *a, struct admit_load *ret)
{
	admit_get_load_of(a, ADMIT_ANY, NULL, ret);
}

static void describe(const struct admit_ticket *t, struct admit_query *out)
{
	memset(out, 0, sizeof(*out));
	memcpy(out->query_id, t->query_id, sizeof(out->query_id));
	memcpy(out->user, t->user, sizeof(out->user));
	memcpy(out->group, t->group, sizeof(out->group));
	memcpy(out->sql, t->sql, sizeof(out->sql));
	out->pending = t->pending;
	out->wait = admit_wait_of(t->owner, t);
	out->warehouse = t->limits.warehouse;
	out->since_ts = t->since_ts;
	out->slots = t->want[BE] + t->want[CN];
}

size_t admit_queries(struct admit *a, struct admit_query *out, size_t max)
{
	size_t n = 0;
	pthread_mutex_lock(&a->lock);
	if (a->follows && admit_share_queries(a, out, max, &n)) {
		pthread_mutex_unlock(&a->lock);
		return n;
	}
	for (const struct admit_ticket *t = a->running.first; t && n < max; t = t->next)
		describe(t, &out[n++]);
	for (const struct admit_ticket *t = a->pending.first; t && n < max; t = t->next)
		describe(t, &out[n++]);
	pthread_mutex_unlock(&a->lock);
	return n;
}

json_t *admit_queries_encode(const struct admit_query *q, size_t n)
{
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(
			list,
			json_pack("{s:s, s:o, s:s, s:o, s:b, s:I, s:i, s:I, s:s}", "query_id",
		                  q[i].query_id, "user", data_json_string(q[i].user, "?"), "group",
		                  q[i].group, "sql", data_json_string(q[i].sql, "?"), "pending",
		                  q[i].pending, "since_ts", (json_int_t)q[i].since_ts, "slots",
		                  q[i].slots, "warehouse", (json_int_t)q[i].warehouse, "wait",
		                  admit_wait_name(q[i].wait)));
	return list;
}

size_t admit_queries_decode(const json_t *list, struct admit_query *out, size_t max)
{
	size_t n = json_array_size(list) < max ? json_array_size(list) : max;
	for (size_t i = 0; i < n; i++) {
		const json_t *j = json_array_get(list, i);
		memset(&out[i], 0, sizeof(out[i]));
		data_get_copy(j, "query_id", out[i].query_id, sizeof(out[i].query_id));
		data_get_copy(j, "user", out[i].user, sizeof(out[i].user));
		data_get_copy(j, "group", out[i].group, sizeof(out[i].group));
		data_get_copy(j, "sql", out[i].sql, sizeof(out[i].sql));
		out[i].pending = data_get_bool(j, "pending", false);
		out[i].wait = admit_wait_named(data_text(j, "wait"));
		out[i].warehouse = data_get_int(j, "warehouse", 0);
		out[i].since_ts = data_get_int(j, "since_ts", 0);
		out[i].slots = (int)data_get_int(j, "slots", 0);
	}
	return n;
}
