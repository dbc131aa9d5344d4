#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#include "engine/scheduler/profile/profile.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static int setup(void **state)
{
	*state = profile_open(PROFILE_RETAINED_MAX);
	return 0;
}

static int teardown(void **state)
{
	profile_close(*state);
	return 0;
}

static struct profile_run a_run(const char *id, const char *sql)
{
	return (struct profile_run){
		.query_id = id, .user = "root", .db = "d", .sql = str_of(sql)
	};
}

static json_t *two_stages(void)
{
	return json_pack("[{s:s, s:i, s:i}, {s:s, s:i, s:i}]", "name", "scan", "tasks", 3, "done",
	                 0, "name", "final", "tasks", 1, "done", 0);
}

/* One query from begin to end, kept. */
static void pass(struct profiles *p, const char *id, const char *sql, struct profile_end end)
{
	struct profile_run r = a_run(id, sql);
	profile_begin(p, &r);
	end.keep = true;
	profile_end(p, &r, &end);
}

static json_t *get(struct profiles *p, const char *id)
{
	struct err err = ERR_INIT;
	json_t *j = NULL;
	autofree char *text = profile_text(p, id);
	if (text)
		assert_int_equal(data_json_parse(str_of(text), &j, &err), 0);
	return j;
}

static void a_query_is_seen_while_it_runs_and_after(void **state)
{
	struct profile_row rows[4];
	struct profile_run r = a_run("00ff", "SELECT 1");
	const size_t done[] = { 2, 0 };
	profile_begin(*state, &r);
	assert_int_equal(profile_list(*state, PROFILE_ENDED, rows, 4), 0);
	assert_int_equal(profile_list(*state, PROFILE_LIVE, rows, 4), 1);
	assert_string_equal(rows[0].state, "Planning");
	assert_int_equal(rows[0].tasks, 0);
	profile_enter(&r, PROFILE_RUNNING);
	profile_progress(*state, &r, done, 2); /* without a plan: nothing to tell */
	profile_set_stages(*state, &r, two_stages());
	profile_progress(*state, &r, done, 2);
	assert_int_equal(profile_list(*state, PROFILE_LIVE | PROFILE_ENDED, rows, 4), 1);
	assert_string_equal(rows[0].state, "Running");
	assert_int_equal(rows[0].done, 2);
	assert_int_equal(rows[0].tasks, 4);
	_cleanup_json_ json_t *live = get(*state, "00-ff");
	assert_int_equal(data_get_int(live, "stages.0.done", -1), 2);
	assert_null(data_get(live, "error"));
	struct profile_end end = {
		.keep = true, .error = "no memory", .fallback = "a reason", .stages = two_stages()
	};
	profile_end(*state, &r, &end);
	assert_int_equal(profile_list(*state, PROFILE_LIVE, rows, 4), 0);
	assert_int_equal(profile_list(*state, PROFILE_ENDED, rows, 4), 1);
	assert_string_equal(rows[0].state, "Error");
	_cleanup_json_ json_t *ended = get(*state, "00ff");
	assert_string_equal(data_get_str(ended, "error"), "no memory");
	assert_string_equal(data_get_str(ended, "fallback"), "a reason");
	assert_string_equal(data_get_str(ended, "sql"), "SELECT 1");
	assert_int_equal(json_array_size(data_get(ended, "stages")), 2);
	assert_null(get(*state, "00fe"));
}

static void the_oldest_go_first(void **state)
{
	enum { MORE = 7 };
	char id[PROFILE_ID_MAX];
	for (int i = 0; i < PROFILE_RETAINED_MAX + MORE; i++) {
		(void)snprintf(id, sizeof(id), "%032d", i);
		pass(*state, id, "SELECT 1", (struct profile_end){ 0 });
	}
	autofree struct profile_row *rows = xcalloc(PROFILE_RETAINED_MAX + MORE, sizeof(*rows));
	assert_int_equal(profile_list(*state, PROFILE_ENDED, rows, PROFILE_RETAINED_MAX + MORE),
	                 PROFILE_RETAINED_MAX);
	assert_string_equal(rows[0].query_id, id);
	(void)snprintf(id, sizeof(id), "%032d", MORE);
	assert_string_equal(rows[PROFILE_RETAINED_MAX - 1].query_id, id);
}

