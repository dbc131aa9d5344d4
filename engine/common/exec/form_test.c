/* Tests the marks by which a statement's form reports its size. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/common/exec/form.h"
#include "lib/data/json.h"

/* Returns the form of a statement whose derived table has so many aggregates. */
static json_t *form_of(int aggregates, bool distinct)
{
	json_t *items = json_array();
	for (int i = 0; i < aggregates; i++)
		json_array_append_new(
			items, json_pack("{s:s, s:b}", "class", "FUNCTION", "distinct", distinct));
	_cleanup_json_ json_t *ast =
		json_pack("{s:[{s:{s:[], s:{s:{s:{s:o}}}}}]}", "statements", "node", "select_list",
	                  "from_table", "subquery", "node", "select_list", items);
	return exec_form(ast);
}

static void a_wide_block_marks_the_statement(void **state)
{
	(void)state;
	_cleanup_json_ json_t *narrow = form_of(128, false), *wide = form_of(129, false);
	assert_null(json_object_get(narrow, "wide"));
	assert_true(data_get_bool(wide, "wide", false));
	assert_null(json_object_get(wide, "many_distinct"));
}

static void many_distinct_aggregates_mark_the_statement(void **state)
{
	(void)state;
	_cleanup_json_ json_t *few = form_of(16, true), *many = form_of(17, true);
	assert_null(json_object_get(few, "many_distinct"));
	assert_true(data_get_bool(many, "many_distinct", false));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_wide_block_marks_the_statement),
		cmocka_unit_test(many_distinct_aggregates_mark_the_statement),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
