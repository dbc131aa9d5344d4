/* Tier: not in make test-quick. */
/* Statistics of files that DuckDB wrote: exact where all rows are looked at, near where only some are. */
#include "engine/executor/output/stats.h"

#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/executor/task/parse.h"
#include "engine/executor/task/task.h"
#include "engine/common/exchange/format.h"
#include "engine/common/colstats/colstats.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static char dir[] = "/tmp/roost-stats-XXXXXX";
static struct duck *duck;

static int setup(void **state)
{
	(void)state;
	assert_non_null(mkdtemp(dir));
	_cleanup_json_ json_t *dirs = json_pack("[s]", dir);
	const struct duck_config config = { .memory_limit = 512 << 20, .threads = 2, .dirs = dirs };
	return duck_open(&config, &duck, NULL);
}

static int teardown(void **state)
{
	(void)state;
	duck_close(duck);
	return fd_rm_rf(dir, NULL);
}

static json_t *run(json_t *request /* stolen */)
{
	struct duck_task t = { 0 };
	json_t *reply = duck_task_run(duck, &t, request);
	duck_task_close(&t);
	json_decref(request);
	if (!data_get_bool(reply, "ok", false))
		fail_msg("%s", data_get_str(reply, "error.message"));
	return reply;
}

/* The rows of sql as a file of that kind; its path. */
static char *file_of(const char *sql, bool tablets, const json_t *columns)
{
	_cleanup_json_ json_t *ask = json_pack("{s:s, s:s}", "op", "serialize", "sql", sql);
	_cleanup_json_ json_t *parsed = NULL;
	_cleanup_buf_ struct buf text = BUF_INIT(1 << 24);
	static int files; /* a file that was attached stays so */
	char prefix[16];
	(void)snprintf(prefix, sizeof(prefix), "f%d-", files++);
	duck_parse(duck, ask, &text);
	assert_int_equal(data_json_parse(str_of(buf_cstr(&text)), &parsed, NULL), 0);
	json_t *output = json_pack("{s:s, s:s, s:s, s:O, s:i, s:[], s:[], s:i}", "kind",
	                           tablets ? "tablets" : "objects", "dir", dir, "prefix", prefix,
	                           "columns", columns, "rows_per_object", INT32_MAX, "distribution",
	                           "sort", "buckets", 1);
	_cleanup_json_ json_t *reply =
		run(json_pack("{s:O, s:[], s:o}", "ast", json_object_get(parsed, "ast"), "inputs",
	                      "output", output));
	const char *path = data_get_str(reply, tablets ? "rowsets.0.path" : "objects.0.path");
	assert_non_null(path);
	return xstrdup(path);
}

static struct colstats *colstats_of(const char *sql, bool tablets, const char *columns_text)
{
	_cleanup_json_ json_t *columns = NULL;
	struct err err = ERR_INIT;
	struct colstats *t = NULL;
	assert_int_equal(data_json_parse(str_of(columns_text), &columns, NULL), 0);
	autofree char *path = file_of(sql, tablets, columns), *sample = xasprintf("%s/sample", dir);
	json_t *input =
		json_pack("{s:s, s:s, s:O, s:[s]}", "name", "t", "kind",
	                  tablets ? "tablets" : "objects", "columns", columns, "files", path);
	_cleanup_json_ json_t *reply =
		run(json_pack("{s:[o], s:{s:s, s:s, s:s}}", "inputs", input, "output", "kind",
	                      "stats", "path", sample, "codec", "lz4"));
	if (colstats_from_json(reply, &t, &err) < 0)
		fail_msg("%s", err.msg);
	assert_true(colstats_is_of(t, columns));
	if (t->rows)
		assert_int_equal(fd_read_file(sample, &t->sample, NULL), 0);
	(void)unlink(path);
	return t;
}

static void near(const struct colstats *t, size_t column, double want, double off)
{
	double got = colstats_distinct(t, column, t->rows);
	if (fabs(got - want) > off * want)
		fail_msg("column %zu: %g distinct values for %g", column, got, want);
}

