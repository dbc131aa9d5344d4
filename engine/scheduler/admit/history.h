/* The cost of earlier runs of a statement, by the hash of its text without literals.
 *
 * Thread: safe. Limits: ADMIT_HISTORY_MAX statements; a collision replaces the older entry. */
#ifndef ROOST_ENGINE_ADMIT_HISTORY_H
#define ROOST_ENGINE_ADMIT_HISTORY_H

#include <stdbool.h>
#include <stdint.h>

enum { ADMIT_HISTORY_MAX = 16384 };

struct admit_cost {
	int64_t work_ms; /* of processors, on all nodes */
	int64_t bytes;   /* of memory, on one */
	bool exhausted;  /* its last run failed for lack of memory */
	bool resized;    /* its last run changed cns; set by the history */
	uint32_t cns;    /* of its last run, under a deadline or budget; otherwise 0 */
};

struct admit_history;
struct admit_history *admit_history_new(void);
void admit_history_free(struct admit_history *h);

/* False: it has not run. h may be NULL. */
bool admit_history_get(struct admit_history *h, uint64_t key, struct admit_cost *ret);
/* Work is a moving mean. Memory rises at once and falls slowly: too little costs a second attempt, too much only waiting.
 * A run on another number of CNs has caches to fill, so it does not raise the work. */
void admit_history_put(struct admit_history *h, uint64_t key, struct admit_cost used);

#endif
