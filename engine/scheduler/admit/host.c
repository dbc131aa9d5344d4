/* The leader's side of the queue that all FEs share. */
#include <errno.h>

#include "engine/scheduler/admit/admit_priv.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { IDS_MAX = 10000, HELD_MAX = 100000, KEY_MAX = 48 };

static void key_of(char out[KEY_MAX], const struct guest *g, uint64_t number)
{
	(void)snprintf(out, KEY_MAX, "%llx.%llx", (unsigned long long)g->id,
	               (unsigned long long)number);
}

static void drop(struct admit *a, struct admit_ticket *t)
{
	char key[KEY_MAX];
	key_of(key, t->from, t->number);
	(void)map_del(a->theirs, key);
	admit_remove(a, t);
	admit_ticket_free(t);
}

/* NULL: of all. */
static void drop_all(struct admit *a, const struct guest *g)
{
	const struct list *const lists[] = { &a->running, &a->pending };
	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		struct admit_ticket *next = NULL;
		for (struct admit_ticket *t = lists[i]->first; t; t = next) {
			next = t->next;
			if (t->from && (!g || t->from == g))
				drop(a, t);
		}
	}
}

static void forget(struct admit *a, size_t at)
{
	struct guest *g = a->guests.v[at];
	drop_all(a, g);
	a->guests.v[at] = a->guests.v[--a->guests.n];
	free(g);
}

void admit_host_clear(struct admit *a)
{
	drop_all(a, NULL);
	while (a->guests.n)
		forget(a, a->guests.n - 1);
	pthread_cond_broadcast(&a->admitted);
}

static void settle(struct admit *a)
{
	if (!a->settle_us || (a->guests.n < a->expected && clock_mono_us() < a->settle_us))
		return;
	a->settle_us = 0;
	admit_dispatch(a);
}

void admit_host_expire(struct admit *a)
{
	int64_t now = clock_mono_ms();
	bool gone = false;
	for (size_t i = a->guests.n; i > 0; i--) {
		if (now - a->guests.v[i - 1]->heard_ms < ADMIT_GUEST_MS)
			continue;
		forget(a, i - 1);
		gone = true;
	}
	if (gone)
		admit_dispatch(a);
	settle(a);
}

static struct guest *find_guest(const struct admit *a, int64_t id)
{
	for (size_t i = 0; i < a->guests.n; i++)
		if (a->guests.v[i]->id == id)
			return a->guests.v[i];
	return NULL;
}

/* ---- their queries ---- */

static size_t decode_ids(const json_t *list, int64_t **ret)
{
	size_t n = json_array_size(list) < IDS_MAX ? json_array_size(list) : IDS_MAX;
	*ret = xcalloc(n + 1, sizeof(**ret));
	for (size_t i = 0; i < n; i++)
		(*ret)[i] = json_integer_value(json_array_get(list, i));
	return n;
}

/* By the time of arrival, whichever FE it came to. */
static void queue(struct admit *a, struct admit_ticket *t)
{
	struct admit_ticket *after = a->pending.last;
	while (after && after->since_us > t->since_us)
		after = after->prev;
	if (after == a->pending.last) {
		admit_list_add(&a->pending, t);
		return;
	}
	t->prev = after;
	t->next = after ? after->next : a->pending.first;
	t->next->prev = t;
	if (after)
		after->next = t;
	else
		a->pending.first = t;
	a->pending.n++;
}

static struct admit_ticket *add(struct admit *a, struct guest *g, const json_t *j)
{
	char key[KEY_MAX];
	int64_t *be = NULL, *cn = NULL;
	struct admit_request rq = { .query_id = data_get_str(j, "query_id"),
		                    .user = data_get_str(j, "user"),
		                    .group = data_get_str(j, "group"),
		                    .sql = data_get_str(j, "sql"),
		                    .slots_cn = (int)data_get_int(j, "want_cn", 0) };
	rq.n_be = decode_ids(json_object_get(j, "be"), &be);
	rq.n_cn = decode_ids(json_object_get(j, "cn"), &cn);
	admit_limits_decode(json_object_get(j, "terms"), &rq.limits);
	rq.be = be;
	rq.cn = cn;
	struct admit_ticket *t = admit_ticket_new(a, &rq);
	free(be);
	free(cn);
	t->from = g;
	t->number = (uint64_t)data_get_int(j, "n", 0);
	t->since_ts = data_get_int(j, "since_ts", t->since_ts);
	t->since_us -= data_get_int(j, "age_us", 0);
	t->pending = data_get_bool(j, "pending", true);
	t->told = !t->pending;
	if (t->pending)
		queue(a, t);
	else
		admit_list_add(&a->running, t);
	admit_fair_join(a, t);
	t->queue->arrivals++;
	key_of(key, g, t->number);
	map_put(a->theirs, key, t);
	return t;
}

static int check_holds(const json_t *list, struct err *err)
{
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *h = json_array_get(list, i);
		json_int_t held = json_integer_value(json_array_get(h, 3)),
			   busy = json_integer_value(json_array_get(h, 4));
		if (i == IDS_MAX || held < 0 || held > HELD_MAX || busy < 0 || busy > held)
			return err_set(err, -EINVAL, "holds: out of range");
	}
	return 0;
}

/* A query as its FE has it now; NULL: it is over. Older news of it than the last do nothing. */
static int take_ticket(struct admit *a, struct guest *g, const json_t *j, struct admit_ticket **ret,
                       struct err *err)
{
	char key[KEY_MAX];
	uint64_t turn = (uint64_t)data_get_int(j, "turn", 0);
	const json_t *holds = json_object_get(j, "holds");
	int rc = check_holds(holds, err);
	if (rc < 0)
		return rc;
	key_of(key, g, (uint64_t)data_get_int(j, "n", 0));
	struct admit_ticket *t = map_get(a->theirs, key);
	bool is_new = !t && json_object_get(j, "query_id");
	if (is_new)
		t = add(a, g, j);
	/* Of one that waits here, or was admitted a moment ago, its FE knows less than this one. */
	if (t && !t->pending && t->told && (is_new || turn > t->turn)) {
		admit_take_holds(a, t, j);
		t->turn = turn;
	}
	*ret = t;
	return 0;
}

