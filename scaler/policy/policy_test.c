#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "lib/base/mem.h"
#include "scaler/policy/policy_fixture.h"

static void one_snapshot(void **state)
{
	(void)state;
	static const struct {
		const char *what;
		int64_t min, nodes, running, waiting;
		double wait_s, service_s;
		int64_t want;
		const char *says;
	} cases[] = {
		{ "nothing at all", 0, 0, 0, 0, 0, 0, 0, "idle" },
		{ "the floor", 2, 0, 0, 0, 0, 0, 2, "up: 0 of 2" },
		{ "a query waits, no node", 0, 0, 0, 1, 0.1, 0, 1, "queue" },
		{ "many wait, no node, unknown service time", 0, 0, 0, 9, 0.1, 0, 5, "queue" },
		{ "panic counts all of the queue", 0, 1, 2, 8, 2.1, 1, 5, "panic" },
		{ "short queries need their share only", 0, 1, 2, 8, 1.9, 1, 2, "queue" },
		{ "long queries count in full", 0, 1, 2, 8, 0.5, 60, 5, "queue" },
		{ "drains before a node could start", 0, 1, 2, 2, 0.1, 1, 1, "drains sooner" },
		{ "all run, nobody waits", 0, 2, 4, 0, 0, 1, 2, "steady" },
		{ "the ceiling", 0, 1, 2, 100, 3, 10, 10, "panic" },
		{ "what is there at the start stays", 0, 3, 0, 0, 0, 1, 3, "hold: 3 needed" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct policy_state s = { 0 };
		struct policy_decision d;
		struct source_limits l = limits;
		l.min = cases[i].min;
		struct source_snapshot one =
			snap(cases[i].nodes, cases[i].running, cases[i].waiting, cases[i].wait_s,
		             cases[i].service_s);
		policy_step(&l, &one, 1000000, &s, &d);
		if (d.desired != cases[i].want || !strstr(d.reason, cases[i].says))
			fail_msg("%s: %lld, %s", cases[i].what, (long long)d.desired, d.reason);
		assert_int_equal(d.active, cases[i].want > 0);
	}
}

static void a_queue_within_the_target_adds_no_node(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	step(&r, snap(1, 2, 2, 0.2, 0.5), 1500);
	assert_int_equal(r.d.desired, 1);
	step(&r, snap(1, 2, 4, 0.2, 0.5), 5000);
	assert_int_equal(r.d.desired, 1);
	assert_non_null(strstr(r.d.reason, "wait target"));
	step(&r, snap(1, 2, 16, 0.2, 0.5), 500);
	assert_true(r.d.desired >= 3);
}

static void down_after_the_window(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	step(&r, snap(3, 6, 0, 0, 10), 1000);
	step(&r, snap(3, 1, 0, 0, 10), 14000);
	assert_int_equal(r.d.desired, 3);
	assert_non_null(strstr(r.d.reason, "hold: 3 needed within the last 15 s"));
	step(&r, snap(3, 1, 0, 0, 10), 2500);
	assert_int_equal(r.d.desired, 1);
	step(&r, snap(1, 1, 0, 0, 10), 60000); /* runs something: not to zero */
	assert_int_equal(r.d.desired, 1);
	step(&r, snap(1, 0, 0, 0, 10), 14000);
	assert_int_equal(r.d.desired, 1);
	step(&r, snap(1, 0, 0, 0, 10), 3000);
	assert_int_equal(r.d.desired, 0);
	step(&r, snap(0, 0, 0, 0, 10), 3000);
	assert_string_equal(r.d.reason, "idle");
	assert_false(r.d.active);
}

/* StarRocks' default: an empty queue is no sign of rest. */
static void without_a_queue_running_queries_count(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot none = snap(0, 0, 0, 0, 0);
	none.unqueued = true;
	step(&r, none, 1000);
	assert_int_equal(r.d.desired, 1); /* a query without a node fails, and would ask for none */
	struct source_snapshot busy = snap(1, 7, 0, 0, 10);
	busy.unqueued = true;
	step(&r, busy, 1000);
	assert_int_equal(r.d.desired, 4);
	assert_non_null(strstr(r.d.reason, "query queue off; "));
	struct source_snapshot idle = snap(4, 0, 0, 0, 10);
	idle.unqueued = true;
	for (int64_t there = 4; there > 0; there--) {
		idle.nodes = idle.idle_nodes = there;
		step(&r, idle, 60000);
	}
	assert_int_equal(r.d.desired, 1);
	idle.unqueued = false; /* switched on: now somebody would wait */
	step(&r, idle, 60000);
	assert_int_equal(r.d.desired, 0);
	r.l.max = 0;
	step(&r, none, 1000);
	assert_int_equal(r.d.desired, 0);
}

static void busy_nodes_leave_only_if_the_fe_drains_them(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits }, starrocks = r;
	struct source_snapshot spread = snap(8, 8, 0, 0, 10); /* one task on each node */
	spread.idle_nodes = 0;
	step(&r, spread, 60000);
	assert_int_equal(r.d.desired, 4);
	spread.overcommits = true;
	step(&starrocks, spread, 60000);
	assert_int_equal(starrocks.d.desired, 8);
	assert_non_null(strstr(starrocks.d.reason, "every node runs something"));
	spread.idle_nodes = 1;
	step(&starrocks, spread, 500);
	assert_int_equal(starrocks.d.desired, 7);
}