static uint64_t sample_rows(const struct colstats *t)
{
	_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
	assert_int_equal(xchg_reader_open_mem(t->sample.p, t->sample.len, &r, NULL), 0);
	return xchg_reader_rows(r);
}

#define COLUMNS                                                                              \
	"[{\"name\":\"a\",\"type\":\"BIGINT\"},{\"name\":\"b \\\"x\",\"type\":\"VARCHAR\"}," \
	"{\"name\":\"c\",\"type\":\"DECIMAL(10,2)\"},{\"name\":\"d\",\"type\":\"DATE\"},"    \
	"{\"name\":\"e\",\"type\":\"INTEGER\"}]"

static void all_rows_of_a_small_file(void **state)
{
	(void)state;
	for (int tablets = 0; tablets < 2; tablets++) {
		_cleanup_(colstats_freep) struct colstats *t = colstats_of(
			"SELECT i AS a, 'v' || (i % 10) AS \"b \"\"x\", CAST(i / 100 AS "
			"DECIMAL(10,2)) AS c, "
			"DATE '2020-01-01' + CAST(i % 366 AS INTEGER) AS d, "
			"CASE WHEN i % 4 = 0 THEN NULL ELSE 7 END AS e FROM range(5000) r(i)",
			tablets, COLUMNS);
		assert_int_equal(t->rows, 5000);
		assert_int_equal(t->seen, 5000);
		near(t, 0, 5000, 0.1);
		near(t, 1, 10, 0.01);
		near(t, 3, 366, 0.1);
		near(t, 4, 1, 0.01);
		assert_int_equal(t->columns[0].nulls, 0);
		assert_int_equal(t->columns[4].nulls, 1250);
		assert_string_equal(t->columns[0].min, "0");
		assert_string_equal(t->columns[0].max, "4999");
		assert_string_equal(t->columns[1].min, "v0");
		assert_string_equal(t->columns[1].max, "v9");
		assert_string_equal(t->columns[2].max, "49.99");
		assert_string_equal(t->columns[3].max, "2020-12-31");
		assert_int_equal(sample_rows(t), 1000);
	}
}

/* 2,000,000 rows, of which a quarter is read: a key, one with four rows each in a run, one of 1,000 values, the last row. */
static void some_rows_of_a_large_file(void **state)
{
	(void)state;
	for (int tablets = 0; tablets < 2; tablets++) {
		_cleanup_(colstats_freep) struct colstats *t = colstats_of(
			"SELECT i AS a, i // 4 AS b, hash(i) % 1000 AS c, hash(i) % 100000 AS d "
			"FROM range(2000000) r(i)",
			tablets,
			"[{\"name\":\"a\",\"type\":\"BIGINT\"},{\"name\":\"b\",\"type\":\"BIGINT\"}"
			","
			"{\"name\":\"c\",\"type\":\"INTEGER\"},{\"name\":\"d\",\"type\":"
			"\"INTEGER\"}]");
		assert_int_equal(t->rows, 2000000);
		assert_true(t->seen > 400000 && t->seen < 500000);
		near(t, 0, 2000000, 0.15);
		near(t, 1, 500000, 0.15);
		near(t, 2, 1000, 0.15);
		near(t, 3, 100000, 0.15);
		assert_string_equal(t->columns[0].max, "1999999");
		assert_int_equal(sample_rows(t), 1000);
	}
}

