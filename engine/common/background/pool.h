/* The process's pool of threads for background jobs, with timers.
 *
 * Jobs mostly wait for workers, some for months. So the pool grows with the jobs that are due, and none waits for another. Each
 * owner limits how many it submits. If the system refuses a thread, due jobs take the next free one.
 * Thread: safe. Jobs and timers may call all but background_stop() of their own group. */
#pragma once

#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

/* Jobs and timers that stop together. Starts zeroed. */
struct background_group {
	atomic_bool stop; /* its jobs should return soon */
	size_t entries;   /* under the pool's lock */
};

/* Calls job once, also in a stopping group, so it may own arg. */
void background_run(struct background_group *g, void (*job)(void *arg), void *arg);
/* Calls tick after first_ms, and again after the milliseconds that each call returns, plus up to 25. Its calls never overlap. */
void background_timer(struct background_group *g, int64_t first_ms, int64_t (*tick)(void *arg),
                      void *arg);
/* Makes the group's timers due. One that is running is called again. */
void background_wake(struct background_group *g);
/* Sets stop, ends the timers and waits for the jobs. */
void background_stop(struct background_group *g);
