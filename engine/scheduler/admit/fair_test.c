/* Tests order, shares and capacity on the queue itself, without threads or a clock. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/scheduler/admit/admit_priv.h"
#include "engine/scheduler/admit/history.h"

enum { MB = 1000000, LARGE = 200 };

/* The clock stands still, since a pause between two arrivals would change their order. */
int64_t __real_clock_mono_us(void);
int64_t __wrap_clock_mono_us(void);
int64_t __wrap_clock_mono_us(void)
{
	static int64_t now_us;
	if (!now_us)
		now_us = __real_clock_mono_us();
	return now_us;
}

/* One compute node of 100 MB. */
static struct admit *make(int slots)
{
	struct admit *a = NULL;
	assert_int_equal(admit_new(&a, NULL), 0);
	admit_set_nodes(
		a,
		&(struct admit_node){ .id = 1, .cn = true, .slots = slots, .memory = 100LL * MB },
		1);
	return a;
}

static void end(struct admit *a)
{
	while (a->pending.first || a->running.first)
		admit_leave(a->pending.first ? a->pending.first : a->running.first);
	admit_free(a);
}

static struct admit_ticket *asked(struct admit *a, const char *group, const char *user,
                                  struct admit_limits limits, int64_t ago_s)
{
	struct admit_ticket *t = admit_ticket_new(
		a, &(struct admit_request){
			   .group = group, .user = user, .slots_cn = 1, .limits = limits });
	t->since_us -= ago_s * 1000000;
	admit_list_add(&a->pending, t);
	admit_fair_join(a, t);
	admit_dispatch(a);
	return t;
}
#define ASK(a, group, user, ...) asked(a, group, user, (struct admit_limits){ __VA_ARGS__ }, 0)

static struct admit_ticket *next(struct admit *a)
{
	admit_leave(a->running.first);
	return a->running.last;
}

static void short_ones_go_first_and_long_ones_age(void **state)
{
	(void)state;
	struct admit *a = make(1);
	ASK(a, "g", "u", .work_ms = LARGE);
	struct admit_ticket *longer = ASK(a, "g", "u", .work_ms = 5000),
			    *shorter = ASK(a, "g", "u", .work_ms = 60);
	struct admit_ticket *old =
		asked(a, "g", "u", (struct admit_limits){ .work_ms = 3600000 }, 121);
	assert_ptr_equal(next(a), old);
	assert_ptr_equal(next(a), shorter);
	assert_ptr_equal(next(a), longer);
	end(a);
}

static void a_lookup_overtakes_small_reports(void **state)
{
	(void)state;
	struct admit *a = make(2);
	for (int i = 0; i < 100; i++)
		asked(a, "g", "u", (struct admit_limits){ .work_ms = 20 }, 5);
	struct admit_ticket *lookup = ASK(a, "g", "u", .work_ms = 2);
	assert_ptr_equal(next(a), lookup);
	end(a);
}

static void a_query_is_overtaken_for_two_rounds(void **state)
{
	enum { WAITING = 10 };
	const struct admit_limits typical = { .work_ms = LARGE };
	struct admit *a = make(1);
	int overtaken = 0;
	(void)state;
	for (int i = 0; i < WAITING; i++)
		asked(a, "g", "u", typical, 100);
	const struct admit_ticket *slow =
		asked(a, "g", "u", (struct admit_limits){ .work_ms = 1000 }, 100);
	for (; overtaken < 100 && next(a) != slow; overtaken++)
		asked(a, "g", "u", typical, 100);
	assert_int_equal(overtaken, 2 * WAITING + 1);
	end(a);
}

static void a_query_that_enters_again_keeps_its_place(void **state)
{
	(void)state;
	struct admit *a = make(1);
	for (int i = 0; i < 10; i++)
		asked(a, "g", "u", (struct admit_limits){ .work_ms = LARGE }, 5);
	struct admit_ticket *again = ASK(a, "g", "u", .work_ms = LARGE, .waited_ms = 9000);
	assert_ptr_equal(next(a), again);
	end(a);
}

