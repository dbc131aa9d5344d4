/* What a table's metadata proves about its rows. Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/pruner.h"

struct plan_witness {
	/* The proven bound, which the caller owns, or NULL if nothing is proven. */
	json_t *literal;
	bool is_exclusive; /* For min(), the row's value is below the literal and not equal to it. */
};
/* Finds a literal such that some row certainly has at least that value in a partition column, or at most that value if !max. */
struct plan_witness plan_find_witness(struct plan_pruner *p, const struct plan_table *t,
                                      const char *column, bool max);
/* Returns the exact number of rows of an Iceberg table without deletes, or -1 for any other table. */
int64_t plan_count_rows(struct plan_pruner *p, const struct plan_table *t);
