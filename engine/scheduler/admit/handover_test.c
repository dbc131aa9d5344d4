/* Tests which CNs get the queries with owners after a CN has joined, without threads or a clock. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/scheduler/admit/admit_priv.h"
#include "engine/scheduler/admit/handover.h"
#include "lib/data/json.h"

enum { CNS_MAX = 4, ALL_CNS = 0xf, WARMING = 8, SECOND_US = 1000000, TICK_MS = 100 };
static const int64_t ids[CNS_MAX] = { 1, 2, 3, 4 };
static int64_t now_ms = SECOND_US;

int64_t __wrap_clock_mono_ms(void); /* The Makefile puts it in place of clock_mono_ms(). */
int64_t __wrap_clock_mono_ms(void)
{
	return now_ms;
}

/* Sets of CNs are bit masks, in which CN 1 is the lowest bit. */
static void set_cns(struct admit *a, unsigned set, int slots)
{
	struct admit_node nodes[CNS_MAX];
	size_t n = 0;
	for (size_t i = 0; i < CNS_MAX; i++)
		if (set >> i & 1)
			nodes[n++] =
				(struct admit_node){ .id = ids[i], .cn = true, .slots = slots };
	admit_set_nodes(a, nodes, n);
}

static unsigned cns_of(const struct admit_ticket *t)
{
	unsigned set = 0;
	for (size_t i = 0; i < t->holds.n; i++)
		set |= 1U << (t->holds.v[i].node->id - 1);
	return set;
}

/* Begins a task on each CN that the query gets at once. */
static struct admit_ticket *enter(struct admit *a, struct admit_request rq)
{
	struct admit_ticket *t = admit_ticket_new(a, &rq);
	admit_list_add(&a->pending, t);
	admit_fair_join(a, t);
	admit_dispatch(a);
	for (size_t i = 0; i < t->holds.n; i++)
		assert_int_equal(admit_task_begin(t, t->holds.v[i].node->id), ADMIT_TASK_GO);
	return t;
}

/* Enters a query with owners that is planned on the live CNs of the set. */
static struct admit_ticket *ask_for(struct admit *a, unsigned set)
{
	int64_t planned[CNS_MAX], owners = 0;
	size_t n = 0;
	for (size_t i = 0; i < a->nodes.n; i++) {
		const struct slots *cn = a->nodes.v[i];
		owners += cn->slots > 0;
		if (cn->slots && set >> (cn->id - 1) & 1)
			planned[n++] = cn->id;
	}
	return enter(
		a, (struct admit_request){
			   .slots_cn = (int)n, .cn = planned, .n_cn = n, .limits.owners = owners });
}

static struct admit_ticket *ask(struct admit *a)
{
	return ask_for(a, ALL_CNS);
}

static void serve(struct admit *a, int queries)
{
	for (int i = 0; i < queries; i++)
		admit_leave(ask(a));
}

static struct admit *make(unsigned old, int served, unsigned all, int slots)
{
	struct admit *a = NULL;
	assert_int_equal(admit_new(&a, NULL), 0);
	set_cns(a, old, slots);
	serve(a, served);
	set_cns(a, all, slots);
	return a;
}

static void end(struct admit *a)
{
	while (a->pending.first || a->running.first)
		admit_leave(a->pending.first ? a->pending.first : a->running.first);
	for (size_t i = 0; i < a->nodes.n; i++)
		assert_int_equal(a->nodes.v[i]->unfinished + a->nodes.v[i]->used, 0);
	admit_free(a);
}

/* Simulates that the query's task on CN 1 took 100 s, and ended `seconds` ago. */
static void wait_for_others(struct admit_ticket *t, int64_t seconds)
{
	admit_task_end(t, 1);
	t->tasks_began_us -= (100 + seconds) * SECOND_US;
	t->old_tasks_ended_us -= t->old_tasks_ended_us ? seconds * SECOND_US : 0;
	assert_int_equal(admit_handover_poll(t, TICK_MS), TICK_MS);
}

static void the_previous_owner_serves_while_a_new_cn_lags(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 2);
	struct admit_ticket *first = ask(a), *second = ask(a), *third = ask(a);
	assert_int_equal(cns_of(first) & cns_of(second), 0x3);
	wait_for_others(first, 50);
	assert_true(third->pending);
	wait_for_others(second, 150);
	assert_int_equal(cns_of(third), 0x1);
	admit_leave(first);
	assert_int_equal(cns_of(ask(a)), 0x3);
	end(a);
}

