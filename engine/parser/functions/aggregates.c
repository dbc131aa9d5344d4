#include "engine/parser/functions/aggregates.h"

#include <string.h>

#include "lib/base/mem.h"

static const struct plan_aggregate aggregates[] = {
	{ "sum", "sum", PLAN_MERGE_PLAIN, false },
	{ "count", "sum", PLAN_MERGE_COUNT, false },
	{ "count_star", "sum", PLAN_MERGE_COUNT, false },
	{ "avg", "sum", PLAN_MERGE_MEAN, false },
	{ "roost_decimal_sum", "roost_decimal_sum", PLAN_MERGE_PLAIN, false },
	{ "roost_decimal_sum_keys", "roost_decimal_sum_keys", PLAN_MERGE_PLAIN, false },
	{ "roost_sketch", "roost_sketch_merge", PLAN_MERGE_PLAIN, true },
	{ "roost_sketch_merge", "roost_sketch_merge", PLAN_MERGE_PLAIN, true },
	{ "roost_bitmap_union", "roost_bitmap_union", PLAN_MERGE_PLAIN, true },
	{ "roost_bitmap_intersect", "roost_bitmap_intersect", PLAN_MERGE_PLAIN, true },
	{ "roost_hll_union", "roost_hll_union", PLAN_MERGE_PLAIN, true },
	{ "roost_hll_of", "roost_hll_union", PLAN_MERGE_PLAIN, true },
	{ "roost_hll_of_integers", "roost_hll_union", PLAN_MERGE_PLAIN, true },
	{ "roost_hll_counted", "roost_hll_union", PLAN_MERGE_PLAIN, true },
	{ "roost_hll_counted_integers", "roost_hll_union", PLAN_MERGE_PLAIN, true },
	{ "roost_digest", "roost_digest_merge", PLAN_MERGE_PLAIN, false },
	{ "roost_digest_merge", "roost_digest_merge", PLAN_MERGE_PLAIN, false },
	{ "roost_percentile_of", "roost_percentile_union", PLAN_MERGE_PLAIN, false },
	{ "roost_percentile_union", "roost_percentile_union", PLAN_MERGE_PLAIN, false },
	{ "roost_or_each", "roost_or_each", PLAN_MERGE_PLAIN, true },
	{ "bit_xor", "bit_xor", PLAN_MERGE_PLAIN, false },
	{ "min", "min", PLAN_MERGE_PLAIN, true },
	{ "max", "max", PLAN_MERGE_PLAIN, true },
	/* A task without rows returns NULL, which any_value skips. */
	{ "first", "any_value", PLAN_MERGE_PLAIN, true },
	{ "any_value", "any_value", PLAN_MERGE_PLAIN, true },
	{ "bool_and", "bool_and", PLAN_MERGE_PLAIN, true },
	{ "bool_or", "bool_or", PLAN_MERGE_PLAIN, true },
	{ "bit_and", "bit_and", PLAN_MERGE_PLAIN, true },
	{ "bit_or", "bit_or", PLAN_MERGE_PLAIN, true },
};

const struct plan_aggregate *plan_aggregate(const char *name, size_t arguments)
{
	for (size_t i = 0; arguments <= 1 && i < ARRAY_LEN(aggregates); i++)
		if (strcmp(aggregates[i].name, name) == 0)
			return &aggregates[i];
	return NULL;
}

unsigned plan_aggregate_state(const char *name)
{
	static const struct {
		const char *name;
		unsigned rows;
	} states[] = {
		{ "var_pop", 4 },      { "var_samp", 4 },     { "stddev_pop", 4 },
		{ "stddev_samp", 4 },  { "covar_pop", 4 },    { "covar_samp", 4 },
		{ "corr", 8 },         { "arg_max", 4 },      { "arg_min", 4 },
		{ "arg_max_null", 4 }, { "arg_min_null", 4 }, { "approx_quantile", 400 },
	};
	for (size_t i = 0; i < ARRAY_LEN(states); i++)
		if (strcmp(states[i].name, name) == 0)
			return states[i].rows;
	return 0;
}