static void bounds_are_exact_for_each_type(void **state)
{
	static const char *const cases[][3] = {
		{ "TINYINT", "-128", "5" },
		{ "BIGINT", "-9223372036854775806", "-1" },
		{ "HUGEINT", "-3", "20" },
		{ "DECIMAL(4,1)", "-999.9", "0.0" },
		{ "DECIMAL(38,20)", "-0.00000000000000000001", "0.09000000000000000001" },
		{ "DECIMAL(38,2)", "1.50", "123456789012345678901234.56" },
		{ "DOUBLE", "-1.5", "2.25" },
		{ "BOOLEAN", "false", "true" },
		{ "DATE", "0001-01-01", "9999-12-31" },
		{ "TIMESTAMP", "1969-12-31 23:59:59.5", "2025-01-01 00:00:00" },
	};
	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_LEN(cases); i++) {
		const char *const *c = cases[i / 2];
		autofree char *sql = xasprintf("VALUES ('%s'), (NULL), ('%s')", c[2], c[1]);
		autofree char *columns = xasprintf("[{\"name\":\"a\",\"type\":\"%s\"}]", c[0]);
		_cleanup_(colstats_freep) struct colstats *t = colstats_of(sql, i % 2, columns);
		assert_string_equal(t->columns->min, c[1]);
		assert_string_equal(t->columns->max, c[2]);
	}
}

static void no_rows_and_nothing_but_null(void **state)
{
	static const char *const columns = "[{\"name\":\"a\",\"type\":\"VARCHAR\"}]";
	(void)state;
	_cleanup_(colstats_freep) struct colstats *t =
		colstats_of("SELECT CAST(NULL AS VARCHAR) AS a FROM range(3)", true, columns);
	assert_int_equal(t->rows, 3);
	assert_int_equal(t->columns[0].nulls, 3);
	assert_null(t->columns[0].min);
	assert_true(colstats_distinct(t, 0, 3) == 0);
	assert_int_equal(sample_rows(t), 3);
}

static void wide_rows_give_a_smaller_sample(void **state)
{
	(void)state;
	_cleanup_(colstats_freep) struct colstats *t =
		colstats_of("SELECT string_agg(CAST(hash(i * 1000 + k) AS VARCHAR), '') AS a FROM "
	                    "range(2000) r(i), range(1000) s(k) "
	                    "GROUP BY i",
	                    true, "[{\"name\":\"a\",\"type\":\"VARCHAR\"}]");
	assert_true(t->sample.len <= COLSTATS_SAMPLE_BYTES);
	assert_true(sample_rows(t) >= 10);
	assert_true(strlen(t->columns[0].max) <= COLSTATS_TEXT_MAX);
}

static void long_strings_are_cut_in_the_sample(void **state)
{
	(void)state;
	_cleanup_(colstats_freep) struct colstats *t =
		colstats_of("SELECT repeat('x', 1000000) || i AS a FROM range(60) r(i)", true,
	                    "[{\"name\":\"a\",\"type\":\"VARCHAR\"}]");
	assert_int_equal(sample_rows(t), 60);
	assert_true(t->sample.len < 10000);
}