static int64_t warehouse_after(double p95_s, int64_t idle_nodes)
{
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot spread = snap(8, 8, 0, 0, p95_s);
	spread.service_p95_s = p95_s;
	spread.idle_nodes = idle_nodes;
	spread.drains_briefly = true;
	step(&r, spread, 60000);
	return r.d.desired;
}

static void a_warehouse_keeps_the_nodes_of_long_statements(void **state)
{
	(void)state;
	assert_int_equal(warehouse_after(10, 0), 4);
	assert_int_equal(warehouse_after(600, 0), 8);
	assert_int_equal(warehouse_after(0, 0), 8); /* none has finished yet */
	assert_int_equal(warehouse_after(600, 2), 6);
}

static void a_gap_or_a_new_fe_takes_nothing(void **state)
{
	(void)state;
	for (int fresh_epoch = 0; fresh_epoch < 2; fresh_epoch++) {
		struct run r = { .now = 1000000, .l = limits };
		step(&r, snap(4, 8, 0, 0, 10), 20000);
		r.now += fresh_epoch ? 0 : 60000;
		struct source_snapshot empty = snap(0, 0, 0, 0, 0);
		empty.epoch = fresh_epoch ? 2 : 1;
		step(&r, empty, 14000);
		assert_int_equal(r.d.desired, 4);
		step(&r, empty, 2000);
		assert_int_equal(r.d.desired, 0);
	}
}

static void a_restart_keeps_what_was_ordered(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	r.l.replicas = 5;
	step(&r, snap(2, 0, 0, 0, 1), 14000);
	assert_int_equal(r.d.desired, 5);
	r.l.max = 3; /* the user's word counts at once */
	step(&r, snap(2, 0, 0, 0, 1), 500);
	assert_int_equal(r.d.desired, 3);
}

static void slow_starts_are_learnt(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	step(&r, snap(1, 2, 4, 3, 10), 100000); /* the nodes take 100 s */
	step(&r, snap(3, 6, 0, 0, 10), 1000);
	assert_true(r.s.start_ms > 40000);
	step(&r, snap(3, 6, 2, 1, 10), 500); /* drains in 3 s */
	assert_int_equal(r.d.desired, 3);
	step(&r, snap(3, 6, 2, 5, 10), 30000); /* it lasts, beyond the target */
	assert_int_equal(r.d.desired, 4);
}

