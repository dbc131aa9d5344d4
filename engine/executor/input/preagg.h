/* Applies the hint of engine/common/exec/preagg.h to a task whose inputs are open.
 *
 * Thread: the task's. Ownership: the results live until duck_preagg_close(), which follows the end of the task's statement. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_PREAGG_H
#define ROOST_ENGINE_EXECUTOR_INPUT_PREAGG_H

#include "engine/executor/task/task.h"

struct preagg_table;

enum duck_preagg_outcome {
	DUCK_PREAGG_UNUSED,
	DUCK_PREAGG_DONE, /* t->fragment is the hint's statement */
	DUCK_PREAGG_GAVE_UP, /* the inputs must be opened again, since their sources have its filters */
};

enum duck_preagg_outcome duck_preagg(struct duck_task *t, const json_t *inputs);
struct duck_preagg_totals {
	uint64_t input_rows, groups, spill_bytes; /* input_rows: before any filter */
};
struct duck_preagg_totals duck_preagg_totals(const struct duck_task *t);
/* Adds a line for each scan, or the reason for giving up, to a profile's operators. */
void duck_preagg_operators(const struct duck_task *t, json_t *operators);
/* The scan's result and its name, if the statement reads nothing else (the hint's groups_only); otherwise NULL. */
const struct preagg_table *duck_preagg_groups(const struct duck_task *t, const char **ret_name);
void duck_preagg_profile(
	struct duck_task *t); /* the statement then runs on the task's connection */
json_t *duck_preagg_stats(const struct duck_task *t); /* NULL without the hint */
void duck_preagg_close(struct duck_task *t);

#endif
