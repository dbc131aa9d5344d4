/* Writes the conditions of an external table's scans as the test that its metadata can apply. Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/evaluate.h"

struct plan_file_tester {
	const struct lake_table *lake;
	const struct plan_table *table;
	bool as_stored;
	size_t constants; /* The number of constants read so far. */
	bool undecided;   /* True if the test omits a part of the condition. */
};

/* Returns a copy in which the constants of comparisons are literals, or NULL if they already are. */
json_t *plan_fold_file_constants(struct plan_pruner *p, const struct plan_file_tester *t,
                                 json_t *e);
/* Returns the file test for the conditions, from which it borrows. Unless NULL, `undecided` receives the conditions that the test does
 * not fully express. */
struct lake_test plan_file_test(struct plan_file_tester *t, const json_t *conditions,
                                json_t *undecided);
