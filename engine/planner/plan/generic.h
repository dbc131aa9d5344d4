/* A generic plan: a bound query without the values of its parameters and without the files of its tables.
 *
 * Each run prunes partitions and tablets by its own values, and reads the tables' current version, so the plan survives loads.
 * Thread: read only once it is made. */
#ifndef ROOST_ENGINE_PLAN_GENERIC_H
#define ROOST_ENGINE_PLAN_GENERIC_H

#include "engine/planner/bind/bind.h"
#include "engine/planner/placement/plan.h"

struct plan_generic;

/* Takes ownership of q, which must be bound with parameters (ast/parameter.h) and not read FILES(). If q reads an external table, the
 * plan has no task. */
struct plan_generic *plan_generic_new(struct plan_query *q);
void plan_generic_free(struct plan_generic *g);

const struct plan_query *plan_generic_query(const struct plan_generic *g);

/* Enables plan_generic_dag(), and returns the task's statement. pruning: for each scan the condition
 * that prunes its partitions, or null; stolen.
 * *ret_filters: its plan_filters_statement(). */
json_t *plan_generic_task(struct plan_generic *g, json_t *pruning, json_t **ret_filters);

/* A shallow copy of the query, which owns only files and the results of pruning. Its tree has the values of an earlier run. */
struct plan_generic_run {
	struct plan_query query;
	struct plan_table *tables;
};
/* False: a table is gone or has changed. Close it in any case. The caller checks afterwards that no definition has changed. */
bool plan_generic_open(const struct plan_generic *g, struct meta *m, const json_t *parameters,
                       struct plan_generic_run *ret);
void plan_generic_close(struct plan_generic_run *x);
/* The task, still without its statement, on the dag's only node. NULL: no single worker should run it.
 * logical: DuckDB's plan for the run's values, for aggregation in the scan. If it is NULL, in->optimise is asked, or in->preagg_rows is 0. */
struct coord_dag *plan_generic_dag(const struct plan_generic *g, struct plan_generic_run *run,
                                   const struct plan_input *in, const json_t *logical);

#endif
