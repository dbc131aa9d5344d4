/* Tier: not in make test-quick. */
#include "engine/executor/task/fixture.h"
#include "engine/executor/input/prepared.h"
#include "lib/base/clock.h"
#include "lib/data/base64.h"

static char *path;

static int setup_table(void **state)
{
	int rc = setup(state);
	json_t *columns =
		json_pack("[{s:s,s:s}, {s:s,s:s}, {s:s,s:s}]", "name", "k", "type", "BIGINT",
	                  "name", "v", "type", "VARCHAR", "name", "s", "type", "TINYINT");
	_cleanup_json_ json_t *reply =
		run_ok("SELECT range, 'v' || range, range % 10 FROM range(300)", NULL,
	               json_pack("{s:s, s:s, s:s, s:o, s:[s], s:i}", "kind", "tablets", "dir", dir,
	                         "prefix", "ready", "columns", columns, "distribution", "k",
	                         "buckets", 1));
	path = xstrdup(data_get_str(reply, "rowsets.0.path"));
	return rc;
}

static int teardown_table(void **state)
{
	free(path);
	return teardown(state);
}

/* The input has the columns in another order than the rowset. */
static json_t *request_of(const char *sql, const char *kept, json_t *values)
{
	return json_pack(
		"{s:s, s:{s:s, s:o}, s:[{s:s, s:s, s:[{s:s,s:s}, {s:s,s:s}, {s:s,s:s}], s:[s]}], "
		"s:o}",
		"sql", sql, "kept", "sql", kept, "values", values, "inputs", "name", "t", "kind",
		"tablets", "columns", "name", "v", "type", "VARCHAR", "name", "k", "type", "BIGINT",
		"name", "s", "type", "TINYINT", "files", path, "output",
		to_exchange("ready", 1, NULL));
}

/* The rows of sql, which comes with what is kept of it; the words of its failure. */
static char *ask(const char *sql, const char *kept, json_t *values)
{
	_cleanup_json_ json_t *request = request_of(sql, kept, values);
	struct duck_task t = { 0 };
	_cleanup_json_ json_t *reply = duck_task_run(duck, &t, request);
	duck_task_close(&t);
	return data_get_bool(reply, "ok", false) ? text_of("ready")
	                                         : xstrdup(data_get_str(reply, "error.message"));
}

static void expect_rows(const char *sql, const char *kept, json_t *values, const char *rows)
{
	autofree char *text = ask(sql, kept, values);
	assert_string_equal(text, rows);
}

/* What is kept says 'ready' where the text says 'plain', so that one sees which of them ran. */
static void values_of_the_same_kind_run_without_a_plan(void **state)
{
	static const char plain[] = "SELECT 'plain' FROM t WHERE k = 5";
	static const struct {
		const char *condition, *values, *rows;
	} cases[] = {
		{ "k = ?", "[5]", "ready|v5\n" },
		{ "k = ?", "[299]", "ready|v299\n" },
		{ "k = ?", "[300]", "" },
		{ "(k = ?)", "[6]", "ready|v6\n" }, /* no new names for columns */
		{ "v = ? AND k < ?", "[\"v7\", 8]", "ready|v7\n" },
		{ "v = ? AND k < ?", "[\"v7\", 7]", "" },
		{ "s = ? AND k < ?", "[3, 10]", "ready|v3\n" },
		{ "s = ?", "[300]", "plain\n" },   /* no TINYINT */
		{ "v = ?", "[7]", "plain\n" },     /* a text that is compared as a number */
		{ "k = ?", "[\"7\"]", "plain\n" }, /* and the other way round */
		{ "k = ?", "[7, 8]", "plain\n" },  /* one too many */
		{ "k = ? AND ? = ?", "[7, 1, 1]", "plain\n" },
		{ "no_column = ?", "[7]", "plain\n" },
		{ "k = ? AND CAST(v AS INT) = 3", "[7]", "plain\n" }, /* its error is not told */
	};
	(void)state;
	for (int round = 0; round < 2; round++)
		for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
			autofree char *kept =
				xasprintf("SELECT 'ready', v FROM t WHERE %s", cases[i].condition);
			expect_rows(plain, kept, json_loads(cases[i].values, 0, NULL),
			            cases[i].rows);
		}
	/* One for each condition, and that of duck_prepared_call(). */
	assert_int_equal(duck_prepared_count(duck->ready), 10);
}

