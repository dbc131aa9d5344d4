#include "engine/cluster/nodes/affinity.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

enum { NODES = 20, OBJECTS = 20000 };

static size_t slot_of(int object)
{
	char key[64];
	(void)snprintf(key, sizeof(key), "roost/db/table/%08d.parquet", object);
	return cluster_affinity_slot(key);
}

static void every_node_gets_its_share(void **state)
{
	int64_t ids[NODES];
	size_t count[NODES] = { 0 };
	(void)state;
	for (size_t i = 0; i < NODES; i++)
		ids[i] = 10001 + (int64_t)i;
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *a =
		cluster_affinity_new(ids, NODES);
	for (int i = 0; i < OBJECTS; i++)
		count[cluster_affinity_first(a, slot_of(i))]++;
	for (size_t i = 0; i < NODES; i++)
		assert_in_range(count[i], OBJECTS / NODES / 2, OBJECTS / NODES * 2);
}

static void a_slot_goes_through_all_nodes(void **state)
{
	const int64_t ids[] = { 5, 9, 2, 77 };
	(void)state;
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *a = cluster_affinity_new(ids, 4);
	for (size_t slot = 0; slot < 50; slot++) {
		unsigned seen = 0;
		for (size_t n = cluster_affinity_first(a, slot); n < 4;
		     n = cluster_affinity_next(a, slot, n))
			seen |= 1u << n;
		assert_int_equal(seen, 15);
	}
}

/* One that leaves, wherever it stood in the list, moves nothing but its own. */
static void a_node_that_leaves_moves_its_own(void **state)
{
	const int64_t before[] = { 3, 4, 5, 6, 7 }, after[] = { 7, 3, 6, 4 };
	(void)state;
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *a =
		cluster_affinity_new(before, 5);
	_cleanup_(cluster_affinity_freep) struct cluster_affinity *b =
		cluster_affinity_new(after, 4);
	for (size_t slot = 0; slot < AFFINITY_SLOTS; slot++) {
		size_t was = cluster_affinity_first(a, slot);
		size_t heir = before[was] == 5 ? cluster_affinity_next(a, slot, was) : was;
		assert_int_equal(after[cluster_affinity_first(b, slot)], before[heir]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(every_node_gets_its_share),
		cmocka_unit_test(a_slot_goes_through_all_nodes),
		cmocka_unit_test(a_node_that_leaves_moves_its_own),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
