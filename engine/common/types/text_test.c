#include "engine/common/types/text.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/base/mem.h"

static void parts_are_counted_from_both_ends(void **state)
{
	static const struct {
		const char *text, *by;
		int n;
		const char *part, *index; /* NULL: none */
	} cases[] = {
		{ "a.b.c", ".", 1, "a", "a" },        { "a.b.c", ".", 2, "b", "a.b" },
		{ "a.b.c", ".", 3, "c", "a.b.c" },    { "a.b.c", ".", 4, NULL, "a.b.c" },
		{ "a.b.c", ".", -1, "c", "c" },       { "a.b.c", ".", -3, "a", "a.b.c" },
		{ "a.b.c", ".", -4, NULL, "a.b.c" },  { "x###y", "##", 2, "#y", "x###y" },
		{ "x###y", "##", -2, "x#", "x###y" }, { "", ".", 1, "", "" },
		{ "a.", ".", 2, "", "a." },           { "a", ".", 0, NULL, "" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct str part, text = str_of(cases[i].text), by = str_of(cases[i].by);
		bool there = types_split_part(text, by, cases[i].n, &part);
		if (there != (cases[i].part != NULL) || (there && !str_eqs(part, cases[i].part)))
			fail_msg("part %d of %s: %.*s", cases[i].n, cases[i].text, STR_ARG(part));
		struct str index = types_substring_index(text, by, cases[i].n);
		if (!str_eqs(index, cases[i].index))
			fail_msg("index %d of %s: %.*s", cases[i].n, cases[i].text, STR_ARG(index));
	}
}

static void positions_count_characters(void **state)
{
	(void)state;
	assert_int_equal(types_locate(STR_LIT("o"),
	                              STR_LIT("\xc3\xa9"
	                                      "choo"),
	                              1),
	                 4);
	assert_int_equal(types_locate(STR_LIT("o"), STR_LIT("roost"), 3), 3);
	assert_int_equal(types_locate(STR_LIT("o"), STR_LIT("roost"), 4), 0);
	assert_int_equal(types_locate(STR_LIT("o"), STR_LIT("roost"), 0), 0);
	assert_int_equal(types_locate(STR_LIT(""), STR_LIT("ab"), 3), 3);
	assert_int_equal(types_find_in_set(STR_LIT("b"), STR_LIT("a,b,c")), 2);
	assert_int_equal(types_find_in_set(STR_LIT("b,c"), STR_LIT("a,b,c")), 0);
	assert_int_equal(types_find_in_set(STR_LIT(""), STR_LIT("a,,c")), 2);
}

static void expect_pad(const char *text, int n, const char *with, bool left, const char *want)
{
	_cleanup_buf_ struct buf out = BUF_INIT(64);
	bool there = types_pad(str_of(text), n, str_of(with), left, &out);
	assert_int_equal(there, want != NULL);
	if (want)
		assert_string_equal(buf_cstr(&out), want);
}

static void texts_are_filled_up(void **state)
{
	(void)state;
	expect_pad("ab", 5, "xy", true, "xyxab");
	expect_pad("ab", 5, "xy", false, "abxyx");
	expect_pad("ab", 5, "", true, "ab");
	expect_pad("abc", 2, "x", true, "ab");
	expect_pad("a", 3, "\xc3\xa9", false, "a\xc3\xa9\xc3\xa9");
	expect_pad("a", -1, "x", true, NULL);
	expect_pad("a", 1000, "x", true, NULL);
}

static void numbers_change_their_base(void **state)
{
	static const struct {
		const char *number;
		int from, to;
		const char *want;
	} cases[] = { { "8", 10, 2, "1000" },    { "fF", 16, 10, "255" },
		      { "-10", 16, -10, "-16" }, { "-1", 10, 16, "FFFFFFFFFFFFFFFF" },
		      { "12x", 10, 10, "12" },   { "5", 1, 10, NULL } };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(128);
		bool there = types_conv(str_of(cases[i].number), cases[i].from, cases[i].to, &out);
		assert_int_equal(there, cases[i].want != NULL);
		assert_string_equal(buf_cstr(&out), cases[i].want ? cases[i].want : "");
	}
}

static void parts_are_counted_in_characters(void **state)
{
	(void)state;
	static const struct {
		const char *text;
		int64_t from, n;
		const char *want;
	} cases[] = { { "abc", 2, 9, "bc" },
		      { "abc", -2, 1, "b" },
		      { "abc", -3, 2, "ab" },
		      { "abc", -4, 9, "" },
		      { "abc", 0, 2, "" },
		      { "abc", 4, 1, "" },
		      { "abc", 1, 0, "" },
		      { "", -1, 1, "" },
		      { "\xc3\xa4\xe2\x82\xac!", -2, 1, "\xe2\x82\xac" },
		      { "\xc3\xa4"
		        "b",
		        2, 1, "b" } };
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct str got = types_substring(str_of(cases[i].text), cases[i].from, cases[i].n);
		if (!str_eqs(got, cases[i].want))
			fail_msg("case %zu: %.*s", i, STR_ARG(got));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(parts_are_counted_in_characters),
		cmocka_unit_test(parts_are_counted_from_both_ends),
		cmocka_unit_test(positions_count_characters),
		cmocka_unit_test(texts_are_filled_up),
		cmocka_unit_test(numbers_change_their_base),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