static void a_slot_is_kept_while_the_previous_owner_would_take_longer(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0xf, 2);
	wait_for_others(ask(a), 250);
	wait_for_others(ask(a), 350);
	assert_int_equal(admit_find(a, 1)->used, 1);
	end(a);
}

static int count_on_new_cn(struct admit *a)
{
	int n = 0;
	while (cns_of(ask(a)) == 0x3)
		n++;
	while (a->running.first)
		admit_leave(a->running.first);
	return n;
}

static void the_window_doubles_until_the_new_cn_lags(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	for (int window = 2; window <= 32; window *= 2)
		assert_int_equal(count_on_new_cn(a), window);
	struct admit_ticket *slow = ask(a);
	wait_for_others(slow, 150);
	admit_leave(slow);
	assert_int_equal(count_on_new_cn(a), 2);
	end(a);
}

static void a_query_that_waits_for_the_previous_owner_is_outside_the_window(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	for (int i = 0; i < 10; i++) {
		struct admit_ticket *t = ask(a);
		assert_int_equal(cns_of(t), 0x3);
		admit_task_end(t, 2);
	}
	while (a->running.first)
		admit_leave(a->running.first);
	assert_int_equal(count_on_new_cn(a), 2 + 10);
	end(a);
}

static void a_full_new_cn_takes_no_split(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	struct admit_ticket *first = ask(a);
	ask(a);
	struct admit_ticket *third = ask(a);
	assert_int_equal(admit_task_begin(third, 2), ADMIT_TASK_WAIT);
	admit_leave(first);
	assert_int_equal(admit_task_begin(third, 2), ADMIT_TASK_GO);
	end(a);
}

static void a_query_that_has_lagged_leaves_the_window_after_its_scan(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	struct admit_ticket *slow = ask(a);
	wait_for_others(slow, 150);
	admit_task_end(slow, 2);
	assert_int_equal(count_on_new_cn(a), 2);
	assert_int_equal(count_on_new_cn(a), 4);
	end(a);
}

static void a_waiting_query_starts_when_the_window_opens(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 5);
	struct admit_ticket *first = ask(a), *last = NULL;
	for (int i = 0; i < 5; i++)
		last = ask(a);
	assert_true(last->pending);
	admit_task_end(first, 2);
	assert_int_equal(cns_of(last), 0x2);
	end(a);
}

/* The queries in the window may be waiting for the slot that the retried query holds. */
static void a_retry_does_not_wait_for_the_window(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	ask(a);
	ask(a);
	struct admit_ticket *failed = ask_for(a, 0x1);
	admit_task_end(failed, 1);
	assert_int_equal(admit_task_begin(failed, 2), ADMIT_TASK_GO);
	end(a);
}

static void idle_new_cns_stand_in_for_busy_ones_within_their_windows(void **state)
{
	(void)state;
	enum { SLOTS = 8 };
	struct admit *a = make(0x1, WARMING, 0x3, SLOTS);
	for (int i = 0; i < SLOTS; i++)
		assert_int_equal(cns_of(enter(a, (struct admit_request){ .slots_cn = 2 })), 0x3);
	set_cns(a, ALL_CNS, SLOTS);
	assert_int_equal(cns_of(ask(a)), 0xc);
	assert_int_equal(cns_of(ask(a)), 0xc);
	assert_true(ask(a)->pending);
	end(a);
}

static void let_pass(struct admit *a, int64_t ms)
{
	now_ms += ms;
	admit_handover_probe(a);
}

static void a_closed_window_admits_one_probe_at_a_time(void **state)
{
	(void)state;
	enum { SLOTS = 8 };
	struct admit *a = make(0x1, WARMING, 0x7, SLOTS);
	for (int i = 0; i < SLOTS; i++)
		assert_int_equal(cns_of(ask(a)), i < 2 ? 0x7 : 0x1);
	struct admit_ticket *first = ask(a), *second = ask(a);
	let_pass(a, 1999);
	assert_true(first->pending);
	let_pass(a, 1);
	assert_int_equal(cns_of(first), 0x6);
	assert_true(second->pending);
	let_pass(a, 2000);
	assert_int_equal(cns_of(second), 0x6);
	end(a);
}

static void a_closed_window_keeps_later_cns_idle_only_until_its_probe(void **state)
{
	(void)state;
	enum { SLOTS = 8 };
	struct admit *a = make(0x1, WARMING, 0x3, SLOTS);
	for (int i = 0; i < SLOTS; i++)
		ask(a);
	set_cns(a, ALL_CNS, SLOTS);
	struct admit_ticket *t = ask(a);
	let_pass(a, 2000);
	assert_int_equal(cns_of(t), 0xe);
	end(a);
}

