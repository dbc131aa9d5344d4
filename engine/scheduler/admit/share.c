/* A follower's side of the shared queue: it reports its waiting and running queries to the leader, which admits them.
 *
 * One thread sends changes in order; another polls for admissions. After a failure of either, the full state is sent under a new
 * session, so a lost response does no harm. */
#include "engine/scheduler/admit/admit_priv.h"

#include <errno.h>

#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/data/json.h"

enum { REPORT_MS = 2000, TASK_MS = 1000, ALIVE_MS = 1000, AGAIN_MS = 20, LISTEN_MS = 1000 };

/* ---- what is told ---- */

json_t *admit_holds_encode(const struct admit_ticket *t)
{
	json_t *list = json_array();
	for (size_t i = 0; i < t->holds.n; i++) {
		const struct hold *h = &t->holds.v[i];
		json_array_append_new(list, json_pack("[I, b, i, i, i, i]", (json_int_t)h->node->id,
		                                      h->node->kind == CN, h->base, h->held,
		                                      h->busy, (int)h->trial));
	}
	return list;
}

static json_t *encode_ids(const int64_t *ids, size_t n)
{
	json_t *list = json_array();
	for (size_t i = 0; i < n; i++)
		json_array_append_new(list, json_integer(ids[i]));
	return list;
}

#define TERM(name) { #name, offsetof(struct admit_limits, name) }
static const struct {
	const char *name;
	size_t offset;
} limits[] = { TERM(warehouse),   TERM(work_ms),   TERM(bytes),     TERM(weight),
	       TERM(cores),       TERM(group_ppm), TERM(node_ppm),  TERM(group_running),
	       TERM(all_running), TERM(unqueued),  TERM(cn_demand), TERM(pause_ms),
	       TERM(cycle_ms),    TERM(session),   TERM(borrow_ms), TERM(background),
	       TERM(columns),     TERM(waited_ms), TERM(owners) };

static json_t *encode_limits(const struct admit_limits *from)
{
	json_t *j = json_object();
	for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
		int64_t value;
		memcpy(&value, (const char *)from + limits[i].offset, sizeof(value));
		if (value)
			json_object_set_new(j, limits[i].name, json_integer(value));
	}
	return j;
}

void admit_limits_decode(const json_t *j, struct admit_limits *ret)
{
	for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
		int64_t value = data_get_int(j, limits[i].name, 0);
		if (value > 0)
			memcpy((char *)ret + limits[i].offset, &value, sizeof(value));
	}
}

/* What changes of it, and all of it when the leader does not know it. */
static json_t *encode_ticket(const struct admit_ticket *t)
{
	json_t *j =
		json_pack("{s:I, s:i, s:I, s:o}", "n", (json_int_t)t->number, "way", (int)t->way,
	                  "turn", (json_int_t)t->turn, "holds", admit_holds_encode(t));
	if (t->told)
		return j;
	_cleanup_json_ json_t *all = json_pack(
		"{s:s, s:o, s:s, s:o, s:b, s:I, s:I, s:o, s:i, s:o}", "query_id", t->query_id,
		"user", data_json_string(t->user, "?"), "group", t->group, "sql",
		data_json_string(t->sql, "?"), "pending", t->pending, "since_ts",
		(json_int_t)t->since_ts, "age_us", (json_int_t)(clock_mono_us() - t->since_us),
		"be", encode_ids(t->be, (size_t)t->want[BE]), "want_cn", t->want[CN], "cn",
		encode_ids(t->cn, t->n_cn));
	(void)json_object_update(j, all);
	json_object_set_new(j, "terms", encode_limits(&t->limits));
	return j;
}

static void forget_news(struct admit *a, struct admit_ticket *t)
{
	for (size_t i = 0; t->news && i < a->news.n; i++) {
		if (a->news.v[i] != t)
			continue;
		a->news.n--;
		memmove(&a->news.v[i], &a->news.v[i + 1],
		        (a->news.n - i) * sizeof(struct admit_ticket *));
		t->news = false;
	}
}

void admit_share_news(struct admit *a, struct admit_ticket *t)
{
	if (!a->follows)
		return;
	t->turn++;
	if (!t->news)
		vec_push(&a->news, t);
	t->news = true;
	pthread_cond_signal(&a->some);
}

void admit_share_left(struct admit *a, struct admit_ticket *t)
{
	forget_news(a, t);
	if (!a->follows || !t->told)
		return;
	vec_push(&a->left, (struct gone){ t->number, t->limits.work_ms });
	pthread_cond_signal(&a->some);
}

