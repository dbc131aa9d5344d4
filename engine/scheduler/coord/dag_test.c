#include "engine/scheduler/coord/dag.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#include "lib/base/invariant.h"

static void a_stage_reads_earlier_stages_on_known_nodes(void **state)
{
	(void)state;
	_cleanup_(coord_dag_freep) struct coord_dag *d =
		coord_dag_single(&(struct coord_node){ .role = META_BE }, NULL);
	struct coord_stage *s = coord_dag_stage(d, META_BE);
	struct coord_task *t = coord_stage_task(s, 0);
	coord_stage_link(s, 0, "i0", COORD_WHOLE);
	assert_int_equal(coord_dag_verify(d, NULL), 0);
	t->node = 1;
	assert_int_equal(coord_dag_verify(d, NULL), ERR_INVARIANT);
	t->node = 0;
	s->links[0].stage = 1;
	assert_int_equal(coord_dag_verify(d, NULL), ERR_INVARIANT);
}

static void a_table_that_is_read_twice_has_the_older_version(void **state)
{
	(void)state;
	_cleanup_(coord_dag_freep) struct coord_dag *d =
		coord_dag_single(&(struct coord_node){ .role = META_BE }, NULL);
	coord_dag_version(d, 7, 3);
	coord_dag_version(d, 7, 2);
	coord_dag_version(d, 7, 3);
	assert_int_equal(d->n_versions, 1);
	assert_int_equal(d->versions->version, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_stage_reads_earlier_stages_on_known_nodes),
		cmocka_unit_test(a_table_that_is_read_twice_has_the_older_version),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
