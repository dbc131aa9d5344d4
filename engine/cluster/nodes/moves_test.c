#include "engine/cluster/nodes/moves.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#include "engine/catalog/meta/replicas.h"
#include "engine/cluster/nodes/location.h"

enum { NODES = 9, TABLETS = 24, ROUNDS_MAX = 100 };

static size_t roll(uint64_t *seed, size_t n)
{
	*seed = *seed * 6364136223846793005U + 1442695040888963407U;
	return (size_t)(*seed >> 33) % n;
}

static void finish(struct meta_tablet *t, const struct cluster_move *mv)
{
	assert_false(meta_is_replica(t, mv->to));
	assert_true(!mv->from || meta_is_replica(t, mv->from));
	if (mv->to)
		t->replicas[t->n_replicas++] = mv->to;
	for (size_t r = 0; r < t->n_replicas; r++)
		if (t->replicas[r] == mv->from)
			t->replicas[r] = t->replicas[--t->n_replicas];
}

/* Moves end in any order, with new plans in between. */
static void settle(struct cluster_scene *s, const struct meta_table *t, uint64_t *seed)
{
	for (int round = 0; round < ROUNDS_MAX; round++) {
		cluster_plan_moves(s, &t, 1);
		if (!s->n_moves)
			return;
		for (size_t n = s->n_moves / 2 + 1; n > 0; n--) {
			struct cluster_move *mv = &s->moves[roll(seed, s->n_moves)];
			finish(&t->tablets[mv->tablet - 1], mv);
			*mv = s->moves[--s->n_moves];
		}
	}
	fail_msg("the moves do not end");
}

static void any_placement_settles_across_zones(void **state)
{
	(void)state;
	for (uint64_t run = 0; run < 300; run++) {
		uint64_t seed = run;
		struct cluster_node nodes[NODES] = { 0 };
		struct meta_tablet tablets[TABLETS] = { 0 };
		struct cluster_label labels[NODES] = { 0 };
		const bool lost[NODES] = { false };
		struct cluster_scene s = { .nodes = nodes,
			                   .lost = lost,
			                   .labels = labels,
			                   .n = 3 + roll(&seed, NODES - 2),
			                   .relocate = true,
			                   .balance = true };
		const struct meta_table t = { .tablets = tablets,
			                      .n_tablets = TABLETS,
			                      .replication_num = 1 + (int)roll(&seed, 3) };
		for (size_t i = 0; i < s.n; i++) {
			nodes[i] = (struct cluster_node){ .id = (int64_t)i + 1, .alive = true };
			(void)snprintf(labels[i].text, META_LOCATION_MAX, "zone:%zu", i % 3);
		}
		for (size_t i = 0; i < TABLETS; i++) {
			tablets[i].id = (int64_t)i + 1;
			for (int k = 0; k < 4; k++) {
				int64_t node = 1 + (int64_t)roll(&seed, s.n);
				if (!meta_is_replica(&tablets[i], node))
					tablets[i].replicas[tablets[i].n_replicas++] = node;
			}
		}
		settle(&s, &t, &seed);
		for (size_t i = 0; i < TABLETS; i++) {
			unsigned zones = 0;
			for (size_t r = 0; r < tablets[i].n_replicas; r++)
				zones |= 1U << tablets[i].replicas[r] % 3;
			assert_int_equal(tablets[i].n_replicas, t.replication_num);
			assert_int_equal(__builtin_popcount(zones), t.replication_num);
		}
		for (size_t i = 3; i < s.n; i++)
			assert_in_range(nodes[i].tablets + 1, nodes[i - 3].tablets,
			                nodes[i - 3].tablets + 2);
	}
}

static void selectors(void **state)
{
	static const struct {
		const char *selector;
		bool valid, matches;
	} cases[] = { { "zone", false, false },
		      { "zone:", false, false },
		      { "*:a", false, false },
		      { "a:b:c", false, false },
		      { "", true, true },
		      { "*", true, true },
		      { "zone:*", true, true },
		      { "rack:*", true, false },
		      { "zone:b, zone : a", true, true },
		      { "zone:aa", true, false } };
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(cases); i++) {
		assert_int_equal(cluster_selector_valid(cases[i].selector), cases[i].valid);
		assert_int_equal(cluster_location_matches(cases[i].selector, "zone:a"),
		                 cases[i].matches);
	}
	assert_false(cluster_location_matches("*", ""));
	assert_false(cluster_location_valid("zone:*"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(selectors),
		cmocka_unit_test(any_placement_settles_across_zones),
	};
	return cmocka_run_group_tests(tests, NULL, NULL);
}