struct responses {
	double mean_ms, slowest_ms, shortest_kind_ms;
};

/* Sessions of one user send the next query as soon as they have the result. Time passes by making the waiting queries older. */
static struct responses closed_loop(const int64_t *work_ms, size_t kinds)
{
	enum { SESSIONS = 32, QUERIES = 3000 };
	struct admit *a = make(1);
	struct responses r = { 0 };
	uint64_t seed = 1;
	int shortest = 0;
	for (int i = 0; i < SESSIONS + QUERIES; i++) {
		seed = seed * 6364136223846793005ULL + 1442695040888963407ULL;
		struct admit_ticket *t = ASK(a, "g", "u", .work_ms = work_ms[(seed >> 33) % kinds]);
		t->number = 0; /* its wait */
		if (i < SESSIONS)
			continue;
		const struct admit_ticket *running = a->running.first;
		for (t = a->pending.first; t; t = t->next) {
			t->since_us -= running->limits.work_ms * 1000;
			t->number += (uint64_t)running->limits.work_ms;
		}
		const double ms = (double)running->number + (double)running->limits.work_ms;
		r.mean_ms += ms / (double)QUERIES;
		r.slowest_ms = fmax(r.slowest_ms, ms);
		r.shortest_kind_ms += running->limits.work_ms == work_ms[0] ? ms : 0;
		shortest += running->limits.work_ms == work_ms[0];
		(void)next(a);
	}
	r.shortest_kind_ms /= shortest;
	end(a);
	return r;
}

static void waits_stay_in_proportion_under_any_load(void **state)
{
	static const int64_t mixes[][8] = { { 30, 45, 45, 60, 90, 90, 120, 400 },
		                            { 3, 8, 8, 12, 20, 20, 50, 110 },
		                            { 900, 2000, 4000, 4000, 9000, 9000, 20000, 30000 } };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(mixes); i++) {
		const struct responses r = closed_loop(mixes[i], ARRAY_LEN(mixes[i]));
		assert_in_range(100 * r.slowest_ms / r.mean_ms, 100, 400);
		assert_in_range(100 * r.shortest_kind_ms / r.mean_ms, 0, 35);
	}
}

enum { FEW_COLUMNS = 0x7, OTHER_COLUMNS = 0x38, ALL_COLUMNS = 0x7ff };

/* A CN that has read all columns, and whose slots are taken. */
static struct admit *make_warm(int slots)
{
	struct admit *a = make(slots);
	for (int i = 0; i < 20; i++)
		admit_leave(ASK(a, "g", "u", .work_ms = LARGE, .columns = ALL_COLUMNS));
	for (int i = 0; i < slots; i++)
		ASK(a, "g", "u", .work_ms = LARGE);
	return a;
}

static void add_cn(struct admit *a, int slots)
{
	const struct admit_node both[] = { { .id = 1, .cn = true, .slots = slots },
		                           { .id = 2, .cn = true, .slots = slots } };
	admit_set_nodes(a, both, 2);
}

static struct admit_ticket *reads(struct admit *a, const char *user, int64_t columns, int64_t ago_s)
{
	return asked(a, "g", user, (struct admit_limits){ .work_ms = 60, .columns = columns },
	             ago_s);
}

static void a_new_cn_prefers_the_columns_that_it_has(void **state)
{
	(void)state;
	for (int shared = 0; shared < 2; shared++) {
		struct admit *a = make_warm(1);
		struct admit_ticket *all = reads(a, shared ? "u" : "a", ALL_COLUMNS, 13);
		struct admit_ticket *first = reads(a, shared ? "u" : "b", FEW_COLUMNS, 12);
		struct admit_ticket *other = reads(a, shared ? "u" : "c", OTHER_COLUMNS, 11);
		struct admit_ticket *again = reads(a, shared ? "u" : "d", FEW_COLUMNS, 10);
		add_cn(a, 1);
		assert_true(admit_holds_node(first, 2) && admit_runs_cold(first));
		admit_leave(first);
		assert_true(admit_holds_node(again, 2));
		assert_ptr_equal(next(a), all); /* the warm CN takes the oldest */
		assert_false(admit_runs_cold(all));
		admit_leave(again);
		assert_true(admit_holds_node(other, 2));
		end(a);
	}
}

