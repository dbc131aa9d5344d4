/* Whether a query uses the query cache when its session has not asked for it. The cache may cost a tenth of the CPU time that the
 * query needs without it, in one run or, for entries that the background stores, over all runs so far. Runs that overlap are a
 * burst, in which the cache may cost as much as the other runs, since all later ones share its entries.
 * Thread: a pure function. */
#ifndef ROOST_ENGINE_PLAN_WORTH_H
#define ROOST_ENGINE_PLAN_WORTH_H

#include <stddef.h>
#include <stdint.h>

enum {
	PLAN_TASK_MS = 8, /* the fixed CPU time of a task */
	/* A hit after a load takes two tasks, so it saves nothing of a run that takes less than this. */
	PLAN_CACHED_MS_MIN = 2 * PLAN_TASK_MS,
};

struct plan_cache_use {
	double work_ms; /* of the query without the cache */
	int64_t rows, hit_rows;
	double groups;           /* of the entries that it would merge; infinite: not known */
	size_t tasks;            /* for its missing entries */
	size_t background_tasks; /* likewise, with entries by partition */
	unsigned uncached_runs;  /* since it last stored entries */
	unsigned running;        /* The other runs that are scanning the same rows now. */
};

enum plan_cache_choice { PLAN_CACHE_NOW, PLAN_CACHE_BACKGROUND, PLAN_CACHE_LATER };
enum plan_cache_choice plan_cache_choose(const struct plan_cache_use *use);

#endif
