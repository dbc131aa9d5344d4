#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/types/json.h"
#include "lib/base/mem.h"

static void expect(bool good, const struct buf *got, const char *want)
{
	if (!want)
		assert_false(good);
	else if (!good)
		fail_msg("no value, wanted %s", want);
	else
		assert_string_equal(buf_cstr(got), want);
}

static void a_value_is_written_as_starrocks_shows_it(void **state)
{
	static const struct {
		const char *text, *normal, *parsed;
	} cases[] = {
		{ " {\"b\":1,\"a\":[1,2.50,{}]} ", "{\"a\": [1, 2.50, {}], \"b\": 1}", NULL },
		{ "\"a\\u00e9\\\"\\n/\"", "\"aé\\\"\\n/\"", NULL },
		{ "\"\\ud83d\\ude00 \\ud83d\"", "\"😀 \xef\xbf\xbd\"", NULL },
		{ "null", "null", NULL },
		{ "-1.5e+3", "-1.5e+3", NULL },
		{ "1985-07-10", NULL, "\"1985-07-10\"" },
		{ "word", NULL, "\"word\"" },
		{ "01", NULL, "\"01\"" },
		{ "{\"a\":1,}", NULL, NULL },
		{ "[1 2]", NULL, NULL },
		{ "{a:1}", NULL, NULL },
		{ "\"open", NULL, NULL },
		{ "[1]]", NULL, NULL },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf normal = BUF_INIT(1000), parsed = BUF_INIT(1000);
		struct str text = str_of(cases[i].text);
		expect(types_json_normal(text, &normal), &normal, cases[i].normal);
		expect(types_json_parse(text, &parsed), &parsed,
		       cases[i].normal ? cases[i].normal : cases[i].parsed);
	}
}

static void paths_lead_to_values(void **state)
{
	static const char text[] =
		"{\"a\": {\"b\": [10, {\"c\": \"x\"}]}, \"k.k\": null, \"s\": \"it\"}";
	static const struct {
		const char *path, *want;
	} cases[] = {
		{ "$.a.b[0]", "10" }, { "a.b[1].c", "\"x\"" }, { "$.a.b", "[10, {\"c\": \"x\"}]" },
		{ "$.a.b[2]", NULL }, { "$.\"k.k\"", NULL },   { "$.s", "\"it\"" },
		{ "$.s.t", NULL },    { "$13", NULL },         { "$.a[0]", NULL },
		{ "$.a.b[x]", NULL }, { "$.", text },          { "$.\"s\"", "\"it\"" },
		{ "$.a.b[1", NULL },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct str got;
		bool found = types_json_find(str_of(text), str_of(cases[i].path), &got);
		assert_int_equal(found, cases[i].want != NULL);
		if (found)
			assert_true(str_eqs(got, cases[i].want));
	}
	struct str all;
	assert_true(types_json_find(str_of(text), str_of("$"), &all));
	assert_true(str_eqs(all, text));
	assert_false(types_json_find(str_of("{\"a\""), str_of("$.a"), &all));
}

static void lengths_keys_and_texts(void **state)
{
	_cleanup_buf_ struct buf out = BUF_INIT(1000);
	(void)state;
	assert_int_equal(types_json_length(str_of("{\"a\": [1, 2], \"b\": {}}")), 2);
	assert_int_equal(types_json_length(str_of("[1, [2, 3], \"a,b\"]")), 3);
	assert_int_equal(types_json_length(str_of("[]")), 0);
	assert_int_equal(types_json_length(str_of("\"text\"")), 1);
	assert_true(types_json_keys(str_of("{\"b\": {\"x\": 1}, \"a\": 1}"), &out));
	assert_string_equal(buf_cstr(&out), "[\"b\", \"a\"]");
	assert_false(types_json_keys(str_of("[1]"), &out));
	buf_reset(&out);
	assert_true(types_json_text(str_of("\"a\\tb\""), &out));
	assert_string_equal(buf_cstr(&out), "a\tb");
}

static void deep_text_is_refused(void **state)
{
	_cleanup_buf_ struct buf deep = BUF_INIT(1000), out = BUF_INIT(1000);
	(void)state;
	for (int i = 0; i <= TYPES_JSON_LEVELS; i++)
		(void)buf_addc(&deep, '[');
	for (int i = 0; i <= TYPES_JSON_LEVELS; i++)
		(void)buf_addc(&deep, ']');
	assert_false(types_json_normal((struct str){ deep.p, deep.len }, &out));
	buf_reset(&out);
	assert_true(types_json_normal((struct str){ deep.p + 1, deep.len - 2 }, &out));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_value_is_written_as_starrocks_shows_it),
		cmocka_unit_test(paths_lead_to_values),
		cmocka_unit_test(lengths_keys_and_texts),
		cmocka_unit_test(deep_text_is_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
