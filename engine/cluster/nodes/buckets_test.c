#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/cluster/nodes/affinity.h"

enum { NODES = 20, BUCKETS = 96 };

static void a_new_node_takes_its_share_and_nothing_else_moves(void **state)
{
	(void)state;
	int64_t ids[NODES];
	for (size_t i = 0; i < NODES; i++)
		ids[i] = 10001 + (int64_t)(i * i);
	for (size_t count = 1; count <= BUCKETS; count++) {
		size_t before[BUCKETS] = { 0 }, after[BUCKETS];
		for (size_t n = 1; n <= NODES; n++) {
			size_t load[NODES] = { 0 };
			cluster_affinity_buckets(ids, n, count, after);
			for (size_t b = 0; b < count; b++) {
				assert_true(after[b] == before[b] || after[b] == n - 1);
				load[before[b] = after[b]]++;
			}
			for (size_t i = 0; i < n; i++)
				assert_in_range(load[i], count / n, (count + n - 1) / n);
		}
	}
}

static void most_buckets_stay_when_any_node_is_absent(void **state)
{
	(void)state;
	enum { N = 8 };
	int64_t ids[N], others[N - 1];
	size_t before[BUCKETS], after[BUCKETS];
	for (size_t i = 0; i < N; i++)
		ids[i] = 10001 + (int64_t)i;
	cluster_affinity_buckets(ids, N, BUCKETS, before);
	for (size_t absent = 0; absent < N; absent++) {
		size_t moved = 0;
		for (size_t i = 0; i < N - 1; i++)
			others[i] = ids[i + (i >= absent)];
		cluster_affinity_buckets(others, N - 1, BUCKETS, after);
		for (size_t b = 0; b < BUCKETS; b++)
			moved += ids[before[b]] != others[after[b]];
		assert_in_range(moved, BUCKETS / N, BUCKETS / 3);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_new_node_takes_its_share_and_nothing_else_moves),
		cmocka_unit_test(most_buckets_stay_when_any_node_is_absent),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
