/* Evaluates conditions for the listed values of partition columns. Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/evaluate.h"

struct plan_tuples {
	/* A map {name: {at, padded?}}, where `at` is the column's position in a tuple. */
	json_t *columns;
	/* Returns a new array of tuples, each an array of strings and nulls. */
	json_t *(*list)(void *arg);
	void *arg;
	int64_t rows; /* The number of rows in the table. */
};

/* Returns a malloc'd flag for each tuple that is true if the scan may need its rows, or NULL if the scan may need all. Evaluates the
 * conditions that read only the tuples' columns, removes them from the array, and runs lookups. */
bool *plan_passing_tuples(struct plan_pruner *p, const struct plan_scan *s,
                          const struct plan_tuples *tuples, json_t *conditions);