/* What two busy nodes with a queue need where a node takes 100 s to come. */
static int64_t wanted(int64_t waiting, double service_s, double oldest_s)
{
	struct run r = { .now = 1000000, .l = limits };
	r.l.max = 100;
	step(&r, snap(2, 4, 0, 0, service_s), 500);
	r.s.start_ms = 100000;
	step(&r, snap(2, 4, waiting, 0.1, service_s), 600000);
	struct source_snapshot one = snap(2, 4, waiting, oldest_s, service_s);
	r.s.ordered = 0;
	policy_step(&r.l, &one, r.now, &r.s, &r.d);
	return r.s.ordered;
}

/* A queue that lasts without growing is a crowd, with an assumed think time of two service times. */
static void a_slow_start_is_weighed(void **state)
{
	(void)state;
	assert_int_equal(wanted(40, 2, 3), 2 + POLICY_FEW_NODES);
	assert_int_equal(wanted(40, 300, 3), 22); /* longer than two starts: all of it */
	assert_int_equal(wanted(400, 2, 3), 52);  /* 4 + 400 x 2 s / (2 + 2 + 4) s slots */
}

/* A single node more than needed stays longer, but not without load. */
static void a_spare_node_stays(void **state)
{
	(void)state;
	for (int running = 0; running < 2; running++) {
		struct run r = { .now = 1000000, .l = limits };
		step(&r, snap(2, 4, 0, 0, 10), 20000);
		assert_int_equal(r.d.desired, 2);
		step(&r, snap(2, running, 0, 0, 10), 20000);
		assert_int_equal(r.d.desired, running ? 2 : 0);
		step(&r, snap(2, running, 0, 0, 10), 15000 * POLICY_SPARE_WINDOWS);
		assert_int_equal(r.d.desired, running);
	}
}

/* Half of the queries are short, the rest make the work: the mean counts. */
static void the_mean_counts(void **state)
{
	(void)state;
	struct run a = { .now = 1000000, .l = limits }, b = a;
	struct source_snapshot one = snap(1, 2, 8, 1.9, 1);
	step(&a, one, 500);
	one.service_p95_s = 20;
	step(&b, one, 500);
	assert_int_equal(a.d.desired, 2);
	assert_int_equal(b.d.desired, 5);
}

static void same_inputs_same_bytes(void **state)
{
	(void)state;
	struct run a = { .now = 5, .l = limits }, b = { .now = 5, .l = limits };
	memset(&a.d, 1, sizeof(a.d));
	uint64_t seed = 42;
	for (int i = 0; i < 5000; i++) {
		seed = seed * 6364136223846793005u + 1442695040888963407u;
		struct source_snapshot one =
			snap((int64_t)(seed >> 60), (int64_t)(seed >> 33 & 7),
		             (int64_t)(seed >> 40 & 15), (double)(seed >> 50 & 7),
		             (double)(seed >> 20 & 3));
		step(&a, one, 500);
		step(&b, one, 500);
		assert_memory_equal(&a.d, &b.d, sizeof(a.d));
		assert_true(a.d.desired >= 0 && a.d.desired <= 10 && a.d.reason[0]);
	}
}

