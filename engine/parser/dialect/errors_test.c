#include <errno.h>
#include "engine/parser/dialect/errors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "engine/common/sqlerr.h"
#include "lib/base/mem.h"

static void clients_read_starrocks_words(void **state)
{
	static const char *const cases[][2] = {
		{ "Binder Error: column \"n\" must appear in the GROUP BY clause or must be part "
		  "of an aggregate function.\nEither add it",
		  "Getting analyzing error. Detail message: 'n' must be an aggregate expression or "
		  "appear in GROUP BY clause." },
		{ "Binder Error: No function matches the given name and argument types "
		  "'sum(BLOB)'. You might need to add casts",
		  "Getting analyzing error. Detail message: No matching function with signature: "
		  "sum(VARBINARY)." },
		{ "Conversion Error: Could not convert __s0.x or \"__q12\".c0",
		  "Expr evaluate meet error: Could not convert x or c0" },
		{ "Invalid Input Error: String of column x is too long",
		  "String of column x is too long" },
		{ "Unknown column '__s0' in 'field list'",
		  "Unknown column '__s0' in 'field list'" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err err = ERR_INIT;
		(void)err_set(&err, SQL_ERR(1064), "%s", cases[i][0]);
		sql_words(&err);
		assert_string_equal(err.msg, cases[i][1]);
		assert_int_equal(err.code, SQL_ERR(1064));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(clients_read_starrocks_words),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
