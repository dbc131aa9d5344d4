/* A write whose literals become parameters gives the same file, or the same error, as one that keeps them in its text. */
#include "engine/executor/task/literals.h"

#include "engine/common/exec/form.h"
#include "engine/common/exec/print.h"
#include "engine/executor/task/fixture.h"

static const char *const literals[] = {
	"0",          "1",
	"007",        "127",
	"2147483647", "2147483648",
	"-5",         "9223372036854775807",
	"0.1",        "9223372036854775808",
	"1.50",       "123456789012345.678",
	"00.25",      "1234567890.1234567891",
	".5",         "5.",
	"1e2",        "0.30000000000000004",
	"''",         "'it''s'",
	"'1'",        "'2026-01-31'",
	"'Köln'",     "'$1'",
	"NULL",       "true",
};

/* The values of v are compared, with their type. */
static const char *const shapes[] = {
	"SELECT ? AS v",
	"SELECT CAST(? AS DOUBLE) AS v",
	"SELECT CAST(? AS DECIMAL(9, 1)) AS v",
	"SELECT CAST(i AS TINYINT) + ? AS v FROM range(3) r(i)",
	"SELECT CAST(i AS DECIMAL(5, 2)) * ? AS v FROM range(3) r(i)",
	"SELECT -(?) AS v",
	"SELECT CAST(1 AS TINYINT) AS v UNION ALL SELECT ? AS v",
	"SELECT CAST('2026-01-31' AS DATE) AS v UNION ALL SELECT ? AS v",
	"SELECT CAST('2026-01-30' AS DATE) + CAST(i AS INTEGER) < ? AS v FROM range(3) r(i)",
	"SELECT CAST(i AS TINYINT) <= ? AS v FROM range(3) r(i)",
	"SELECT CAST(i AS FLOAT) / 10 = ? AS v FROM range(3) r(i)",
	"SELECT CAST(i / 10 AS DECIMAL(38, 36)) > ? AS v FROM range(3) r(i)",
	"SELECT CAST(i AS VARCHAR) = ? AS v FROM range(3) r(i)",
	"SELECT CAST(i AS BLOB) <> ? AS v FROM (SELECT '1') r(i)",
	"SELECT (i > 0) = ? AS v FROM range(3) r(i)",
	"SELECT CAST('2026-01-31' AS DATE) = ? AS v",
	"SELECT i AS v FROM range(3) r(i) WHERE i IN (?, 2) OR i BETWEEN ? AND 1",
	"SELECT i > ? AS v FROM range(3) r(i) GROUP BY i > ? ORDER BY 1 LIMIT 1",
};

struct outcome {
	char *result; /* The file's checksum, or the error. */
	char *statement;
};

static void outcome_clear(struct outcome *o)
{
	free(o->result);
	free(o->statement);
}

static struct outcome write_with(const char *shape, const char *literal, bool has_parameters)
{
	_cleanup_buf_ struct buf inner = BUF_INIT(DUCK_SQL_MAX);
	for (const char *at = shape; *at; at++)
		(void)(*at == '?' ? buf_adds(&inner, literal) : buf_addc(&inner, *at));
	autofree char *query =
		xasprintf("SELECT concat(typeof(v), ' ', v) AS a FROM (%s) AS q", inner.p);
	_cleanup_json_ json_t *ast = ast_of(query);
	json_t *form = exec_form(ast);
	json_t *found = has_parameters ? json_array() : NULL;
	autofree char *sql = exec_print_with_literals(ast, found);
	assert_non_null(sql);
	(void)json_object_set_new(form, "literals", found);
	_cleanup_json_ json_t *request = json_pack(
		"{s:s, s:o, s:[], s:{s:s, s:s, s:s, s:i, s:[s], s:[{s:s, s:s}]}}", "sql", sql,
		"form", form, "inputs", "output", "kind", "tablets", "dir", dir, "prefix", "l-",
		"buckets", 1, "sort", "a", "columns", "name", "a", "type", "VARCHAR");
	struct duck_task t = { 0 };
	_cleanup_json_ json_t *reply = duck_task_run(duck, &t, request);
	/* Roost's binder leaves DuckDB no mismatch of types to report, so the wording of that error may differ. */
	const char *error = data_text(reply, "error.message");
	error = str_starts(str_of(error), "Binder Error") ? "mismatch" : error;
	const struct outcome o = { xasprintf("%s%s", data_text(reply, "rowsets.0.crc"), error),
		                   xstrdup(t.fragment) };
	duck_task_close(&t);
	(void)unlink(data_text(reply, "rowsets.0.path"));
	return o;
}

static void parameters_change_no_result(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(shapes) * ARRAY_LEN(literals); i++) {
		const char *shape = shapes[i / ARRAY_LEN(literals)];
		const char *literal = literals[i % ARRAY_LEN(literals)];
		_cleanup_(outcome_clear) struct outcome plain = write_with(shape, literal, false);
		_cleanup_(outcome_clear) struct outcome reused = write_with(shape, literal, true);
		if (strcmp(plain.result, reused.result) != 0)
			fail_msg("%s gives %s, but %s gives %s", plain.statement, plain.result,
			         reused.statement, reused.result);
	}
}

static void other_values_have_the_same_statement(void **state)
{
	(void)state;
	static const char shape[] =
		"SELECT ? AS v FROM range(3) r(i) WHERE CAST(i AS VARCHAR) <> CAST(? AS VARCHAR)";
	static const char *const values[] = { "7", "12345678901", "2.75", "'text'" };
	_cleanup_(outcome_clear) struct outcome first = write_with(shape, values[0], true);
	for (size_t i = 1; i < ARRAY_LEN(values); i++) {
		_cleanup_(outcome_clear) struct outcome later = write_with(shape, values[i], true);
		assert_string_equal(first.statement, later.statement);
		assert_string_not_equal(first.result, later.result);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parameters_change_no_result),
		cmocka_unit_test(other_values_have_the_same_statement),
	};
	return cmocka_run_group_tests(tests, setup, teardown);
}
