#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "engine/worker/load/load_cut.h"
#include "lib/base/buf.h"
#include "lib/base/mem.h"

/* The slices of the body, with | between, when it is cut wherever it can be and comes in pieces of so many bytes. */
static void slices(const char *body, const char *options, bool json, size_t piece, struct buf *out)
{
	struct node_cut c;
	json_t *o = json_loads(options, 0, NULL);
	assert_non_null(o);
	node_cut_init(&c, json, o);
	json_decref(o);
	buf_reset(out);
	size_t len = strlen(body);
	for (size_t at = 0; at < len; at += piece) {
		size_t n = len - at < piece ? len - at : piece;
		ssize_t end = node_cut_next(&c, body + at, n);
		if (end < 0) {
			(void)buf_add(out, body + at, n);
			continue;
		}
		size_t next = (size_t)end + c.skip;
		(void)buf_add(out, body + at, (size_t)end);
		(void)buf_addf(out, "%s|%s", c.tail, c.head);
		(void)buf_add(out, body + at + next, n - next);
	}
}

static void a_slice_ends_with_a_row(void **state)
{
	(void)state;
	static const struct {
		bool json;
		const char *options, *body;
		const char *by_byte, *at_once;
	} cases[] = {
		{ false, "{}", "1\ta\n2\tb\n3", "1\ta\n|2\tb\n|3", "1\ta\n2\tb\n|3" },
		{ false, "{}", "1\t\"a\n2\tb\n", "1\t\"a\n|2\tb\n|", "1\t\"a\n2\tb\n|" },
		{ false, "{\"enclose\":\"\\\"\",\"column_separator\":\",\"}",
		  "1,\"a\nb\"\"\n\"\n2,b\"\n 3, \"\n\"\n4",
		  "1,\"a\nb\"\"\n\"\n|2,b\"\n| 3, \"\n\"\n|4",
		  "1,\"a\nb\"\"\n\"\n2,b\"\n 3, \"\n\"\n|4" },
		{ false, "{\"enclose\":\"'\",\"escape\":\"\\\\\",\"column_separator\":\"||\"}",
		  "1||'a\\'\n'\n2|'||b\n", "1||'a\\'\n'\n|2|'||b\n|", "1||'a\\'\n'\n2|'||b\n|" },
		{ false, "{\"enclose\":\"'\"}", "1\n'a\nb", "1\n|'a\nb", "1\n|'a\nb" },
		{ true, "{}", "{\"a\":\"}\\\"}\",\"b\":{}}\n{\"a\":[1,{}]} {",
		  "{\"a\":\"}\\\"}\",\"b\":{}}|\n{\"a\":[1,{}]}| {",
		  "{\"a\":\"}\\\"}\",\"b\":{}}\n{\"a\":[1,{}]}| {" },
		{ true, "{\"strip_outer_array\":true}", "[{\"a\":[1,2]},{\"a\":\",\"}, 3]",
		  "[{\"a\":[1,2]}]|[{\"a\":\",\"}]|[ 3]", "[{\"a\":[1,2]},{\"a\":\",\"}]|[ 3]" },
		{ true, "{\"json_root\":\"$.a\"}", "{\"a\":{}}{}", "{\"a\":{}}{}", "{\"a\":{}}{}" },
	};
	_cleanup_buf_ struct buf out = BUF_INIT(1024);
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		slices(cases[i].body, cases[i].options, cases[i].json, 1, &out);
		assert_string_equal(buf_cstr(&out), cases[i].by_byte);
		slices(cases[i].body, cases[i].options, cases[i].json, 1000, &out);
		assert_string_equal(buf_cstr(&out), cases[i].at_once);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(a_slice_ends_with_a_row) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
