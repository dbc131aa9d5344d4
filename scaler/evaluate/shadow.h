/* Shadow mode: turns readings of a live pool into queries for the simulated pools.
 *
 * A reading has the pool's work and its running queries, but no single query. So each interval becomes equal queries of the mean
 * duration, which together have that concurrency and that work. Lasting saturation hides demand, so the high estimate doubles its work.
 * Thread: one owner; no clock, no I/O. Times are real time. */
#ifndef ROOST_SCALER_EVALUATE_SHADOW_H
#define ROOST_SCALER_EVALUATE_SHADOW_H

#include "scaler/evaluate/comparison.h"

struct evaluate_shadow {
	struct evaluate_comparison *c; /* It is borrowed. */
	struct source_snapshot last;
	int64_t read_ms;                   /* The last reading is of this time. */
	double queries;                    /* This fraction of a query has yet to be sent, */
	double cpu_ms[EVALUATE_ESTIMATES]; /* with this work. */
	double width;                      /* This fraction of a CN goes to the next query. */
	double warm_up_ms; /* The pool's new CNs have yet to spend this CPU time on their caches. */
	double arrivals_per_ms; /* This is the rate between the last two readings; 0 means none or unknown. */
	struct {
		double running, arrivals_per_ms, utilization;
		double tasks; /* A CN has so many. */
	} mean;               /* These cover about a minute. */
	int64_t saturated_ms, unobserved_ms;
};

/* The first reading gives the size of a CN, and the count unless the settings have one. -EINVAL: it has no CPU figures. */
int evaluate_shadow_begin(struct evaluate_shadow *s, const struct source_snapshot *snap,
                          const char *forecast, int64_t now_ms, struct err *err);
/* With NULL, the FE did not answer, and the last load is taken to go on. Errors are those of sim/replay.h. */
int evaluate_shadow_see(struct evaluate_shadow *s, const struct source_snapshot *snap,
                        int64_t now_ms, struct err *err);
/* Sets the comparison's figures and notes. -ENODATA: over a tenth of the time was not observed. */
int evaluate_shadow_sum(struct evaluate_shadow *s, bool last, struct err *err);

#endif