static json_t *take_news(struct admit *a)
{
	json_t *tickets = json_array(), *left = json_array(), *work = json_array();
	bool all = !a->synced;
	if (all) {
		a->session++;
		const struct list *const lists[] = { &a->running, &a->pending };
		a->news.n = a->left.n = 0;
		for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
			for (struct admit_ticket *t = lists[i]->first; t; t = t->next) {
				t->told = false;
				t->news = true;
				vec_push(&a->news, t);
			}
		}
		a->synced = true; /* unless this one fails */
	}
	for (size_t i = 0; i < a->news.n; i++) {
		json_array_append_new(tickets, encode_ticket(a->news.v[i]));
		a->news.v[i]->told = true;
		a->news.v[i]->news = false;
	}
	for (size_t i = 0; i < a->left.n; i++) {
		json_array_append_new(left, json_integer((json_int_t)a->left.v[i].number));
		json_array_append_new(work, json_integer(a->left.v[i].work_ms));
	}
	a->news.n = a->left.n = 0;
	return json_pack("{s:I, s:I, s:b, s:o, s:o, s:o}", "fe", (json_int_t)a->self, "session",
	                 (json_int_t)a->session, "all", all, "tickets", tickets, "left", left,
	                 "work_ms", work);
}

/* ---- what comes back ---- */

void admit_take_holds(struct admit *a, struct admit_ticket *t, const json_t *from)
{
	const json_t *list = json_object_get(from, "holds");
	int64_t way = data_get_int(from, "way", BY_SLOT);
	admit_drop_holds(t);
	t->way = way == BY_SHORT_SLOT || way == BESIDE ? (enum way)way : BY_SLOT;
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *j = json_array_get(list, i);
		const json_int_t trial = json_integer_value(json_array_get(j, 5));
		struct hold h = {
			.node = admit_node_of(a, json_integer_value(json_array_get(j, 0)),
			                      json_is_true(json_array_get(j, 1))),
			.base = (int)json_integer_value(json_array_get(j, 2)),
			.held = (int)json_integer_value(json_array_get(j, 3)),
			.busy = (int)json_integer_value(json_array_get(j, 4)),
			.trial =
				trial > 0 && trial <= TRIAL_FAILED ? (enum trial)trial : TRIAL_NONE,
		};
		admit_hold(t, h);
	}
}

static void take_admitted(struct admit *a, const json_t *answer)
{
	const json_t *list = json_object_get(answer, "admitted");
	for (size_t i = 0; i < json_array_size(list); i++) {
		const json_t *j = json_array_get(list, i);
		struct admit_ticket *t = a->pending.first;
		while (t && t->number != (uint64_t)data_get_int(j, "n", 0))
			t = t->next;
		if (!t)
			continue; /* it has given up, and the leader is told so */
		admit_take_holds(a, t, j);
		if (*data_text(j, "wait"))
			t->wait = admit_wait_named(data_text(j, "wait"));
		admit_runs(a, t);
	}
}

/* One question of this session, without the lock meanwhile. STALE: all has been told anew since; FAILED: it will be. */
enum outcome { DONE, STALE, FAILED };
static enum outcome exchange(struct admit *a, json_t *question, int64_t ms, json_t **ret)
{
	struct err err = ERR_INIT;
	int64_t session = a->session;
	pthread_mutex_unlock(&a->lock);
	int rc = a->share.ask(a->share.arg, question, ms, ret, &err);
	pthread_mutex_lock(&a->lock);
	if (session != a->session || !a->follows)
		return STALE;
	if (rc == 0 && !data_get_bool(*ret, "again", false)) {
		a->answered = session;
		take_admitted(a, *ret);
		return DONE;
	}
	a->synced = false;
	pthread_cond_signal(&a->some);
	return FAILED;
}

/* A question that overtook the first of its session would be refused, and all would be told anew, again and again. */
static bool may_ask(const struct admit *a)
{
	return a->synced && a->answered == a->session;
}

/* ---- the threads ---- */

static void wait_for(struct admit *a, pthread_cond_t *cond, int64_t ms)
{
	int64_t at = clock_mono_ms() + ms;
	struct timespec until = clock_timespec(at);
	(void)pthread_cond_timedwait(cond, &a->lock, &until);
}

static void *report_main(void *arg)
{
	struct admit *a = arg;
	pthread_mutex_lock(&a->lock);
	while (!a->stop) {
		int64_t now = clock_mono_ms();
		bool quiet = a->synced && a->news.n == 0 && a->left.n == 0;
		if (!a->follows) {
			admit_host_expire(a);
			admit_handover_probe(a);
			wait_for(a, &a->some, a->settle_us ? AGAIN_MS : ALIVE_MS);
		} else if (quiet && now - a->told_ms < ALIVE_MS) {
			wait_for(a, &a->some, ALIVE_MS - (now - a->told_ms));
		} else {
			_cleanup_json_ json_t *answer = NULL;
			a->told_ms = now;
			if (exchange(a, take_news(a), REPORT_MS, &answer) == FAILED)
				wait_for(a, &a->listen, AGAIN_MS);
			else
				pthread_cond_signal(&a->listen);
		}
	}
	pthread_mutex_unlock(&a->lock);
	return NULL;
}