static void a_cold_query_does_not_starve_while_the_warm_cn_is_busy(void **state)
{
	enum { WAITING = 10 };
	struct admit *a = make_warm(1);
	int overtaken = 0;
	(void)state;
	add_cn(a, 1);
	for (int i = 0; i < WAITING; i++)
		reads(a, "u", FEW_COLUMNS, 100);
	const struct admit_ticket *cold = reads(a, "u", ALL_COLUMNS, 100);
	for (; overtaken < 100 && cold->pending; overtaken++) {
		admit_leave(a->running.last);
		reads(a, "u", FEW_COLUMNS, 100);
	}
	assert_in_range(overtaken, 4 * WAITING, 5 * WAITING);
	end(a);
}

static void a_cn_is_new_for_five_minutes(void **state)
{
	(void)state;
	struct admit *a = make_warm(1);
	add_cn(a, 1);
	admit_leave(reads(a, "u", FEW_COLUMNS, 0));
	admit_find(a, 2)->first_read_ms -= 301000;
	struct admit_ticket *t = reads(a, "u", ALL_COLUMNS, 0);
	assert_true(admit_holds_node(t, 2) && !admit_runs_cold(t));
	end(a);
}

static void a_cold_query_takes_no_short_slot(void **state)
{
	(void)state;
	struct admit *a = make_warm(2);
	add_cn(a, 2);
	ASK(a, "g", "u", .work_ms = LARGE);
	ASK(a, "g", "u", .work_ms = LARGE);
	struct admit_ticket *first = ASK(a, "g", "u", .work_ms = 10, .columns = ALL_COLUMNS);
	struct admit_ticket *second = ASK(a, "g", "u", .work_ms = 10, .columns = ALL_COLUMNS);
	assert_true(admit_holds_node(first, 1) && second->pending);
	assert_true(admit_holds_node(ASK(a, "g", "u", .work_ms = 10), 2));
	admit_leave(first);
	assert_true(admit_holds_node(second, 1));
	end(a);
}

static void a_hundred_of_one_user_hold_up_nobody(void **state)
{
	(void)state;
	struct admit *a = make(1);
	for (int i = 0; i < 100; i++)
		ASK(a, "g", "many", .work_ms = LARGE);
	struct admit_ticket *one = ASK(a, "g", "one", .work_ms = LARGE);
	assert_true(next(a) == one || next(a) == one);
	/* Nor do people who come and go hold up him. */
	int his = 0;
	for (int i = 0; i < 20; i++) {
		ASK(a, "g", i % 2 ? "odd" : "even", .work_ms = LARGE);
		his += strcmp(next(a)->user, "many") == 0;
	}
	assert_in_range(his, 6, 10);
	end(a);
}

/* By what they used, not by what they said or by the number of queries. */
static void groups_get_their_weights(void **state)
{
	(void)state;
	struct admit *a = make(2);
	int64_t used[2] = { 0, 0 };
	for (int i = 0; i < 1000; i++) {
		ASK(a, "light", "u", .work_ms = LARGE, .weight = 1);
		ASK(a, "heavy", "u", .work_ms = LARGE, .weight = 3);
	}
	for (int i = 0; i < 900; i++) {
		bool heavy = a->running.first->limits.weight == 3;
		used[heavy] += heavy ? 100 : 700;
		admit_used(a->running.first, heavy ? 100 : 700);
		(void)next(a);
	}
	assert_in_range(100 * used[1] / used[0], 280, 320);
	end(a);
}