static void the_oldest_make_room(void **state)
{
	(void)state;
	for (int i = 0; i < DUCK_PREPARED_MAX + 20; i++) {
		autofree char *kept = xasprintf("SELECT max(k) + %d FROM t", i);
		autofree char *rows = xasprintf("%d\n", 299 + i);
		expect_rows("SELECT 1 FROM t", kept, json_array(), rows);
	}
	assert_int_equal(duck_prepared_count(duck->ready), DUCK_PREPARED_MAX);
}

static void *ask_often(void *arg)
{
	struct err err = ERR_INIT;
	for (int i = 0; i < 50; i++) {
		struct duck_session s = { .duck = duck, .optimizers = "" };
		struct duck_task t = { .session = s };
		autofree char *out = xasprintf("%s/many-%p", dir, arg);
		_cleanup_json_ json_t *request = json_pack(
			"{s:s, s:{s:s, s:[i]}, s:[{s:s, s:s, s:[{s:s,s:s}], s:[s]}], s:{s:s, s:s, "
			"s:i}}",
			"sql", "SELECT -1 FROM t", "kept", "sql", "SELECT k FROM t WHERE k = ?",
			"values", i, "inputs", "name", "t", "kind", "tablets", "columns", "name",
			"k", "type", "BIGINT", "files", path, "output", "kind", "exchange", "path",
			out, "inline", 4096);
		_cleanup_json_ json_t *reply = duck_task_run(duck, &t, request);
		duck_task_close(&t);
		_cleanup_buf_ struct buf data = BUF_INIT(4096);
		assert_int_equal(data_base64_decode(str_of(data_get_str(reply, "data")), &data), 0);
		_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
		size_t len = data.len;
		struct xchg_block b;
		assert_int_equal(xchg_reader_open_taken(buf_take(&data), len, &r, &err), 0);
		assert_int_equal(xchg_reader_next(r, &b, &err), 0);
		assert_int_equal(((const int64_t *)(const void *)b.columns[0].data)[0], i);
	}
	return NULL;
}

static void tasks_at_once_have_statements_of_their_own(void **state)
{
	enum { AT_ONCE = 6 };
	pthread_t threads[AT_ONCE];
	char names[AT_ONCE];
	(void)state;
	for (int i = 0; i < AT_ONCE; i++)
		assert_int_equal(pthread_create(&threads[i], NULL, ask_often, &names[i]), 0);
	for (int i = 0; i < AT_ONCE; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
}

struct slow {
	struct duck_task task;
	json_t *request, *reply;
	atomic_bool done;
};

static void *run_slow(void *arg)
{
	struct slow *s = arg;
	s->reply = duck_task_run(duck, &s->task, s->request);
	atomic_store(&s->done, true);
	return NULL;
}

static void a_cancel_reaches_what_was_planned(void **state)
{
	static const char kept[] = "SELECT count(r) FROM (SELECT k AS a FROM t WHERE k = ?) AS s, "
				   "range(a * 1000000000000) AS x(r)";
	struct slow s = { 0 };
	pthread_t thread;
	(void)state;
	s.request = request_of("SELECT 'plain' FROM t", kept, json_pack("[i]", 1));
	assert_int_equal(pthread_create(&thread, NULL, run_slow, &s), 0);
	clock_sleep_ms(100);
	while (!atomic_load(&s.done)) {
		duck_task_cancel(&s.task);
		clock_sleep_ms(5);
	}
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_string_equal(data_get_str(s.reply, "error.code"), RPC_E_CANCELLED);
	duck_task_close(&s.task);
	json_decref(s.reply);
	json_decref(s.request);
	expect_rows("SELECT 'plain' FROM t", kept, json_pack("[i]", 0), "0\n");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(values_of_the_same_kind_run_without_a_plan),
		cmocka_unit_test(the_oldest_make_room),
		cmocka_unit_test(tasks_at_once_have_statements_of_their_own),
		cmocka_unit_test(a_cancel_reaches_what_was_planned),
	};
	return cmocka_run_group_tests_name("engine/executor/input/prepared", tests, setup_table,
	                                   teardown_table);
}
