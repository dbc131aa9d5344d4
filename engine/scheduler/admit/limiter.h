/* A FIFO concurrency limit for planning.
 *
 * A holder stops counting after ADMIT_LIMITER_MS, so a wait for object storage blocks no other session.
 * Thread: safe; admit_limiter_enter() blocks. */
#ifndef ROOST_ENGINE_SCHEDULER_ADMIT_LIMITER_H
#define ROOST_ENGINE_SCHEDULER_ADMIT_LIMITER_H

#include <stdbool.h>
#include <stdint.h>

enum { ADMIT_LIMITER_MS = 1000 };

struct admit_limiter;
struct admit_limiter *admit_limiter_new(unsigned width);
void admit_limiter_free(struct admit_limiter *g);
/* The pass to leave with; 0: cancelled (may be NULL) said so. */
uint64_t admit_limiter_enter(struct admit_limiter *g, bool (*cancelled)(void *arg), void *arg);
void admit_limiter_leave(struct admit_limiter *g, uint64_t pass);
unsigned admit_limiter_waiting(struct admit_limiter *g, int64_t *ret_longest_ms);

#endif
