/* Tests the queue that FEs share, with direct calls between instances of struct admit. */
#include <errno.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/scheduler/admit/admit_priv.h"
#include "lib/data/json.h"

enum { FES = 3, FIRST_CN = 11, CNS = 3, PATIENCE_MS = 300 * 1000 };

struct fes {
	struct admit *a[FES];
	pthread_rwlock_t lock; /* of leader */
	int leader;            /* -1: none */
	uint64_t term;
	atomic_int lost; /* every so many answers do not arrive; 0: all do */
	atomic_int asked;
	_Atomic int64_t greets; /* the FE and session whose first question is on its way */
	atomic_int overtaken;
};

/* The queue's clock stands between arrivals: however long a thread is kept waiting, a message takes no time. */
static _Atomic int64_t now_us = 1;

int64_t __wrap_clock_mono_us(void); /* in place of clock_mono_us(): Makefile */
int64_t __wrap_clock_mono_us(void)
{
	return atomic_load(&now_us);
}

/* It tells all, and so takes longest. */
static void delay_the_first(struct fes *f, const json_t *q)
{
	int64_t of = data_get_int(q, "fe", 0) ^ data_get_int(q, "session", 0);
	if (!data_get_bool(q, "all", false)) {
		atomic_fetch_add(&f->overtaken, of && atomic_load(&f->greets) == of);
		return;
	}
	atomic_store(&f->greets, of);
	clock_sleep_ms(30);
	atomic_store(&f->greets, 0);
}

/* As the network has it: the question arrives, the answer perhaps not. */
static int ask(void *arg, json_t *question, int64_t ms, json_t **ret, struct err *err)
{
	struct fes *f = arg;
	_cleanup_json_ json_t *q = question;
	(void)ms;
	pthread_rwlock_rdlock(&f->lock);
	struct admit *leader = f->leader < 0 ? NULL : f->a[f->leader];
	pthread_rwlock_unlock(&f->lock);
	delay_the_first(f, q);
	int rc = leader ? admit_answer(leader, q, ret, err) : -EAGAIN;
	int every = atomic_load(&f->lost);
	if (rc == 0 && every && atomic_fetch_add(&f->asked, 1) % every == 0) {
		json_decref(*ret);
		*ret = NULL;
		rc = -ECONNRESET;
	}
	return rc;
}

static void lead(struct fes *f, int leader)
{
	pthread_rwlock_wrlock(&f->lock);
	f->leader = leader;
	f->term++;
	pthread_rwlock_unlock(&f->lock);
	for (int i = 0; i < FES; i++)
		admit_share_role(f->a[i], i != leader, f->term, FES - 1);
}

static void make(struct fes *f)
{
	struct err err = ERR_INIT;
	struct admit_node nodes[CNS];
	*f = (struct fes){ .leader = -1 };
	pthread_rwlock_init(&f->lock, NULL);
	for (int i = 0; i < CNS; i++)
		nodes[i] = (struct admit_node){ .id = FIRST_CN + i, .cn = true, .slots = 1 };
	for (int i = 0; i < FES; i++) {
		const struct admit_share_config share = { ask, f };
		assert_int_equal(admit_new(&f->a[i], &err), 0);
		assert_int_equal(admit_share_start(f->a[i], &share, &err), 0);
		admit_set_nodes(f->a[i], nodes, CNS);
	}
	lead(f, 0);
}

static void end(struct fes *f)
{
	for (int i = 0; i < FES; i++)
		admit_share_stop(f->a[i]);
	for (int i = 0; i < FES; i++)
		admit_free(f->a[i]);
	assert_int_equal(atomic_load(&f->overtaken), 0);
	pthread_rwlock_destroy(&f->lock);
}

#define WAIT_FOR(condition)                                     \
	do {                                                    \
		struct deadline by_ = deadline_in(PATIENCE_MS); \
		while (!(condition) && !deadline_passed(by_))   \
			clock_sleep_ms(1);                      \
		assert_true(condition);                         \
	} while (0)

static struct admit_load load_of(struct fes *f)
{
	struct admit_load l;
	admit_get_load(f->a[f->leader], &l);
	return l;
}

struct query { /* all compute nodes, in a thread of its own */
	struct admit *a;
	char id[2]; /* its place in the queue, as a digit */
	pthread_t thread;
	struct admit_ticket *ticket;
	atomic_int rc; /* 1 while waiting */
};

static void *enter(void *arg)
{
	struct query *q = arg;
	struct err err = ERR_INIT;
	const struct admit_request rq = { .query_id = q->id,
		                          .slots_cn = CNS,
		                          .by = deadline_in(PATIENCE_MS) };
	atomic_store(&q->rc, admit_enter(q->a, &rq, &q->ticket, &err));
	return NULL;
}

static void start(struct fes *f, struct query *q, int fe, int pending)
{
	*q = (struct query){ .a = f->a[fe], .id = { (char)('0' + pending) } };
	atomic_store(&q->rc, 1);
	atomic_fetch_add(&now_us, 1);
	assert_int_equal(pthread_create(&q->thread, NULL, enter, q), 0);
	WAIT_FOR(load_of(f).pending == pending);
}

static void leave(struct query *q)
{
	(void)pthread_join(q->thread, NULL);
	assert_int_equal(atomic_load(&q->rc), 0);
	admit_leave(q->ticket);
}

/* First come first served, whichever FE they came to; and so it stays when another leads, though some wait at it, some at the one that
 * led, and one runs. */