static void no_probe_is_sent_while_the_previous_owner_has_room(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	ask(a);
	ask(a);
	let_pass(a, 2000);
	assert_int_equal(cns_of(ask(a)), 0x1);
	end(a);
}

/* Makes the first `n` running queries three seconds older. */
static void age_queries(struct admit *a, int n)
{
	for (struct admit_ticket *t = a->running.first; t && n > 0; t = t->next, n--)
		t->since_us -= (int64_t)3 * SECOND_US;
}

/* Returns a queue in which 8 queries fill each of the CNs, and 12 wait. */
static struct admit *make_crowded(unsigned cns)
{
	struct admit *a = make(cns, WARMING, cns, 8);
	for (int i = 0; i < 8 + 12; i++)
		ask(a);
	return a;
}

static void a_new_cn_fills_its_slots_when_long_queries_hold_the_previous_owner(void **state)
{
	(void)state;
	struct admit *a = make_crowded(0x1);
	age_queries(a, 8);
	set_cns(a, 0x3, 8);
	assert_int_equal(admit_find(a, 2)->used, 8);
	assert_int_equal(a->pending.n, 4);
	end(a);
}

static void a_new_cn_keeps_its_window_until_most_queries_are_long(void **state)
{
	(void)state;
	struct admit *a = make_crowded(0x1);
	age_queries(a, 4);
	set_cns(a, 0x3, 8);
	assert_int_equal(admit_find(a, 2)->used, 2);
	age_queries(a, 5);
	let_pass(a, 1000);
	assert_int_equal(admit_find(a, 2)->used, 8);
	end(a);
}

static void the_window_applies_again_when_the_long_queries_have_ended(void **state)
{
	(void)state;
	struct admit *a = make_crowded(0x1);
	age_queries(a, 8);
	set_cns(a, 0x3, 8);
	while (a->pending.first || a->running.first)
		admit_leave(a->pending.first ? a->pending.first : a->running.first);
	admit_find(a, 2)->handover.streak = 0;
	let_pass(a, 1000);
	for (int i = 0; i < 8; i++)
		ask(a);
	assert_true(ask(a)->pending);
	end(a);
}

/* A CN that stood in for many would cache all their files. */
static void relief_needs_half_of_the_cns_and_uses_the_same_ones(void **state)
{
	(void)state;
	struct admit *a = make_crowded(0x7);
	age_queries(a, 8);
	set_cns(a, ALL_CNS, 8);
	assert_int_equal(admit_find(a, 4)->used, 0);
	end(a);

	a = make_crowded(0x3);
	age_queries(a, 8);
	set_cns(a, ALL_CNS, 8);
	assert_int_equal(a->running.n, 16);
	for (const struct admit_ticket *t = a->running.first; t; t = t->next)
		assert_true(cns_of(t) == 0x3 || cns_of(t) == 0xc);
	end(a);
}

static struct admit_ticket *ask_with(struct admit *a, int n_cns, struct admit_limits limits)
{
	limits.owners = n_cns;
	return enter(
		a, (struct admit_request){
			   .slots_cn = n_cns, .cn = ids, .n_cn = (size_t)n_cns, .limits = limits });
}

static void a_query_without_a_slot_does_not_postpone_a_probe(void **state)
{
	(void)state;
	enum { SLOTS = 8 };
	struct admit *a = make(0x1, WARMING, 0x3, SLOTS);
	struct admit_ticket *first = ask(a);
	ask(a);
	for (int i = 2; i < SLOTS; i++)
		ask(a);
	let_pass(a, 1000);
	admit_task_end(first, 2);
	assert_int_equal(cns_of(ask_with(a, 2, (struct admit_limits){ .unqueued = 1 })), 0x3);
	assert_int_equal(admit_find(a, 2)->handover.tried_ms, now_ms - 1000);
	end(a);
}

static void a_query_beyond_the_background_share_blocks_no_other(void **state)
{
	(void)state;
	enum { SLOTS = 8 };
	struct admit *a = make(0x1, WARMING, 0x1, SLOTS);
	for (int i = 0; i < SLOTS; i++)
		ask(a);
	set_cns(a, 0x3, SLOTS);
	for (int i = 0; i <= SLOTS / 2; i++) {
		struct admit_ticket *t = ask_with(a, 2, (struct admit_limits){ .background = 1 });
		let_pass(a, 2000);
		assert_int_equal(t->pending, i == SLOTS / 2);
	}
	for (int i = 0; i < SLOTS / 2; i++)
		assert_int_equal(cns_of(enter(a, (struct admit_request){ .slots_cn = 1 })), 0x2);
	end(a);
}