/* A DOUBLE column leaves the whole file to DuckDB. */
static void direct_statistics_are_those_of_duckdb(void **state)
{
	static const char *const cases[][2] = {
		{ "BOOLEAN", "i % 3 = 0" },
		{ "TINYINT", "i % 200 - 100" },
		{ "SMALLINT", "i % 999 - 500" },
		{ "INTEGER", "i * 1000 - 7777" },
		{ "BIGINT", "(i - 50) * 12345678901" },
		{ "HUGEINT", "(i - 50) * 123456789012345678901234567" },
		{ "DECIMAL(4,2)", "(i % 90 - 45) * 0.01" },
		{ "DECIMAL(9,0)", "i - 9" },
		{ "DECIMAL(18,4)", "(i - 70) * 1.0025" },
		{ "DECIMAL(38,3)", "(i - 2) * 1234567890123456789012.5" },
		{ "DATE", "DATE '1969-12-01' + CAST(i AS INTEGER)" },
		{ "TIMESTAMP", "TIMESTAMP '1969-12-31 23:59:50' + to_milliseconds(i * 250)" },
		{ "VARCHAR", "repeat('ö', i % 90) || repeat('z', i % 7)" },
		{ "VARCHAR", "'v' || i * 7919 % 9001" },
		{ "VARCHAR", "md5(CAST(i AS VARCHAR))" },
		{ "VARCHAR", "CAST(NULL AS VARCHAR)" },
	};
	enum { MANY_ROWS = 40000, FEW_ROWS = 100 };
	(void)state;
	_cleanup_buf_ struct buf items = BUF_INIT(DUCK_SQL_MAX);
	_cleanup_buf_ struct buf types = BUF_INIT(DUCK_SQL_MAX);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		(void)buf_addf(&items, "%sif(i %% 11 = 0, NULL, %s)", i ? ", " : "", cases[i][1]);
		(void)buf_addf(&types, "%s{\"name\":\"c%zu\",\"type\":\"%s\"}", i ? "," : "", i,
		               cases[i][0]);
	}
	for (int run = 0; run < 4; run++) {
		const int rows = run < 2 ? FEW_ROWS : MANY_ROWS;
		autofree char *sql = xasprintf("SELECT %s FROM range(%d) r(i)", items.p, rows);
		autofree char *more = xasprintf("SELECT %s, 1 FROM range(%d) r(i)", items.p, rows);
		autofree char *columns = xasprintf("[%s]", types.p);
		autofree char *with_double =
			xasprintf("[%s,{\"name\":\"d\",\"type\":\"DOUBLE\"}]", types.p);
		_cleanup_(colstats_freep) struct colstats *direct =
			colstats_of(sql, run % 2, columns);
		_cleanup_(colstats_freep) struct colstats *general =
			colstats_of(more, run % 2, with_double);
		_cleanup_json_ json_t *actual = colstats_json(direct);
		_cleanup_json_ json_t *expected = colstats_json(general);
		assert_int_equal(direct->seen, general->seen);
		assert_int_equal(sample_rows(direct), sample_rows(general));
		DATA_EACH(column, json_object_get(actual, "columns"))
			if (!json_equal(column, json_array_get(json_object_get(expected, "columns"),
			                                       column_at)))
				fail_msg("run %d: the statistics of %s differ", run,
				         cases[column_at][0]);
	}
}

static void sampled_rows_are_whole_distinct_and_shuffled(void **state)
{
	enum { ROWS = 40000, FIRST = 100 };
	(void)state;
	_cleanup_(colstats_freep) struct colstats *t = colstats_of(
		"SELECT i, if(i % 3 = 0, NULL, CAST(i AS VARCHAR)) FROM range(40000) r(i)", true,
		"[{\"name\":\"a\",\"type\":\"BIGINT\"},{\"name\":\"b\",\"type\":\"VARCHAR\"}]");
	_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
	struct xchg_block block;
	size_t n = 0;
	assert_int_equal(xchg_reader_open_mem(t->sample.p, t->sample.len, &r, NULL), 0);
	assert_int_equal(xchg_reader_next(r, &block, NULL), 0);
	assert_int_equal(block.rows, COLSTATS_SAMPLE_ROWS);
	const struct xchg_column *columns = xchg_reader_columns(r, &n);
	autofree bool *seen = xcalloc(ROWS, sizeof(*seen));
	int late = 0;
	for (uint32_t row = 0; row < block.rows; row++) {
		_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SQL_MAX);
		const int64_t i = ((const int64_t *)(const void *)block.columns[0].data)[row];
		autofree char *expected = xasprintf("%lld", (long long)i);
		assert_int_equal(xchg_cell_text(&columns[1], &block.columns[1], row, &text),
		                 i % 3 != 0);
		assert_string_equal(buf_cstr(&text), i % 3 ? expected : "");
		assert_false(seen[i]);
		seen[i] = true;
		late += row < FIRST && i >= ROWS / 2;
	}
	assert_in_range(late, 15, 85); /* These are seven standard deviations. */
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(all_rows_of_a_small_file),
		cmocka_unit_test(some_rows_of_a_large_file),
		cmocka_unit_test(bounds_are_exact_for_each_type),
		cmocka_unit_test(no_rows_and_nothing_but_null),
		cmocka_unit_test(wide_rows_give_a_smaller_sample),
		cmocka_unit_test(direct_statistics_are_those_of_duckdb),
		cmocka_unit_test(sampled_rows_are_whole_distinct_and_shuffled),
		cmocka_unit_test(long_strings_are_cut_in_the_sample),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