static void the_forecast_only_raises(void **state)
{
	(void)state;
	static const struct {
		const char *what;
		int64_t forecast, nodes, running, waiting;
		int64_t want;
		const char *says;
	} cases[] = {
		{ "raises from zero", 4, 0, 0, 0, 4, "forecast: prior days needed 4" },
		{ "not above the ceiling", 99, 0, 0, 0, 10, "forecast: prior days needed 10" },
		{ "less than the queue needs", 2, 1, 2, 8, 5, "queue" },
		{ "less than is there", 1, 3, 6, 0, 3, "steady" },
		{ "none", 0, 1, 2, 0, 1, "steady" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = { .now = 1000000, .l = limits };
		r.s.forecast = cases[i].forecast;
		step(&r, snap(cases[i].nodes, cases[i].running, cases[i].waiting, 0.5, 60), 500);
		if (r.d.desired != cases[i].want || !strstr(r.d.reason, cases[i].says))
			fail_msg("%s: %lld, %s", cases[i].what, (long long)r.d.desired, r.d.reason);
		assert_true(r.s.need <= r.d.desired);
	}
	/* It holds while it lasts, and is no need of its own when it has passed. */
	struct run r = { .now = 1000000, .l = limits };
	r.s.forecast = 3;
	step(&r, snap(3, 0, 0, 0, 1), 40000);
	assert_int_equal(r.d.desired, 3);
	assert_int_equal(r.s.need, 0);
	assert_string_equal(r.d.reason, "hold: prior days needed 3 nodes about now");
	r.s.forecast = 0;
	step(&r, snap(3, 0, 0, 0, 1), 500);
	assert_int_equal(r.d.desired, 0);
}

/* So do cycles; and where both speak, the higher one is named. */
static void cycles_only_raise(void **state)
{
	(void)state;
	static const struct {
		const char *what;
		int64_t cycle, forecast, nodes, running, waiting;
		int64_t want;
		const char *says;
	} cases[] = {
		{ "raises from zero", 4, 0, 0, 0, 0, 4,
		  "forecast: the last cycles of 60 min needed 4" },
		{ "not above the ceiling", 99, 0, 0, 0, 0, 10, "forecast: the last cycles" },
		{ "prior days need more", 3, 5, 0, 0, 0, 5, "forecast: prior days needed 5" },
		{ "less than the queue needs", 2, 0, 1, 2, 8, 5, "queue" },
		{ "less than is there", 1, 0, 3, 6, 0, 3, "steady" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = { .now = 1000000, .l = limits };
		r.s.cycle = cases[i].cycle;
		r.s.forecast = cases[i].forecast;
		r.s.period_min = 60;
		r.s.calm = cases[i].cycle + 1;
		step(&r, snap(cases[i].nodes, cases[i].running, cases[i].waiting, 0.5, 60), 500);
		if (r.d.desired != cases[i].want || !strstr(r.d.reason, cases[i].says))
			fail_msg("%s: %lld, %s", cases[i].what, (long long)r.d.desired, r.d.reason);
		assert_true(r.s.need <= r.d.desired);
	}
	struct run r = { .now = 1000000, .l = limits };
	r.s.cycle = 3;
	r.s.period_min = 60;
	r.s.calm = 4;
	step(&r, snap(3, 0, 0, 0, 1), 40000);
	assert_int_equal(r.d.desired, 3);
	assert_int_equal(r.s.need, 0); /* what is kept for later feeds no forecast of its own */
	assert_string_equal(r.d.reason, "hold: the last cycles of 60 min needed 3 nodes about now");
}

/* A lull that cycles foresee is not waited for the whole window; what runs and what the lull needs stays. */
static void a_lull_is_left_early(void **state)
{
	(void)state;
	static const struct {
		const char *what;
		int64_t calm, running, want;
	} cases[] = {
		{ "nothing is foreseen", 0, 0, 6 }, { "down to nothing", 1, 0, 0 },
		{ "down to three", 4, 0, 3 },       { "five of six are no lull", 6, 0, 6 },
		{ "nodes are in use", 1, 11, 6 },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = { .now = 1000000, .l = limits };
		step(&r, snap(6, 12, 0, 0, 10), 30000);
		r.s.period_min = 60;
		r.s.calm = cases[i].calm;
		step(&r, snap(6, cases[i].running, 0, 0, 10), 6000); /* the window: 15 s */
		if (r.d.desired != cases[i].want)
			fail_msg("%s: %lld, %s", cases[i].what, (long long)r.d.desired, r.d.reason);
	}
	struct run r = { .now = 1000000, .l = limits };
	step(&r, snap(6, 12, 0, 0, 10), 30000);
	r.s.period_min = 60;
	r.s.calm = 3; /* two nodes: less than 0.6 of four */
	step(&r, snap(6, 0, 0, 0, 10), 4000);
	assert_int_equal(r.d.desired, 2);
	step(&r, snap(2, 0, 0, 0, 10), 6000); /* the whole window does not bring them back */
	assert_int_equal(r.d.desired, 2);
}

/* What the cycles need again within minutes is not taken, however long the quiet; one node less than they need is held
 * no longer than the window says, and neither is anything when the cycles have ended. */
static void what_cycles_need_soon_is_kept(void **state)
{
	(void)state;
	static const struct {
		const char *what;
		int64_t calm, want;
		const char *says;
	} cases[] = {
		{ "all of them", 7, 6,
		  "hold: the last cycles of 60 min needed 6 nodes within minutes" },
		{ "more than there are", 11, 6, "hold: the last cycles of 60 min needed 10 nodes" },
		{ "one less", 6, 5, "down: at most 1 needed" },
		{ "no cycle", 0, 1, "down: at most 1 needed" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct run r = { .now = 1000000, .l = limits };
		step(&r, snap(6, 12, 0, 0, 10), 30000);
		r.s.period_min = cases[i].calm ? 60 : 0;
		r.s.calm = cases[i].calm;
		step(&r, snap(6, 1, 0, 0, 10), 15500);
		if (r.d.desired != cases[i].want || !strstr(r.d.reason, cases[i].says))
			fail_msg("%s: %lld, %s", cases[i].what, (long long)r.d.desired, r.d.reason);
		r.s.calm = 0;
		step(&r, snap(6, 1, 0, 0, 10), 2500);
		assert_true(r.d.desired < 6);
	}
}

/* A node that is wanted again soon after one was taken should have stayed: the next is taken later. */
static void a_missed_node_is_kept(void **state)
{
	(void)state;
	for (int soon = 0; soon < 2; soon++) {
		struct run r = { .now = 1000000, .l = limits };
		step(&r, snap(9, 18, 0, 0, 10), 20000);
		step(&r, snap(9, 8, 0, 0, 10), 18000);
		assert_int_equal(r.d.desired, 4);
		step(&r, snap(4, 8, 0, 0, 10), soon ? 30000 : 90000); /* four windows: 60 s */
		step(&r, snap(4, 8, 4, 3, 10), 500);
		assert_int_equal(r.d.desired, 6);
		step(&r, snap(6, 12, 0, 0, 10), 2000);
		step(&r, snap(6, 8, 0, 0, 10), 25000);
		assert_int_equal(r.d.desired, soon ? 6 : 5);
		if (soon)
			assert_non_null(strstr(r.d.reason, "hold: the last node taken was missed"));
		step(&r, snap(6, 8, 0, 0, 10), POLICY_KEPT_WINDOWS * 15000);
		assert_int_equal(r.d.desired, 4);
	}
}

/* Ten seconds of a queue say what it grows by as well as a minute does. */
static void a_young_queue_is_believed(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	r.l.max = 100;
	step(&r, snap(2, 4, 0, 0, 2), 500);
	r.s.start_ms = 100000;
	for (int i = 1; i <= 20; i++) /* ten slots a second, of 2 s: twenty slots busy */
		step(&r, snap(2, 4, 5 * i, 31, 2), 500);
	assert_true(r.d.desired >= 12); /* more if they are a crowd */
}

static void warmth_is_learnt(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot cold = snap(3, 2, 4, 3, 10);
	step(&r, snap(1, 2, 4, 3, 10), 1000);
	step(&r, cold, 30000); /* joined, and nothing runs there yet */
	assert_true(r.s.start_ms < 2000 && r.s.warm_ms == 0);
	step(&r, snap(3, 6, 0, 0, 10), 500);
	assert_true(r.s.warm_ms > 14000 && r.s.warm_ms < 16000);
	int64_t warm = r.s.warm_ms;
	step(&r, snap(3, 6, 2, 1, 10), 500); /* drains in 3 s: sooner than a node is warm */
	assert_int_equal(r.d.desired, 4 - 1);
	assert_non_null(strstr(r.d.reason, "drains sooner"));
	assert_int_equal(r.s.warm_ms, warm);
}

static void headroom_adds_nodes_under_load_only(void **state)
{
	(void)state;
	struct source_limits l = limits;
	struct policy_state s = { 0 };
	struct policy_decision d;
	struct source_snapshot one = snap(5, 9, 0, 0, 1);
	l.headroom = 2;
	policy_step(&l, &one, 1000000, &s, &d);
	assert_int_equal(d.desired, 8); /* 9 + 2 * 3 slots */
	assert_non_null(strstr(d.reason, "headroom"));
	for (int64_t now = 1000500; now < 1200000; now += 500) {
		one = snap(d.desired, 0, 0, 0, 1);
		policy_step(&l, &one, now, &s, &d);
	}
	assert_int_equal(d.desired, 0);
}

/* All eight slots are taken for a moment every five seconds, with a query behind them. */
static int64_t after_peaks(double service_s, bool overcommits)
{
	struct run r = { .now = 1000000, .l = limits };
	struct source_snapshot peak = snap(4, 8, 1, 0.1, service_s);
	peak.overcommits = overcommits;
	step(&r, snap(4, 1, 0, 0, service_s), 500);
	for (int i = 0; i < 40; i++) {
		step(&r, peak, 500);
		step(&r, snap(4, 1, 0, 0, service_s), 4500);
	}
	return r.d.desired;
}

/* While BEs do the work of missing CNs, queries ask for slots without waiting. */
static void short_queries_without_slots_count_at_once(void **state)
{
	(void)state;
	struct run r = { .now = 1000000, .l = limits };
	step(&r, snap(0, 0, 0, 0, 0.2), 500);
	step(&r, snap(0, 8, 0, 0, 0.2), 500);
	assert_int_equal(r.d.desired, 4);
}

static void peaks_of_short_queries_hold_no_node(void **state)
{
	(void)state;
	assert_int_equal(after_peaks(0.2, false), 2);
	assert_int_equal(after_peaks(0.2, true), 4);
	assert_int_equal(after_peaks(4, false), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(one_snapshot),
		cmocka_unit_test(a_queue_within_the_target_adds_no_node),
		cmocka_unit_test(down_after_the_window),
		cmocka_unit_test(without_a_queue_running_queries_count),
		cmocka_unit_test(busy_nodes_leave_only_if_the_fe_drains_them),
		cmocka_unit_test(a_warehouse_keeps_the_nodes_of_long_statements),
		cmocka_unit_test(a_gap_or_a_new_fe_takes_nothing),
		cmocka_unit_test(a_restart_keeps_what_was_ordered),
		cmocka_unit_test(slow_starts_are_learnt),
		cmocka_unit_test(a_slow_start_is_weighed),
		cmocka_unit_test(a_spare_node_stays),
		cmocka_unit_test(the_mean_counts),
		cmocka_unit_test(same_inputs_same_bytes),
		cmocka_unit_test(the_forecast_only_raises),
		cmocka_unit_test(cycles_only_raise),
		cmocka_unit_test(a_lull_is_left_early),
		cmocka_unit_test(what_cycles_need_soon_is_kept),
		cmocka_unit_test(a_missed_node_is_kept),
		cmocka_unit_test(a_young_queue_is_believed),
		cmocka_unit_test(headroom_adds_nodes_under_load_only),
		cmocka_unit_test(peaks_of_short_queries_hold_no_node),
		cmocka_unit_test(short_queries_without_slots_count_at_once),
		cmocka_unit_test(warmth_is_learnt),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