static unsigned cns_of_third(struct admit *a)
{
	ask(a);
	ask(a);
	const unsigned set = cns_of(ask(a));
	end(a);
	return set;
}

static void only_cns_that_have_served_stand_in(void **state)
{
	(void)state;
	assert_int_equal(cns_of_third(make(0x1, WARMING - 1, 0x3, 96)), 0x3);
	assert_int_equal(cns_of_third(make(0x1, WARMING, 0x7, 96)), 0x1);
	/* CN 3 replaces CN 2, and then the only other one. */
	assert_int_equal(cns_of_third(make(0x3, WARMING, 0x5, 96)), 0x1);
	struct admit *a = make(0x1, WARMING, 0x7, 96);
	set_cns(a, 0x6, 96);
	assert_int_equal(cns_of_third(a), 0x6);
}

static void a_cn_that_keeps_up_stands_in_for_a_later_one(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	serve(a, WARMING);
	set_cns(a, 0x7, 96);
	assert_int_equal(cns_of_third(a), 0x3);
}

static void a_handover_ends_after_ten_minutes(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	ask(a);
	admit_find(a, 2)->handover.began_ms -= 590000;
	ask(a);
	struct admit_ticket *third = ask(a);
	assert_int_equal(cns_of(third), 0x1);
	admit_find(a, 2)->handover.began_ms -= 11000;
	assert_int_equal(admit_task_begin(third, 2), ADMIT_TASK_GO);
	assert_int_equal(cns_of_third(a), 0x3);
}

/* A follower does not learn when a handover ends. */
static void a_new_leader_has_no_handover(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	a->follows = true;
	admit_share_role(a, false, 2, 0);
	assert_int_equal(cns_of_third(a), 0x3);
}

static void only_a_query_that_waits_for_the_new_cn_alone_lags(void **state)
{
	(void)state;
	struct admit *a = make(0x3, WARMING, 0x7, 96);
	struct admit_ticket *t = ask(a);
	wait_for_others(t, 1000);
	assert_int_equal(admit_find(a, 1)->used, 1);
	admit_leave(t);
	t = ask(a);
	admit_task_end(t, 2);
	admit_task_end(t, 3);
	wait_for_others(t, 1000);
	assert_int_equal(admit_find(a, 1)->used, 1);
	end(a);
}

static void the_poll_returns_the_time_until_a_lag(void **state)
{
	(void)state;
	struct admit *a = make(0x3, WARMING, 0x7, 96);
	struct admit_ticket *t = ask(a);
	admit_task_end(t, 2);
	wait_for_others(t, 70);
	assert_in_range(admit_handover_poll(t, INT32_MAX), 1000, 40000);
	end(a);
}

static void each_stage_is_timed_from_its_first_task(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	struct admit_ticket *t = ask(a);
	wait_for_others(t, 50);
	assert_int_equal(admit_task_begin(t, 2), ADMIT_TASK_GO);
	assert_in_range(admit_handover_poll(t, INT32_MAX), 1000, 60000);
	admit_task_end(t, 2);
	assert_int_equal(admit_find(a, 2)->unfinished, 1);
	admit_task_end(t, 2);
	assert_int_equal(admit_task_begin(t, 2), ADMIT_TASK_GO);
	assert_int_equal(t->old_tasks_ended_us, 0);
	assert_int_equal(admit_handover_poll(t, INT32_MAX), INT32_MAX);
	end(a);
}

static void queries_without_owners_or_slots_take_no_part(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING - 1, 0x1, 96);
	admit_leave(enter(a, (struct admit_request){ .slots_cn = 1 }));
	set_cns(a, 0x3, 96);
	assert_int_equal(cns_of_third(a), 0x3);

	a = make(0x1, WARMING, 0x3, 96);
	enter(a, (struct admit_request){ .slots_cn = 2 });
	enter(a, (struct admit_request){ .slots_cn = 2,
	                                 .cn = ids,
	                                 .n_cn = 2,
	                                 .limits = { .owners = 2, .unqueued = 1 } });
	assert_int_equal(cns_of(ask(a)) & cns_of(ask(a)), 0x3);
	struct admit_ticket *t =
		enter(a, (struct admit_request){ .slots_cn = 1, .cn = ids, .n_cn = 1 });
	assert_int_equal(admit_task_begin(t, 2), ADMIT_TASK_GO);
	end(a);
}

