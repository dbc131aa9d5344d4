/* Lets one task update the delete bitmap of a data file while others wait for it.
 *
 * A task waits only for claims that are older than its call, and holds none meanwhile. So it cannot deadlock, and tasks that cannot use each
 * other's results do not form a queue. Thread: safe. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LAKE_CLAIMS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LAKE_CLAIMS_H

#include <stdatomic.h>
#include <stdint.h>

#include "lib/base/vec.h"

struct duck_claim {
	VEC(const char *) paths; /* The paths to claim, which the caller adds. They are borrowed. */
	uint64_t number;
};

/* Waits, and then claims the paths that are free. It returns early if the task is cancelled. */
void duck_claim_take(struct duck_claim *c, const atomic_bool *cancelled);
void duck_claim_release(struct duck_claim *c);

#endif
