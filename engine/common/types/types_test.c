#include "engine/common/types/parts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "lib/base/mem.h"

enum { SHOWN = 40 };

static void names_go_both_ways(void **state)
{
	static const char *const names[] = { "BOOLEAN", "INTEGER", "HUGEINT",       "DOUBLE",
		                             "DATE",    "BLOB",    "DECIMAL(18,2)", "TIMESTAMP" };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		char back[SHOWN];
		types_print(types_parse(names[i]), back, sizeof(back));
		assert_string_equal(back, names[i]);
	}
	assert_int_equal(types_parse("UBIGINT").kind, TYPES_UNKNOWN);
}

static void numbers_have_the_narrowest_type(void **state)
{
	static const char *const cases[][2] = {
		{ "127", "tinyint" },          { "128", "smallint" },
		{ "-32768", "smallint" },      { "2147483647", "int" },
		{ "2147483648", "bigint" },    { "9223372036854775808", "largeint" },
		{ "1.50", "decimal32(3, 2)" }, { "0.5", "decimal32(1, 1)" },
		{ "1e3", "double" },           { "12345678901.5", "decimal64(12, 1)" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		char shown[SHOWN];
		types_show(types_number(cases[i][0]), shown, sizeof(shown));
		assert_string_equal(shown, cases[i][1]);
	}
}

#define WIDE(precision, scale) "STRUCT(\"$dec" #precision "_" #scale "\" VARCHAR)"

static void two_types_become_one(void **state)
{
	static const struct {
		const char *a, *b, *one, *equal, *order; /* "-": refused */
	} cases[] = {
		{ "INTEGER", "VARCHAR", "VARCHAR", "DECIMAL(38,9)", "DOUBLE" },
		{ "DECIMAL(10,2)", "VARCHAR", "VARCHAR", "DECIMAL(10,2)", "DOUBLE" },
		{ "DATE", "VARCHAR", "VARCHAR", "TIMESTAMP", "TIMESTAMP" },
		{ "DATE", "INTEGER", "INTEGER", "DATE", "DATE" },
		{ "DATE", "TIMESTAMP", "TIMESTAMP", "TIMESTAMP", "TIMESTAMP" },
		{ "TINYINT", "BIGINT", "BIGINT", "BIGINT", "BIGINT" },
		{ "BIGINT", "DOUBLE", "DOUBLE", "DOUBLE", "DOUBLE" },
		{ "DECIMAL(10,2)", "INTEGER", "DECIMAL(12,2)", "DECIMAL(12,2)", "DECIMAL(12,2)" },
		{ "DECIMAL(38,9)", "DECIMAL(10,10)", WIDE(39, 10), WIDE(39, 10), WIDE(39, 10) },
		{ "DECIMAL(38,2)", "DECIMAL(38,30)", WIDE(66, 30), WIDE(66, 30), WIDE(66, 30) },
		{ "INTEGER", "DECIMAL(38,30)", WIDE(40, 30), WIDE(40, 30), WIDE(40, 30) },
		{ "BOOLEAN", "DATE", "-", "DOUBLE", "DOUBLE" },
		{ "BLOB", "INTEGER", "-", "-", "-" },
		{ "UBIGINT", "INTEGER", "", "", "" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		const char *const want[] = { cases[i].one, cases[i].equal, cases[i].order };
		const enum types_use uses[] = { TYPES_ONE_COLUMN, TYPES_EQUAL, TYPES_ORDER };
		for (size_t k = 0; k < ARRAY_LEN(uses); k++) {
			struct types_type a = types_parse(cases[i].a), b = types_parse(cases[i].b),
					  ab, ba;
			char got[SHOWN] = "-";
			assert_int_equal(types_unify(uses[k], a, b, &ab),
			                 types_unify(uses[k], b, a, &ba));
			assert_true(types_equal(ab, ba));
			if (types_unify(uses[k], a, b, &ab))
				types_print(ab, got, sizeof(got));
			if (strcmp(got, want[k]) != 0)
				fail_msg("%s and %s: %s", cases[i].a, cases[i].b, got);
		}
	}
}

static void arithmetic_has_room(void **state)
{
	static const struct {
		const char *a, *op, *b, *want;
	} cases[] = {
		{ "TINYINT", "*", "TINYINT", "SMALLINT" },
		{ "INTEGER", "*", "TINYINT", "BIGINT" },
		{ "INTEGER", "%", "TINYINT", "INTEGER" },
		{ "INTEGER", "/", "TINYINT", "DOUBLE" },
		{ "VARCHAR", "+", "INTEGER", "DOUBLE" },
		{ "DATE", "-", "INTEGER", "DOUBLE" },
		{ "DECIMAL(10,2)", "*", "DECIMAL(5,3)", "DECIMAL(15,5)" },
		{ "DECIMAL(10,2)", "/", "INTEGER", "DECIMAL(38,8)" },
		{ "DECIMAL(10,2)", "+", "DECIMAL(5,3)", "DECIMAL(12,3)" },
		{ "DECIMAL(10,2)", "*", "DOUBLE", "DOUBLE" },
		{ "DOUBLE", "&", "TINYINT", "BIGINT" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct types_type left, right;
		char got[SHOWN];
		types_print(types_arithmetic(cases[i].op, types_parse(cases[i].a),
		                             types_parse(cases[i].b), &left, &right),
		            got, sizeof(got));
		if (strcmp(got, cases[i].want) != 0)
			fail_msg("%s %s %s: %s", cases[i].a, cases[i].op, cases[i].b, got);
	}
	assert_int_equal(types_sum(types_of(TYPES_INT)).kind, TYPES_BIGINT);
	assert_int_equal(types_avg(types_decimal(10, 2)).scale, 8);
}

static void casts_have_a_way(void **state)
{
	(void)state;
	assert_int_equal(types_cast(types_of(TYPES_INT), types_of(TYPES_INT)), TYPES_AS_IT_IS);
	assert_int_equal(types_cast(types_of(TYPES_INT), types_of(TYPES_BIGINT)), TYPES_WIDER);
	assert_int_equal(types_cast(types_of(TYPES_BIGINT), types_of(TYPES_INT)), TYPES_TRY);
	assert_int_equal(types_cast(types_of(TYPES_DOUBLE), types_of(TYPES_INT)), TYPES_CUT);
	assert_int_equal(types_cast(types_of(TYPES_VARCHAR), types_of(TYPES_INT)),
	                 TYPES_TEXT_INTEGER);
	assert_int_equal(types_cast(types_decimal(5, 1), types_decimal(5, 2)), TYPES_TRY);
	assert_int_equal(types_cast(types_of(TYPES_VARBINARY), types_of(TYPES_INT)), TYPES_NEVER);
	assert_int_equal(types_cast(types_of(TYPES_UNKNOWN), types_of(TYPES_INT)), TYPES_TRY);
}

static bool leaf(const char *duck, struct buf *out)
{
	char shown[32];
	types_show(types_parse(duck), shown, sizeof(shown));
	return types_parse(duck).kind != TYPES_UNKNOWN && buf_adds(out, shown) == 0;
}

static void nested_types_have_parts(void **state)
{
	(void)state;
	static const struct {
		const char *duck, *shown, *item, *field; /* of its field b */
	} cases[] = {
		{ "INTEGER[]", "array<int>", "INTEGER", NULL },
		{ "DECIMAL(10,2)[][]", "array<array<decimal64(10, 2)>>", "DECIMAL(10,2)[]", NULL },
		{ "MAP(VARCHAR, DECIMAL(4,1))", "map<varchar,decimal32(4, 1)>", "DECIMAL(4,1)",
		  NULL },
		{ "MAP(DATE, MAP(DATE, BLOB))[]", "array<map<date,map<date,varbinary>>>",
		  "MAP(DATE, MAP(DATE, BLOB))", NULL },
		{ "STRUCT(\"a, (\" BIGINT, \"b\" STRUCT(\"b\" DATE)[])",
		  "struct<a, ( bigint, b array<struct<b date>>>", NULL, "STRUCT(\"b\" DATE)[]" },
		{ "STRUCT(\"a\" BIGINT", NULL, NULL, NULL },
		{ "STRUCT(a BIGINT)", NULL, NULL, NULL },
		{ "MAP(DATE", NULL, "DATE", NULL },
		{ "TIME[]", NULL, "TIME", NULL },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_buf_ struct buf out = BUF_INIT(256);
		_cleanup_types_parts_ struct types_parts p = types_split(cases[i].duck, NULL);
		size_t b = types_find(&p, "B");
		const char *item = p.shape == TYPES_ARRAY || p.shape == TYPES_MAP
		                           ? p.of.v[p.of.n - 1].type
		                           : NULL;
		const char *field = b < p.of.n ? p.of.v[b].type : NULL;
		assert_true(types_is_nested(cases[i].duck));
		assert_int_equal(types_show_nested(cases[i].duck, leaf, &out),
		                 cases[i].shown != NULL);
		if (cases[i].shown)
			assert_string_equal(buf_cstr(&out), cases[i].shown);
		assert_string_equal(item ? item : "-", cases[i].item ? cases[i].item : "-");
		assert_string_equal(field ? field : "-", cases[i].field ? cases[i].field : "-");
	}
}

static void nested_types_meet_leaf_by_leaf(void **state)
{
	(void)state;
	static const char *const cases[][3] = {
		{ "TINYINT[][]", "VARCHAR[][]", "VARCHAR[][]" },
		{ "NULL_TYPE[]", "DATE[][]", "DATE[][]" },
		{ "MAP(INTEGER, DATE)", "MAP(BIGINT, TIMESTAMP)", "MAP(BIGINT, TIMESTAMP)" },
		{ "STRUCT(\"col1\" BIGINT)", "STRUCT(\"a\"\"b\" INTEGER)",
		  "STRUCT(\"a\"\"b\" BIGINT)" },
		{ "STRUCT(\"a\" DATE, \"b\" INTEGER)", "STRUCT(\"b\" BIGINT, \"a\" DATE)",
		  "STRUCT(\"a\" DATE, \"b\" BIGINT)" },
		{ "INTEGER[]", "INTEGER[][]", "-" },
		{ "DATE[]", "BOOLEAN[]", "-" },
		{ "STRUCT(\"a\" DATE)", "STRUCT(\"a\" DATE, \"b\" DATE)", "-" },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		autofree char *met = types_unify_nested(cases[i][0], cases[i][1]);
		assert_string_equal(met ? met : "-", cases[i][2]);
	}
	autofree char *marked =
		types_marked("STRUCT(\"json\" VARCHAR, \"m\" MAP(DECIMAL(4,1), VARCHAR[]))",
	                     "struct<json string, m map<decimal(4,1),array<json>>>");
	assert_string_equal(marked,
	                    "STRUCT(\"json\" VARCHAR, \"m\" MAP(DECIMAL(4,1), JSON_TEXT[]))");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(nested_types_have_parts),
		cmocka_unit_test(nested_types_meet_leaf_by_leaf),
		cmocka_unit_test(names_go_both_ways),
		cmocka_unit_test(numbers_have_the_narrowest_type),
		cmocka_unit_test(two_types_become_one),
		cmocka_unit_test(arithmetic_has_room),
		cmocka_unit_test(casts_have_a_way),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
