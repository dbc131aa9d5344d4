#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/parser/dialect/mode.h"
#include "lib/base/mem.h"

static void modes_are_known_or_refused(void **state)
{
	(void)state;
	enum { LOOSE = SQL_MODE_LOOSE_GROUP_BY };
	static const struct {
		const char *value, *refused;
		unsigned is;
	} cases[] = {
		{ "", NULL, LOOSE },
		{ "0", NULL, LOOSE },
		{ "32", NULL, 0 },
		{ "2", NULL, LOOSE | SQL_MODE_PIPES_AS_CONCAT },
		{ "34", NULL, SQL_MODE_PIPES_AS_CONCAT },
		{ "544", NULL, SQL_MODE_ALLOW_THROW_EXCEPTION },
		{ "4", NULL, LOOSE | SQL_MODE_ANSI_QUOTES },
		{ "262144", "ANSI", 0 },
		{ "standard_sql", NULL, SQL_MODE_STANDARD | SQL_MODE_ANSI_QUOTES },
		{ "pipes_as_concat", NULL, LOOSE | SQL_MODE_PIPES_AS_CONCAT },
		{ " ONLY_FULL_GROUP_BY , PIPES_AS_CONCAT,", NULL, SQL_MODE_PIPES_AS_CONCAT },
		{ "STRICT_TRANS_TABLES,NO_ENGINE_SUBSTITUTION", NULL, LOOSE },
		{ "STRICT_TRANS_TABLES,ANSI", "ANSI is not supported", 0 },
		{ "NO_BACKSLASH_ESCAPES", "NO_BACKSLASH_ESCAPES is not", 0 },
		{ "PIPES", "PIPES is not supported; PIPES_AS_CONCAT", 0 },
		{ "-1", "-1 is not", 0 },
		{ "GROUP_CONCAT_LEGACY", NULL, LOOSE | SQL_MODE_GROUP_CONCAT_LEGACY },
		{ "34359738368", NULL, LOOSE | SQL_MODE_ERROR_IF_OVERFLOW },
	};
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		struct err err = ERR_INIT;
		unsigned modes = 7;
		int rc = sql_mode_parse(cases[i].value, &modes, &err);
		assert_int_equal(rc, cases[i].refused ? SQL_ERR(1231) : 0);
		if (rc == 0)
			assert_int_equal(modes, cases[i].is);
		else if (!strstr(err.msg, cases[i].refused))
			fail_msg("%s: %s", cases[i].value, err.msg);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(modes_are_known_or_refused),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