static void what_runs_fits_into_memory(void **state)
{
	(void)state;
	struct admit *a = make(8);
	ASK(a, "g", "u", .bytes = 60LL * MB);
	ASK(a, "g", "u", .bytes = 30LL * MB);
	struct admit_ticket *huge = ASK(a, "g", "u", .bytes = 900LL * MB),
			    *behind = ASK(a, "g", "u", .bytes = MB);
	struct admit_load load;
	admit_get_load(a, &load);
	assert_int_equal(load.running, 2);
	assert_int_equal(load.required_bytes, 191LL * MB);
	(void)next(a);
	assert_true(huge->pending);
	assert_ptr_equal(next(a), huge);
	assert_ptr_equal(next(a), behind);
	end(a);
}

static void a_group_at_its_limit_holds_up_no_other(void **state)
{
	static const struct admit_limits limits[] = { { .bytes = 15LL * MB, .group_ppm = 200000 },
		                                      { .group_running = 1 },
		                                      { .cores = 1 } };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(limits); i++) {
		struct admit *a = make(4);
		struct admit_load load;
		assert_false(asked(a, "g", "u", limits[i], 0)->pending);
		struct admit_ticket *second = asked(a, "g", "u", limits[i], 0);
		assert_false(ASK(a, "other", "u", .work_ms = 5000)->pending);
		assert_true(second->pending);
		admit_get_load_of(a, 0, "g", &load);
		assert_int_equal(load.required_slots, limits[i].group_running ? 1 : 2);
		assert_ptr_equal(next(a), second);
		end(a);
	}
}

static void some_run_beside_the_slots(void **state)
{
	(void)state;
	struct admit *a = make(2);
	for (int i = 0; i < 5; i++)
		ASK(a, "g", "u", .work_ms = LARGE);
	struct admit_ticket *small = ASK(a, "g", "u", .work_ms = 5),
			    *second = ASK(a, "g", "u", .work_ms = 5);
	assert_true(!small->pending && second->pending);
	assert_int_equal(admit_task_begin(small, 1), ADMIT_TASK_GO);
	assert_int_equal(admit_task_begin(small, 2), ADMIT_TASK_GONE);
	admit_task_end(small, 1);
	admit_leave(small);
	assert_false(second->pending);
	assert_false(ASK(a, "own", "u", .cores = 1)->pending);
	assert_false(ASK(a, "g", "u", .unqueued = 1)->pending);
	assert_true(ASK(a, "g", "u", .unqueued = 1, .warehouse = 7)->pending);
	end(a);
}

static void background_queries_leave_half_to_others(void **state)
{
	(void)state;
	static const struct {
		int slots, mb, limit, running;
	} cases[] = {
		{ 2, 0, 0, 1 }, { 8, 0, 0, 4 }, { 8, 20, 0, 2 }, { 8, 60, 0, 1 }, { 8, 0, 4, 2 }
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct admit *a = make(cases[i].slots);
		struct admit_load load;
		for (int k = 0; k < 8; k++)
			ASK(a, "g", "u", .background = 1, .bytes = (int64_t)cases[i].mb * MB,
			    .all_running = cases[i].limit);
		admit_leave(a->running.first);
		admit_get_load(a, &load);
		assert_int_equal(load.running, cases[i].running);
		assert_int_equal(load.required_slots, cases[i].running);
		assert_false(ASK(a, "g", "u", .work_ms = LARGE, .bytes = 40LL * MB,
		                 .all_running = cases[i].limit)
		                     ->pending);
		ASK(a, "g", "u", .background = 1, .warehouse = 7);
		admit_get_load_of(a, 7, NULL, &load);
		assert_int_equal(load.required_slots, 1); /* a warehouse without CNs gets one */
		end(a);
	}
}