static void they_have_a_maximum_of_memory(void **state)
{
	enum { LARGE = 1024 * 1024, MANY = 2 * PROFILE_BYTES_MAX / LARGE };
	autofree char *reason = xcalloc(LARGE + 1, 1);
	memset(reason, 'r', LARGE);
	char id[PROFILE_ID_MAX];
	for (int i = 0; i < MANY; i++) {
		(void)snprintf(id, sizeof(id), "%032d", i);
		pass(*state, id, "SELECT 1",
		     (struct profile_end){ .stages = json_pack("[{s:s}]", "reason", reason) });
	}
	struct profile_row rows[MANY];
	size_t n = profile_list(*state, PROFILE_ENDED, rows, MANY);
	assert_true(n >= MANY / 2 - 2 && n < MANY / 2);
	assert_string_equal(rows[0].query_id, id);
}

static void put_umlaut(char *at)
{
	at[0] = '\xc3';
	at[1] = '\xa4';
}

static void any_text_gives_json(void **state)
{
	static char cut[PROFILE_SQL_MAX + 2], row[200];
	memset(cut, 'x', sizeof(cut) - 1);
	put_umlaut(cut + PROFILE_SQL_MAX - 1);
	memset(row, 'x', sizeof(row) - 1);
	put_umlaut(row + sizeof(((struct profile_row *)0)->sql) - 2);
	static const struct {
		const char *sql;
		size_t len;
	} cases[] = { { cut, PROFILE_SQL_MAX - 1 },
		      { row, sizeof(row) - 1 },
		      { "SELECT '\xe4\xff'", 11 },
		      { "", 0 } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct profile_row shown;
		pass(*state, "aa", cases[i].sql, (struct profile_end){ .error = "\xff" });
		assert_int_equal(profile_list(*state, PROFILE_ENDED, &shown, 1), 1);
		_cleanup_json_ json_t *head = json_string(shown.sql);
		assert_non_null(head);
		autofree char *text = profile_text(*state, "aa");
		assert_non_null(text);
		/* The newest comes first. */
		_cleanup_json_ json_t *j = get(*state, "aa");
		assert_int_equal(strlen(data_get_str(j, "sql")), cases[i].len);
	}
}

static void reasons_are_counted_up_to_a_number(void **state)
{
	struct profile_fallback all[PROFILE_FALLBACKS_MAX];
	for (int i = 0; i < 3 * PROFILE_FALLBACKS_MAX; i++) {
		autofree char *reason = xasprintf("reason %d", i / 2);
		struct profile_run r = a_run("aa", "SELECT 1");
		profile_begin(*state, &r);
		profile_end(*state, &r, &(struct profile_end){ .fallback = reason });
	}
	uint64_t sum = 0;
	assert_int_equal(profile_fallbacks(*state, all), PROFILE_FALLBACKS_MAX);
	for (size_t i = 0; i < PROFILE_FALLBACKS_MAX; i++)
		sum += all[i].queries;
	assert_int_equal(sum, 3 * PROFILE_FALLBACKS_MAX);
	assert_int_equal(all[0].queries, 2);
	assert_string_equal(all[PROFILE_FALLBACKS_MAX - 1].reason, "other");
	assert_int_equal(profile_list(*state, PROFILE_ENDED, &(struct profile_row){ 0 }, 1), 0);
}

/* Sessions come and go while others look; the sanitizers judge. */
static void *query(void *arg)
{
	for (int i = 0; i < 300; i++) {
		struct profile_run r = a_run("aa", "SELECT 1");
		const size_t done[] = { 1, 0 };
		profile_begin(arg, &r);
		profile_set_stages(arg, &r, two_stages());
		profile_enter(&r, PROFILE_RUNNING);
		profile_progress(arg, &r, done, 2);
		profile_end(arg, &r,
		            &(struct profile_end){ .keep = i % 2 == 0, .stages = two_stages() });
	}
	return NULL;
}

static void sessions_and_watchers_do_not_meet(void **state)
{
	pthread_t threads[3];
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_create(&threads[i], NULL, query, *state), 0);
	for (int i = 0; i < 300; i++) {
		struct profile_row rows[8];
		assert_true(profile_list(*state, PROFILE_LIVE, rows, 8) <= ARRAY_LEN(threads));
		free(profile_text(*state, "aa"));
	}
	for (size_t i = 0; i < ARRAY_LEN(threads); i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
	struct profile_row row;
	assert_int_equal(profile_list(*state, PROFILE_LIVE, &row, 1), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(a_query_is_seen_while_it_runs_and_after, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(the_oldest_go_first, setup, teardown),
		cmocka_unit_test_setup_teardown(they_have_a_maximum_of_memory, setup, teardown),
		cmocka_unit_test_setup_teardown(any_text_gives_json, setup, teardown),
		cmocka_unit_test_setup_teardown(reasons_are_counted_up_to_a_number, setup,
		                                teardown),
		cmocka_unit_test_setup_teardown(sessions_and_watchers_do_not_meet, setup, teardown),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
