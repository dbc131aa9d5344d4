#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/functions/definition.h"
#include "engine/parser/query/parse.h"
#include "engine/parser/translate/macro.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

static json_t *parsed(const char *sql)
{
	json_t *e = NULL;
	assert_int_equal(
		qp_parse_macro(str_of(sql), &(struct qp_options){ 0 }, &e, &(struct err)ERR_INIT),
		0);
	return e;
}

static void expansions(void **state)
{
	static const char *const cases[][2] = {
		{ "months_diff(b, a)", "roost_units('months', a, b)" },
		{ "lpad(k, 3)", "roost_lpad(k, 3, ' ')" },
		{ "lpad(k, 3, '0')", "roost_lpad(k, 3, '0')" },
		{ "regexp_split(k, NULL)", "NULL" },
		{ "array_concat(k)", "k" },
		{ "space(k + 1)", "CASE WHEN k + 1 >= 0 THEN repeat(' ', k + 1) END" },
		{ "pmod(k + 1, 8)",
		  "list_transform(list_pack(8), __m -> ((k + 1) % __m + __m) % __m)[1]" },
		{ "array_remove(k, x)", "list_filter(k, __x -> __x IS DISTINCT FROM x)" },
		{ "array_remove(k, -x)",
		  "list_transform(list_pack(row(-x)), __all -> list_filter(k, __x -> __x IS "
		  "DISTINCT FROM struct_extract(__all, 1)))[1]" },
	};
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		_cleanup_json_ json_t *call = parsed(cases[i][0]), *wanted = parsed(cases[i][1]);
		_cleanup_json_ json_t *found =
			sql_macro_call(plan_function(ast_str(call, "function_name")), call);
		if (!json_equal(found, wanted))
			fail_msg("%s", cases[i][0]);
	}
}

static int count_random(void *n, json_t *node, struct err *err)
{
	(void)err;
	*(size_t *)n += data_is(node, "function_name", "random");
	return 0;
}

static void every_macro_evaluates_its_arguments_once(void **state)
{
	const struct plan_function *f;
	(void)state;
	for (size_t i = 0; (f = plan_function_at(i)); i++)
		for (size_t n = f->min_args;
		     f->rewrite == PLAN_RW_MACRO && n <= f->max_args && n <= PLAN_PARAMETERS_MAX;
		     n++) {
			json_t *arguments = json_array();
			size_t found = 0;
			while (json_array_size(arguments) < n)
				json_array_append_new(arguments, parsed("random()"));
			_cleanup_json_ json_t *call = ast_new_function(f->name, arguments);
			sql_add_defaults(f, call);
			_cleanup_json_ json_t *made = sql_macro_call(f, call);
			(void)ast_walk(made, count_random, &found, NULL);
			if (found > n)
				fail_msg("%s with %zu arguments", f->name, n);
		}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(expansions),
		cmocka_unit_test(every_macro_evaluates_its_arguments_once),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
