#include "engine/common/formats/logical.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "engine/common/formats/bytes.h"
#include "engine/common/formats/debezium.h"
#include "engine/common/formats/literal.h"
#include "engine/common/formats/typed.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/json.h"
#include "lib/base/mem.h"

static void decimals_keep_their_digits(void **state)
{
	(void)state;
	for (int i = -3000; i <= 3000; i++) {
		_cleanup_buf_ struct buf bytes = BUF_INIT(16), value = BUF_INIT(100),
					 text = BUF_INIT(100);
		__int128 given = i * ((__int128)1 << abs(i) % 100), parsed = 0;
		bytes_add_big_endian(&bytes, given, 16);
		assert_true(typed_add_decimal(&value, buf_str(&bytes), abs(i) % 38));
		assert_int_equal(types_fit_scaled(typed_text(buf_str(&value), &text), abs(i) % 38,
		                                  false, &parsed),
		                 TYPES_EXACT);
		assert_true(parsed == given);
		assert_true(typed_scaled(buf_str(&value), abs(i) % 38 + 1, &parsed));
		assert_true(parsed == given * 10);
		assert_int_equal(typed_scaled(buf_str(&value), abs(i) % 38 - 1, &parsed),
		                 given % 10 == 0);
	}
	_cleanup_buf_ struct buf value = BUF_INIT(100), text = BUF_INIT(100);
	assert_false(typed_add_decimal(&value, STR_LIT(""), 0));
	assert_true(typed_add_decimal(&value, STR_LIT("\x80"), -2));
	assert_string_equal(typed_text(buf_str(&value), &text).p, "-12800");
	assert_false(typed_scaled(buf_str(&value), 38, &(__int128){ 0 }));
}

static void times_at_their_limits(void **state)
{
	static const struct {
		const char *type;
		int64_t value;
		const char *text;
	} cases[] = {
		{ "date", -719162, "0001-01-01" },
		{ "date", 2932897, "out of range: 2932897" },
		{ "timestamp-millis", INT64_MIN, "out of range: -9223372036854775808" },
		{ "timestamp-nanos", -1, "1969-12-31 23:59:59.999999999Z" },
		{ "io.debezium.time.MicroTime", -3020399000001, "-838:59:59.000001" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf value = BUF_INIT(100), text = BUF_INIT(100);
		logical_add_time(&value, logical_time_named(cases[i].type), cases[i].value);
		assert_string_equal(typed_text(buf_str(&value), &text).p, cases[i].text);
	}
}

static void paths_select_what_they_do_in_json(void **state)
{
	static const char *const paths[] = {
		"$",       "a",     "$.a[1]", "$.a[*].b", "$.a[1:3].b[*]", "$.a[9]", "$.\"c.d\"",
		"$.c\\.d", "$.a.b", "$.e[*]", "$.e",      "$.a[*].b[0]",   "$..",    "$.[0]"
	};
	const struct str event = STR_LIT("{\"after\":{\"a\":[{\"b\":1.10},{\"b\":[true,\"x\"]},{},"
	                                 "null],\"c.d\":\"y\",\"e\":null}}");
	_cleanup_(debezium_release) struct debezium d = { 0 };
	_cleanup_buf_ struct buf decoded = BUF_INIT(1000);
	struct str json, found;
	(void)state;
	assert_int_equal(debezium_decode(&d, event, &decoded, NULL), 0);
	assert_true(types_json_find(event, STR_LIT("after"), &json));
	const struct str row = typed_member(buf_str(&decoded), STR_LIT("after"), false);
	for (size_t i = 0; i < ARRAY_LEN(paths); i++) {
		_cleanup_buf_ struct buf scratch = BUF_INIT(1000), ours = BUF_INIT(1000),
					 theirs = BUF_INIT(1000);
		const struct str path = str_of(paths[i]);
		typed_add_json(&ours, typed_find(row, path, &scratch));
		buf_reset(&scratch);
		if (!types_json_find(json, path, &found))
			found = types_json_find_each(json, path, &scratch)
			                ? literal_text(buf_str(&scratch), &theirs)
			                : STR_LIT("null");
		assert_true(str_eq(buf_str(&ours), found));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(decimals_keep_their_digits),
		                            cmocka_unit_test(paths_select_what_they_do_in_json),
		                            cmocka_unit_test(times_at_their_limits) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