static void the_order_outlives_a_leader(void **state)
{
	struct fes f;
	struct query runs, q[9];
	(void)state;
	make(&f);
	start(&f, &runs, 1, 0);
	WAIT_FOR(atomic_load(&runs.rc) == 0);
	assert_int_equal(load_of(&f).running, 1);
	for (int i = 0; i < 9; i++)
		start(&f, &q[i], (i * 2 + 1) % FES, i + 1);
	lead(&f, 1);
	WAIT_FOR(load_of(&f).pending == 9 && load_of(&f).running == 1);
	struct admit_query listed[10];
	assert_int_equal(admit_queries(f.a[1], listed, 10), 10);
	for (int i = 0; i < 9; i++)
		assert_string_equal(listed[i + 1].query_id, q[i].id);
	for (int i = 0; i < 9; i++) {
		assert_int_equal(atomic_load(&q[i].rc), 1);
		if (i == 4) {
			lead(&f, 2);
			WAIT_FOR(load_of(&f).pending == 5 && load_of(&f).running == 1);
		}
		leave(i ? &q[i - 1] : &runs);
		WAIT_FOR(atomic_load(&q[i].rc) == 0);
	}
	leave(&q[8]);
	WAIT_FOR(load_of(&f).running == 0);
	end(&f);
}

static void a_leader_is_not_its_own_guest(void **state)
{
	struct fes f;
	struct err err = ERR_INIT;
	(void)state;
	make(&f);
	_cleanup_json_ json_t *answer = NULL,
			      *own = json_pack("{s:I, s:i, s:b}", "fe", (json_int_t)f.a[0]->self,
	                                       "session", 1, "all", true);
	assert_int_equal(admit_answer(f.a[0], own, &answer, &err), 0);
	end(&f);
	assert_true(data_get_bool(answer, "again", false));
}

static void who_is_silent_holds_nothing(void **state)
{
	struct fes f;
	struct query runs, waits;
	struct admit_query all[4];
	(void)state;
	make(&f);
	start(&f, &runs, 1, 0);
	WAIT_FOR(atomic_load(&runs.rc) == 0);
	start(&f, &waits, 2, 1);
	assert_int_equal(admit_queries(f.a[2], all, 4), 2); /* the leader's, wherever it is asked */
	assert_false(all[0].pending);
	assert_true(all[1].pending);
	admit_share_stop(f.a[1]); /* as if its process were gone */
	WAIT_FOR(atomic_load(&waits.rc) == 0);
	leave(&waits);
	leave(&runs);
	end(&f);
}

/* Its queries may run, so its slots are not free: for as long as the last leader would have kept them. */
static void a_new_leader_waits_for_who_is_silent(void **state)
{
	struct fes f;
	struct query waits;
	(void)state;
	make(&f);
	admit_share_stop(f.a[1]);
	lead(&f, 2);
	atomic_fetch_add(&now_us, 1000LL * (ADMIT_GUEST_MS - 1));
	pthread_mutex_lock(&f.a[2]->lock);
	admit_host_expire(f.a[2]);
	bool settled = !f.a[2]->settle_us;
	pthread_mutex_unlock(&f.a[2]->lock);
	assert_false(settled);
	start(&f, &waits, 2, 1);
	atomic_fetch_add(&now_us, 1000);
	leave(&waits);
	end(&f);
}

struct crowd {
	struct fes *f;
	struct admit *a;
	atomic_int *inside, *worst, *done;
};

static void run_task(struct crowd *c, struct admit_ticket *t, int64_t node)
{
	while (admit_task_begin(t, node) != ADMIT_TASK_GO)
		clock_sleep_ms(1);
	int now = atomic_fetch_add(&c->inside[node - FIRST_CN], 1) + 1;
	for (int w = atomic_load(c->worst);
	     now > w && !atomic_compare_exchange_weak(c->worst, &w, now);)
		;
	atomic_fetch_sub(&c->inside[node - FIRST_CN], 1);
	admit_task_end(t, node);
}

static void *many(void *arg)
{
	struct crowd *c = arg;
	for (int i = 0; i < 20; i++) {
		const struct admit_request rq = { .query_id = "x",
			                          .slots_cn = 1 + i % CNS,
			                          .by = deadline_in(PATIENCE_MS) };
		struct admit_ticket *t = NULL;
		struct err err = ERR_INIT;
		int64_t nodes[CNS];
		if (admit_enter(c->a, &rq, &t, &err) < 0)
			return NULL;
		size_t n = admit_granted(t, nodes, CNS);
		for (size_t k = 0; k < n; k++)
			run_task(c, t, nodes[k]);
		run_task(c, t, FIRST_CN + i % CNS); /* perhaps as a stand-in */
		admit_leave(t);
		atomic_fetch_add(c->done, 1);
	}
	return NULL;
}

static void a_crowd_at_all_of_them(void **state)
{
	atomic_int inside[CNS] = { 0 }, worst = 0, done = 0;
	struct crowd c[2 * FES];
	pthread_t threads[2 * FES];
	struct fes f;
	(void)state;
	make(&f);
	atomic_store(&f.lost, 50);
	for (int i = 0; i < 2 * FES; i++) {
		c[i] = (struct crowd){ &f, f.a[i % FES], inside, &worst, &done };
		assert_int_equal(pthread_create(&threads[i], NULL, many, &c[i]), 0);
	}
	for (int i = 0; i < 2 * FES; i++)
		(void)pthread_join(threads[i], NULL);
	assert_int_equal(atomic_load(&done), 2 * FES * 20);
	assert_int_equal(atomic_load(&worst), 1);
	WAIT_FOR(load_of(&f).running == 0);
	end(&f);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_order_outlives_a_leader),
		cmocka_unit_test(a_leader_is_not_its_own_guest),
		cmocka_unit_test(who_is_silent_holds_nothing),
		cmocka_unit_test(a_new_leader_waits_for_who_is_silent),
		cmocka_unit_test(a_crowd_at_all_of_them),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
