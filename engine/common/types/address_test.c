#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/types/address.h"
#include "lib/base/mem.h"

static void parts_of_an_address(void **state)
{
	static const char url[] = "https://u:p@host.example:81/a/b?x=1&y=%21&x=2#end";
	static const struct {
		const char *url, *part, *want;
	} cases[] = {
		{ url, "protocol", "https" },
		{ url, "HOST", "host.example" },
		{ url, "PORT", "81" },
		{ url, "USERINFO", "u:p" },
		{ url, "AUTHORITY", "u:p@host.example:81" },
		{ url, "PATH", "/a/b" },
		{ url, "FILE", "/a/b?x=1&y=%21&x=2" },
		{ url, "REF", "end" },
		{ url, "NOTHING", NULL },
		{ "http://h", "PATH", "" },
		{ "http://h", "QUERY", NULL },
		{ "no address", "HOST", NULL },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct str got;
		bool found = types_url_part(str_of(cases[i].url), str_of(cases[i].part), &got);
		assert_int_equal(found, cases[i].want != NULL);
		if (found)
			assert_true(str_eqs(got, cases[i].want));
	}
}

static void parameters_are_decoded(void **state)
{
	static const struct {
		const char *url, *name, *want;
	} cases[] = {
		{ "http://h/?x=1&y=%21%zz&x=2#x=3", "x", "1" },
		{ "http://h/?x=1&y=%21%zz", "y", "!%zz" },
		{ "http://h/?xx=1&y", "x", NULL },
		{ "http://h/?a=1=2&y", "a", "1=2" },
		{ "http://h/?y", "y", "" },
		{ "http://h/#?x=1", "x", NULL },
		{ "", "x", NULL },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf got = BUF_INIT(100);
		bool found = types_url_parameter(str_of(cases[i].url), str_of(cases[i].name), &got);
		assert_int_equal(found, cases[i].want != NULL);
		assert_string_equal(buf_cstr(&got), cases[i].want ? cases[i].want : "");
	}
}

static void machines_as_numbers(void **state)
{
	int64_t n;
	(void)state;
	assert_true(types_inet_aton(str_of("127.0.0.1"), &n));
	assert_int_equal(n, 2130706433);
	assert_false(types_inet_aton(str_of("127.0.1"), &n));
	assert_false(types_inet_aton(str_of("127.0.0.256"), &n));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parts_of_an_address),
		cmocka_unit_test(parameters_are_decoded),
		cmocka_unit_test(machines_as_numbers),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
