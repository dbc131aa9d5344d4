/* The one evaluator of pruning. DuckDB computes constants and conditions in the FE's parser process, or on a worker if they read
 * tables. Results are cached by statement and by the files that it reads. Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/derive.h"
#include "engine/planner/query/prune/pruner.h"

/* Returns true if the rule, an enum plan_rule, is enabled. */
bool plan_pruner_applies(const struct plan_pruner *p, unsigned rule);
/* Returns the ways in which the query reads the scan, or NULL if they are not known. */
const struct plan_readings *plan_readings_of(struct plan_pruner *p, const struct plan_scan *s);

struct plan_folding {
	/* Returns true if comparing the operand with a literal can prune. */
	bool (*prunes)(const void *arg, const json_t *operand);
	bool (*is_literal)(const json_t *operand);
	const void *arg;
};
/* Returns a copy of the tree in which constants compared with pruning operands are literals, or NULL if there are no such constants. */
json_t *plan_fold_constants(struct plan_pruner *p, json_t *tree, const struct plan_folding *how);

struct plan_run {
	int64_t first, last;
};
/* The runs are sorted and disjoint. */
typedef VEC(struct plan_run) plan_runs;
static inline void plan_runs_clear(plan_runs *runs)
{
	vec_free(runs);
}

/* Builds a query that returns the distinct values of the integer expression e as one string. It takes ownership of its arguments, and
 * `from` may be NULL. */
json_t *plan_select_integers(json_t *e, json_t *from, json_t *where);
/* Runs a query from plan_select_integers(), and merges the nearest runs until at most `most` remain. Returns false on failure. The keys
 * of `scans`, which may be NULL, name the scans that the query reads. */
bool plan_evaluate_integers(struct plan_pruner *p, json_t *select, json_t *scans, size_t most,
                            plan_runs *ret);
