/* Test fixture: a DuckDB in a temporary directory, its tasks, and their rows as text.
 *
 * Thread: the test's. Include it into one test file only. */
#ifndef ROOST_ENGINE_EXECUTOR_TASK_FIXTURE_H
#define ROOST_ENGINE_EXECUTOR_TASK_FIXTURE_H

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "engine/executor/db/attach.h"
#include "engine/executor/task/parse.h"
#include "engine/executor/task/task.h"
#include "engine/common/exchange/format.h"
#include "engine/common/rpc.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

/* DuckDB is not instrumented: what the thread sanitizer says of its insides is not so. */
const char *__tsan_default_options(void);
const char *__tsan_default_options(void)
{
	return "ignore_noninstrumented_modules=1";
}

/* Not every test needs them all. */
#define MAYBE __attribute__((unused)) static

static char dir[] = "/tmp/roost-duck-XXXXXX";
static struct duck *duck;

static int setup(void **state)
{
	(void)state;
	struct err err = ERR_INIT;
	assert_non_null(mkdtemp(dir));
	autofree char *temp = xasprintf("%s/temp", dir);
	_cleanup_json_ json_t *dirs = json_pack("[s]", dir);
	struct duck_config config = { .memory_limit = 256 << 20,
		                      .temp_limit = 1 << 30,
		                      .threads = 2,
		                      .group = "default_wg",
		                      .temp_dir = temp,
		                      .dirs = dirs };
	int rc = duck_open(&config, &duck, &err);
	if (rc < 0)
		print_error("%s\n", err.msg);
	return rc;
}

static int teardown(void **state)
{
	(void)state;
	struct err err = ERR_INIT;
	duck_close(duck);
	return fd_rm_rf(dir, &err);
}

static json_t *parsed(const char *sql)
{
	_cleanup_json_ json_t *request =
		json_pack("{s:i, s:s, s:s}", "id", 1, "op", "serialize", "sql", sql);
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 24);
	duck_parse(duck, request, &out);
	json_error_t why;
	json_t *reply = json_loads(buf_cstr(&out), 0, &why);
	if (!reply)
		print_error("%s: %s\n", why.text, buf_cstr(&out));
	assert_non_null(reply);
	return reply;
}

static json_t *ast_of(const char *sql)
{
	_cleanup_json_ json_t *reply = parsed(sql);
	json_t *ast = json_object_get(reply, "ast");
	if (!ast)
		print_error("%s: %s\n", sql, data_get_str(reply, "error.message"));
	assert_non_null(ast);
	return json_incref(ast);
}

/* Runs sql over the inputs; all but sql is stolen. */
static json_t *run(const char *sql, json_t *inputs, json_t *output)
{
	_cleanup_json_ json_t *request =
		json_pack("{s:o, s:o}", "inputs", inputs ? inputs : json_array(), "output", output);
	if (sql)
		(void)json_object_set_new(request, "ast", ast_of(sql));
	struct duck_task t = { 0 };
	json_t *reply = duck_task_run(duck, &t, request);
	duck_task_close(&t);
	return reply;
}

static json_t *run_ok(const char *sql, json_t *inputs, json_t *output)
{
	json_t *reply = run(sql, inputs, output);
	if (!data_get_bool(reply, "ok", false))
		print_error("%s: %s\n", sql, data_get_str(reply, "error.message"));
	assert_true(data_get_bool(reply, "ok", false));
	return reply;
}

static json_t *to_exchange(const char *name, int partitions, const char *key)
{
	autofree char *path = xasprintf("%s/%s", dir, name);
	json_t *keys = key ? json_pack("[s]", key) : json_array();
	return json_pack("{s:s, s:s, s:i, s:o, s:s}", "kind", "exchange", "path", path,
	                 "partitions", partitions, "keys", keys, "codec", "lz4");
}

/* All rows of an exchange file as "a|b\n…"; NULL is "~". */
static char *text_of(const char *name)
{
	struct err err = ERR_INIT;
	autofree char *path = xasprintf("%s/%s", dir, name);
	_cleanup_(xchg_reader_freep) struct xchg_reader *r = NULL;
	int fd = open(path, O_RDONLY | O_CLOEXEC);
	assert_true(fd >= 0);
	assert_int_equal(xchg_reader_open_fd(fd, &r, &err), 0);
	size_t n = 0;
	const struct xchg_column *columns = xchg_reader_columns(r, &n);
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 24);
	struct xchg_block b;
	int rc = 0;
	while ((rc = xchg_reader_next(r, &b, &err)) == 0)
		for (uint32_t row = 0; row < b.rows; row++)
			for (size_t c = 0; c < n; c++) {
				if (!xchg_cell_text(&columns[c], &b.columns[c], row, &out))
					(void)buf_addc(&out, '~');
				(void)buf_addc(&out, c + 1 < n ? '|' : '\n');
			}
	assert_int_equal(rc, XCHG_END);
	return xstrdup(buf_cstr(&out));
}

MAYBE void expect(const char *sql, json_t *inputs, const char *rows)
{
	json_decref(run_ok(sql, inputs, to_exchange("expect", 1, NULL)));
	autofree char *text = text_of("expect");
	assert_string_equal(text, rows);
}

MAYBE void expect_failure(const char *sql, json_t *inputs, json_t *output, const char *code,
                          const char *words)
{
	_cleanup_json_ json_t *reply = run(sql, inputs, output);
	if (data_get_bool(reply, "ok", true))
		fail_msg("%s was expected to fail", sql);
	assert_string_equal(data_get_str(reply, "error.code"), code);
	if (!strstr(data_get_str(reply, "error.message"), words))
		fail_msg("%s lacks %s", data_get_str(reply, "error.message"), words);
}

MAYBE json_t *columns_kv(void)
{
	return json_pack("[{s:s, s:s}, {s:s, s:s}]", "name", "k", "type", "BIGINT", "name", "v",
	                 "type", "VARCHAR");
}

MAYBE json_t *input(const char *name, const char *kind, json_t *columns, json_t *files)
{
	return json_pack("{s:s, s:s, s:o, s:o}", "name", name, "kind", kind, "columns", columns,
	                 "files", files);
}

#endif