static void idle_backends_lend_half_of_their_slots(void **state)
{
	const struct admit_node nodes[] = {
		{ .id = 1, .cn = true, .slots = 1, .memory = 100LL * MB },
		{ .id = 2, .slots = 5, .memory = 100LL * MB }
	};
	const struct admit_limits scan = { .work_ms = LARGE, .borrow_ms = 60000 };
	struct admit_limits huge = scan, limited = scan;
	struct admit_load load;
	struct admit *a = make(1);
	(void)state;
	huge.bytes = 51LL * MB;
	limited.all_running = 1;
	admit_set_nodes(a, nodes, ARRAY_LEN(nodes));
	struct admit_ticket *running = asked(a, "g", "u", scan, 61);
	assert_false(admit_has_borrowed(running));
	running->queue->cn_granted_us -= 61 * 1000000LL;
	assert_true(asked(a, "g", "u", scan, 1)->pending);
	assert_true(asked(a, "g", "u", (struct admit_limits){ .work_ms = LARGE }, 61)->pending);
	assert_true(asked(a, "g", "u", huge, 61)->pending);
	assert_true(asked(a, "g", "u", limited, 61)->pending);
	struct admit_ticket *first = asked(a, "g", "u", scan, 61),
			    *second = asked(a, "g", "u", scan, 61),
			    *third = asked(a, "g", "u", scan, 61);
	assert_true(!first->pending && !second->pending && third->pending);
	assert_true(admit_has_borrowed(first) && admit_holds_node(first, 2));
	admit_get_load(a, &load);
	assert_int_equal(load.required_slots + load.held_back, 8);
	assert_int_equal(load.be.required_slots, 0);
	admit_leave(first);
	assert_false(third->pending);
	end(a);
}

static void a_moving_queue_borrows_later(void **state)
{
	const struct admit_node nodes[] = {
		{ .id = 1, .cn = true, .slots = 1, .memory = 100LL * MB },
		{ .id = 2, .slots = 5, .memory = 100LL * MB }
	};
	const struct admit_limits scan = { .work_ms = LARGE, .borrow_ms = 10000 };
	struct admit *a = make(1);
	(void)state;
	admit_set_nodes(a, nodes, ARRAY_LEN(nodes));
	assert_false(asked(a, "g", "u", scan, 0)->pending);
	struct admit_ticket *waiting = asked(a, "g", "u", scan, 11);
	assert_true(waiting->pending);
	assert_true(admit_has_borrowed(asked(a, "g", "u", scan, 51)));
	waiting->queue->cn_granted_us -= 11 * 1000000LL;
	admit_dispatch(a);
	assert_true(admit_has_borrowed(waiting));
	end(a);
}

static void history_averages_work_and_keeps_memory(void **state)
{
	(void)state;
	struct admit_history *h = admit_history_new();
	struct admit_cost cost;
	const uint64_t key = 12345;
	assert_false(admit_history_get(h, key, &cost));
	admit_history_put(h, key, (struct admit_cost){ .work_ms = 100 });
	admit_history_put(h, key, (struct admit_cost){ .work_ms = 300, .bytes = 400 });
	admit_history_put(h, key, (struct admit_cost){ .work_ms = 200 });
	assert_true(admit_history_get(h, key, &cost));
	assert_true(cost.work_ms == 200 && cost.bytes == 300);
	admit_history_free(h);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(short_ones_go_first_and_long_ones_age),
		cmocka_unit_test(a_lookup_overtakes_small_reports),
		cmocka_unit_test(a_query_is_overtaken_for_two_rounds),
		cmocka_unit_test(a_query_that_enters_again_keeps_its_place),
		cmocka_unit_test(waits_stay_in_proportion_under_any_load),
		cmocka_unit_test(a_new_cn_prefers_the_columns_that_it_has),
		cmocka_unit_test(a_cold_query_does_not_starve_while_the_warm_cn_is_busy),
		cmocka_unit_test(a_cn_is_new_for_five_minutes),
		cmocka_unit_test(a_cold_query_takes_no_short_slot),
		cmocka_unit_test(a_hundred_of_one_user_hold_up_nobody),
		cmocka_unit_test(groups_get_their_weights),
		cmocka_unit_test(what_runs_fits_into_memory),
		cmocka_unit_test(a_group_at_its_limit_holds_up_no_other),
		cmocka_unit_test(some_run_beside_the_slots),
		cmocka_unit_test(background_queries_leave_half_to_others),
		cmocka_unit_test(idle_backends_lend_half_of_their_slots),
		cmocka_unit_test(a_moving_queue_borrows_later),
		cmocka_unit_test(history_averages_work_and_keeps_memory),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
