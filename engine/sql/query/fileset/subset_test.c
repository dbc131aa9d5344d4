#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/sql/query/fileset/subset.h"
#include "lib/data/json.h"

static void a_spared_partition_includes_files_that_came_later(void **state)
{
	(void)state;
	struct meta_rowset rowsets[] = { { .id = "changed", .partition = 1 },
		                         { .id = "compacted", .partition = 2 } };
	struct meta_tablet tablet = { .id = 1, .rowsets = rowsets, .n_rowsets = 2 };
	char name[] = "t";
	const struct meta_table t = { .db = name,
		                      .name = name,
		                      .keys_type = META_KEYS_DUPLICATE,
		                      .tablets = &tablet,
		                      .n_tablets = 1 };
	_cleanup_json_ json_t *spared = json_object();
	_cleanup_(plan_table_freep) struct plan_table *rest = NULL;
	sql_subset_add_partition(spared, 2);
	const struct sql_subset subset = { .files = spared, .mode = SQL_SUBSET_EXCEPT };
	assert_int_equal(sql_subset_table(&t, &subset, &rest, &(struct err)ERR_INIT), 0);
	assert_int_equal(rest->tablets->rowsets.n, 1);
	assert_string_equal(rest->tablets->rowsets.v->id, "changed");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_spared_partition_includes_files_that_came_later),
	};
	return cmocka_run_group_tests_name("engine/sql/query/subset", tests, NULL, NULL);
}