static void *listen_main(void *arg)
{
	struct admit *a = arg;
	pthread_mutex_lock(&a->lock);
	while (!a->stop) {
		_cleanup_json_ json_t *answer = NULL;
		if (!a->follows || !may_ask(a) || a->pending.n == 0) {
			wait_for(a, &a->listen, ALIVE_MS);
			continue;
		}
		json_t *question =
			json_pack("{s:I, s:I, s:i}", "fe", (json_int_t)a->self, "session",
		                  (json_int_t)a->session, "wait_ms", LISTEN_MS);
		if (exchange(a, question, LISTEN_MS + REPORT_MS, &answer) == FAILED)
			wait_for(a, &a->listen, AGAIN_MS);
	}
	pthread_mutex_unlock(&a->lock);
	return NULL;
}

/* ---- calls ---- */

enum admit_task admit_share_task(struct admit *a, struct admit_ticket *t, int64_t node)
{
	struct hold *h = admit_hold_of(t, node);
	_cleanup_json_ json_t *answer = NULL;
	if (h && h->busy < h->held) {
		h->busy++;
		return ADMIT_TASK_GO;
	}
	if (!may_ask(a) || !t->told || (h && h->busy && a->pending.n))
		return ADMIT_TASK_WAIT;
	t->turn++; /* what was told before says nothing of this moment */
	json_t *question = json_pack("{s:I, s:I, s:o, s:I}", "fe", (json_int_t)a->self, "session",
	                             (json_int_t)a->session, "task", encode_ticket(t), "node",
	                             (json_int_t)node);
	if (exchange(a, question, TASK_MS, &answer) != DONE || !json_object_get(answer, "holds"))
		return ADMIT_TASK_WAIT;
	admit_take_holds(a, t, answer);
	return (enum admit_task)data_get_int(answer, "may", ADMIT_TASK_WAIT);
}

bool admit_share_queries(struct admit *a, struct admit_query *out, size_t max, size_t *ret_n)
{
	_cleanup_json_ json_t *answer = NULL;
	struct err err = ERR_INIT;
	pthread_mutex_unlock(&a->lock);
	int rc = a->share.ask(a->share.arg, json_pack("{s:I}", "list", (json_int_t)max), REPORT_MS,
	                      &answer, &err);
	if (rc == 0)
		*ret_n = admit_queries_decode(json_object_get(answer, "queries"), out, max);
	pthread_mutex_lock(&a->lock);
	return rc == 0;
}

void admit_share_role(struct admit *a, bool follows, uint64_t term, size_t others)
{
	pthread_mutex_lock(&a->lock);
	follows = follows && a->share.ask && !a->stop;
	if (a->follows != follows || (!follows && a->term != term)) {
		a->follows = follows;
		a->term = term;
		a->synced = false;
		a->expected = others;
		/* One whose queries all run speaks only each ALIVE_MS, and its slots are not free. */
		a->settle_us = follows || !others ? 0 : clock_mono_us() + 1000LL * ADMIT_GUEST_MS;
		admit_host_clear(a);
		admit_handover_cancel(a); /* A follower does not learn when one ends. */
		while (a->news.n)
			forget_news(a, a->news.v[a->news.n - 1]);
		a->left.n = 0;
		admit_dispatch(a);
		pthread_cond_broadcast(&a->some);
	} else if (a->settle_us) {
		a->expected = others;
	}
	pthread_mutex_unlock(&a->lock);
}

void admit_share_init(struct admit *a)
{
	pthread_condattr_t attr;
	pthread_condattr_init(&attr);
	pthread_condattr_setclock(&attr, CLOCK_MONOTONIC);
	pthread_cond_init(&a->some, &attr);
	pthread_cond_init(&a->listen, &attr);
	pthread_cond_init(&a->admitted, &attr);
	pthread_condattr_destroy(&attr);
	a->theirs = map_new(NULL);
}

int admit_share_start(struct admit *a, const struct admit_share_config *config, struct err *err)
{
	static void *(*const mains[])(void *) = { report_main, listen_main };
	int rc = 0;
	a->share = *config;
	char id[16];
	fd_random_hex(id, 7);
	a->self = strtoll(id, NULL, 16);
	for (size_t i = 0; rc == 0 && i < ARRAY_LEN(mains); i++) {
		rc = -pthread_create(&a->threads[i], NULL, mains[i], a);
		a->n_threads += rc == 0;
	}
	return rc < 0 ? err_set(err, rc, "no thread to share the queue") : 0;
}

void admit_share_stop(struct admit *a)
{
	if (!a)
		return;
	pthread_mutex_lock(&a->lock);
	a->stop = true;
	pthread_cond_broadcast(&a->some);
	pthread_cond_broadcast(&a->listen);
	pthread_cond_broadcast(&a->admitted);
	pthread_mutex_unlock(&a->lock);
	for (size_t i = 0; i < a->n_threads; i++)
		(void)pthread_join(a->threads[i], NULL);
	a->n_threads = 0;
	admit_share_role(a, false, 0, 0);
}

void admit_share_free(struct admit *a)
{
	admit_share_stop(a);
	vec_free(&a->news);
	vec_free(&a->left);
	vec_free(&a->guests);
	map_free(a->theirs);
	pthread_cond_destroy(&a->some);
	pthread_cond_destroy(&a->listen);
	pthread_cond_destroy(&a->admitted);
}