static int take_news(struct admit *a, struct guest *g, const json_t *question, struct err *err)
{
	const json_t *tickets = json_object_get(question, "tickets");
	const json_t *left = json_object_get(question, "left");
	struct admit_ticket *t = NULL;
	int rc = 0;
	for (size_t i = 0; rc == 0 && i < json_array_size(tickets); i++)
		rc = take_ticket(a, g, json_array_get(tickets, i), &t, err);
	for (size_t i = 0; i < json_array_size(left); i++) {
		char key[KEY_MAX];
		key_of(key, g, (uint64_t)json_integer_value(json_array_get(left, i)));
		t = map_get(a->theirs, key);
		const json_t *work = json_array_get(json_object_get(question, "work_ms"), i);
		if (t && json_integer_value(work) > 0)
			t->limits.work_ms = json_integer_value(work);
		if (t)
			drop(a, t);
	}
	settle(a);
	admit_dispatch(a);
	DATA_EACH(ticket, tickets) {
		char key[KEY_MAX];
		key_of(key, g, (uint64_t)data_get_int(ticket, "n", 0));
		t = map_get(a->theirs, key);
		if (t && t->wait == ADMIT_WAIT_NONE)
			t->wait = admit_wait_of(a, t);
	}
	return rc;
}

static json_t *admitted(const struct admit *a, struct guest *g)
{
	json_t *list = json_array();
	for (struct admit_ticket *t = g->waits ? a->running.first : NULL; t; t = t->next) {
		if (t->from != g || t->told)
			continue;
		t->told = true;
		json_array_append_new(list,
		                      json_pack("{s:I, s:s, s:i, s:o}", "n", (json_int_t)t->number,
		                                "wait", admit_wait_name(t->wait), "way",
		                                (int)t->way, "holds", admit_holds_encode(t)));
	}
	g->waits = false;
	return json_pack("{s:o}", "admitted", list);
}

static int do_task(struct admit *a, struct guest *g, const json_t *question, json_t **ret,
                   struct err *err)
{
	struct admit_ticket *t = NULL;
	int rc = take_ticket(a, g, json_object_get(question, "task"), &t, err);
	if (rc < 0 || !t || t->pending)
		return rc;
	enum admit_task may = admit_task_begin_here(a, t, data_get_int(question, "node", 0));
	json_object_set_new(*ret, "may", json_integer(may));
	json_object_set_new(*ret, "holds", admit_holds_encode(t));
	return 0;
}

/* ---- questions ---- */

static json_t *list_queries(struct admit *a, int64_t max)
{
	size_t n = max < 0 || max > ADMIT_PENDING_MAX ? ADMIT_PENDING_MAX : (size_t)max;
	autofree struct admit_query *all = xcalloc(n + 1, sizeof(*all));
	n = admit_queries(a, all, n);
	return json_pack("{s:o}", "queries", admit_queries_encode(all, n));
}

/* The FE that asks, in the session that it speaks of; NULL: it has to tell all anew. */
static struct guest *greet(struct admit *a, const json_t *question)
{
	int64_t id = data_get_int(question, "fe", 0),
		session = data_get_int(question, "session", 0);
	if (id == a->self) /* it was on its way when this one began to lead */
		return NULL;
	struct guest *g = find_guest(a, id);
	if (data_get_bool(question, "all", false) && (!g || session > g->session)) {
		if (!g) {
			g = xcalloc(1, sizeof(*g));
			g->id = id;
			vec_push(&a->guests, g);
		}
		drop_all(a, g);
		g->session = session;
	}
	if (!g || g->session != session)
		return NULL;
	g->heard_ms = clock_mono_ms();
	return g;
}

/* Until one of its queries is admitted. */
static struct guest *wait_for(struct admit *a, struct guest *g, const json_t *question)
{
	int64_t ms = data_get_int(question, "wait_ms", 0), session = g->session, id = g->id;
	int64_t at = clock_mono_ms() + (ms < ADMIT_GUEST_MS / 2 ? ms : ADMIT_GUEST_MS / 2);
	struct timespec until = clock_timespec(at);
	while (g && g->session == session && !g->waits && !a->stop && clock_mono_ms() < at) {
		(void)pthread_cond_timedwait(&a->admitted, &a->lock, &until);
		g = find_guest(a, id);
	}
	return g && g->session == session ? g : NULL;
}

int admit_answer(struct admit *a, const json_t *question, json_t **ret, struct err *err)
{
	int rc = 0;
	if (json_object_get(question, "list")) {
		*ret = list_queries(a, data_get_int(question, "list", 0));
		return 0;
	}
	pthread_mutex_lock(&a->lock);
	struct guest *g = a->follows || a->stop ? NULL : greet(a, question);
	if (g && data_get_int(question, "wait_ms", 0) > 0)
		g = wait_for(a, g, question);
	if (a->follows || a->stop) {
		rc = err_set(err, -EAGAIN, "this front end does not admit");
	} else if (!g) {
		*ret = json_pack("{s:b}", "again", true);
	} else {
		rc = take_news(a, g, question, err);
		*ret = admitted(a, g);
		if (rc == 0 && json_object_get(question, "task"))
			rc = do_task(a, g, question, ret, err);
	}
	pthread_mutex_unlock(&a->lock);
	return rc;
}
