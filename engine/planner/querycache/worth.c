#include "engine/planner/querycache/worth.h"

#include <math.h>

enum {
	LOSS_SHARE = 10,
	GROUP_ROWS = 400, /* that a scan aggregates for the cost of a partial group */
};

enum plan_cache_choice plan_cache_choose(const struct plan_cache_use *use)
{
	const double row_ms = use->work_ms / fmax((double)use->rows, 1),
		     saved_ms = row_ms * (double)use->hit_rows,
		     /* At worst, groups double the work. */
		groups_ms = fmin(use->groups * (double)GROUP_ROWS * row_ms, use->work_ms),
		     cost_ms = (double)use->tasks * (double)PLAN_TASK_MS + groups_ms;
	if (!use->tasks)
		return PLAN_CACHE_NOW;
	const double allowed_ms = use->work_ms / (double)LOSS_SHARE + use->running * use->work_ms;
	if ((use->hit_rows || use->uncached_runs || use->running) &&
	    cost_ms - saved_ms <= allowed_ms)
		return PLAN_CACHE_NOW;
	const double background_ms = use->work_ms - saved_ms + groups_ms +
	                             (double)use->background_tasks * (double)PLAN_TASK_MS;
	return background_ms <= use->uncached_runs * use->work_ms / (double)LOSS_SHARE
	               ? PLAN_CACHE_BACKGROUND
	               : PLAN_CACHE_LATER;
}
