#include "engine/executor/db/meter.h"

#include "engine/executor/task/fixture.h"
#include "lib/base/clock.h"

static void count_poll(void *polls)
{
	++*(atomic_int *)polls;
}

static int64_t queued_blocks(struct duck_session *s)
{
	const char *sql = "SELECT sum(total_insertions) FROM duckdb_eviction_queues()";
	int64_t n = 0;
	assert_int_equal(duck_number(s, sql, &n, &(struct err)ERR_INIT), 0);
	return n;
}

static void polling_adds_nothing_to_the_eviction_queues(void **state)
{
	_cleanup_(duck_session_close) struct duck_session s = { 0 };
	struct err err = ERR_INIT;
	struct duck_meter *meter = NULL;
	atomic_int polls = 0;
	struct duck_usage usage = { .cpu_limit_us = 1, .over = count_poll, .arg = &polls };
	(void)state;
	assert_int_equal(duck_session_open(duck, &s, &err), 0);
	assert_int_equal(duck_run(&s, "CREATE TABLE t AS FROM range(10000)", &err), 0);
	const int64_t before = queued_blocks(&s);
	assert_int_equal(duck_meter_start(duck, &meter, &err), 0);
	duck_meter_begin(meter, &usage);
	while (polls < 2)
		clock_sleep_ms(10);
	duck_meter_end(meter, &usage);
	duck_meter_stop(meter);
	assert_true(usage.bytes > 0);
	assert_int_equal(queued_blocks(&s), before);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(polling_adds_nothing_to_the_eviction_queues),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