static void a_cn_that_returns_is_new(void **state)
{
	(void)state;
	struct admit *a = make(0x3, WARMING, 0x3, 96);
	ask(a); /* Its hold keeps CN 2 known. */
	set_cns(a, 0x1, 96);
	set_cns(a, 0x3, 96);
	assert_int_equal(cns_of_third(a), 0x1);
}

static void a_cn_of_another_warehouse_is_no_previous_owner(void **state)
{
	(void)state;
	struct admit *a = make(0x1, WARMING, 0x3, 96);
	const struct admit_node nodes[] = { { .id = 2, .cn = true, .slots = 96 },
		                            { .id = 3, .cn = true, .slots = 96, .warehouse = 7 } };
	admit_set_nodes(a, nodes, ARRAY_LEN(nodes));
	assert_false(admit_handover_is_new(admit_find(a, 2)));
	end(a);
}

static void the_leader_learns_of_a_lag_from_the_holds(void **state)
{
	(void)state;
	struct admit *leader = make(0x1, WARMING, 0x3, 96), *follower = make(0x3, 0, 0x3, 96);
	serve(leader, WARMING);
	struct admit_ticket *copy = ask(leader), *own = ask(follower);
	_cleanup_json_ json_t *grant = json_pack("{s:o}", "holds", admit_holds_encode(copy));
	admit_take_holds(follower, own, grant);
	follower->follows = true;
	wait_for_others(own, 150);
	assert_true(own->news);
	_cleanup_json_ json_t *news = json_pack("{s:o}", "holds", admit_holds_encode(own));
	admit_take_holds(leader, copy, news);
	assert_int_equal(admit_find(leader, 1)->used, 0);
	assert_int_equal(count_on_new_cn(leader), 1);
	end(leader);
	end(follower);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_previous_owner_serves_while_a_new_cn_lags),
		cmocka_unit_test(a_slot_is_kept_while_the_previous_owner_would_take_longer),
		cmocka_unit_test(the_window_doubles_until_the_new_cn_lags),
		cmocka_unit_test(a_query_that_waits_for_the_previous_owner_is_outside_the_window),
		cmocka_unit_test(a_full_new_cn_takes_no_split),
		cmocka_unit_test(a_query_that_has_lagged_leaves_the_window_after_its_scan),
		cmocka_unit_test(a_waiting_query_starts_when_the_window_opens),
		cmocka_unit_test(a_retry_does_not_wait_for_the_window),
		cmocka_unit_test(idle_new_cns_stand_in_for_busy_ones_within_their_windows),
		cmocka_unit_test(a_closed_window_admits_one_probe_at_a_time),
		cmocka_unit_test(a_closed_window_keeps_later_cns_idle_only_until_its_probe),
		cmocka_unit_test(no_probe_is_sent_while_the_previous_owner_has_room),
		cmocka_unit_test(
			a_new_cn_fills_its_slots_when_long_queries_hold_the_previous_owner),
		cmocka_unit_test(a_new_cn_keeps_its_window_until_most_queries_are_long),
		cmocka_unit_test(the_window_applies_again_when_the_long_queries_have_ended),
		cmocka_unit_test(relief_needs_half_of_the_cns_and_uses_the_same_ones),
		cmocka_unit_test(a_query_without_a_slot_does_not_postpone_a_probe),
		cmocka_unit_test(a_query_beyond_the_background_share_blocks_no_other),
		cmocka_unit_test(only_cns_that_have_served_stand_in),
		cmocka_unit_test(a_cn_that_keeps_up_stands_in_for_a_later_one),
		cmocka_unit_test(a_handover_ends_after_ten_minutes),
		cmocka_unit_test(a_new_leader_has_no_handover),
		cmocka_unit_test(only_a_query_that_waits_for_the_new_cn_alone_lags),
		cmocka_unit_test(the_poll_returns_the_time_until_a_lag),
		cmocka_unit_test(each_stage_is_timed_from_its_first_task),
		cmocka_unit_test(queries_without_owners_or_slots_take_no_part),
		cmocka_unit_test(a_cn_that_returns_is_new),
		cmocka_unit_test(a_cn_of_another_warehouse_is_no_previous_owner),
		cmocka_unit_test(the_leader_learns_of_a_lag_from_the_holds),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
