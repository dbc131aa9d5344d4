/* Shadow mode: turns readings of a live pool into queries for the simulated pools.
 *
 * A reading has the pool's work and its running queries, but no single query. So each interval becomes equal queries of the mean
 * duration, which together have that concurrency and that work. Lasting saturation hides demand, so the high estimate doubles its work.
 * Thread: one owner; no clock, no I/O. Times are real time. */
#ifndef ROOST_SCALER_EVALUATE_SHADOW_H
#define ROOST_SCALER_EVALUATE_SHADOW_H

#include "scaler/evaluate/comparison.h"

struct evaluate_shadow {
	struct evaluate_comparison *c; /* The comparison is borrowed. */
	struct source_snapshot last;
	int64_t read_ms;                   /* The time of the last reading. */
	double queries;                    /* The fraction of a query that has yet to be sent. */
	double cpu_ms[EVALUATE_ESTIMATES]; /* The work that has yet to be sent. */
	double width;      /* The fraction of a CN that carries over to the next query. */
	double warm_up_ms; /* The pool's new CNs have yet to spend this CPU time on their caches. */
	/* The arrival rate between the last two readings, or 0 if none or unknown. */
	double arrivals_per_ms;
	struct {
		double running, arrivals_per_ms, utilization;
		double tasks; /* The tasks of one CN. */
	} mean;               /* The means cover about a minute. */
	int64_t saturated_ms, unobserved_ms;
};

/* Takes the size of a CN from the first reading, and the CN count unless the settings have one. Returns -EINVAL if the reading has no
 * CPU metrics. */
int evaluate_shadow_begin(struct evaluate_shadow *s, const struct source_snapshot *snap,
                          const char *forecast, int64_t now_ms, struct err *err);
/* Adds a reading. `snap` is NULL if the FE did not respond; the last load is then assumed to continue. Errors are those of sim/replay.h. */
int evaluate_shadow_see(struct evaluate_shadow *s, const struct source_snapshot *snap,
                        int64_t now_ms, struct err *err);
/* Sets the comparison's results and notes. Returns -ENODATA if over a tenth of the time was not observed. */
int evaluate_shadow_sum(struct evaluate_shadow *s, bool last, struct err *err);

#endif
