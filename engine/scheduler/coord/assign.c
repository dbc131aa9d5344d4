/* Where a task's next attempt runs. */
#include "engine/scheduler/admit/admit.h"
#include "engine/scheduler/coord/coord_priv.h"

bool coord_may_run(const struct run *r, const struct run_task *t)
{
	size_t readers = 0;
	for (size_t i = 0; r->d->stages[t->stage].is_volatile && t->attempts && i < r->n_tasks;
	     i++) {
		const struct coord_stage *s = &r->d->stages[r->tasks[i].stage];
		for (size_t k = 0; k < s->n_links; k++)
			readers +=
				s->links[k].stage == t->stage && r->tasks[i].state != TASK_WAITING;
	}
	return !readers;
}
