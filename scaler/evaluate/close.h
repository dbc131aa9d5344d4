/* Finds the monthly close in a cluster's load, and writes it as the closes of roostAutoscaling.forecast.
 *
 * Thread: pure functions. */
#ifndef ROOST_SCALER_EVALUATE_CLOSE_H
#define ROOST_SCALER_EVALUATE_CLOSE_H

#include "scaler/policy/calendar.h"

enum { EVALUATE_CLOSES_MAX = 3, EVALUATE_CLOSE_DAYS_MIN = 14 };

struct evaluate_load {
	const float *nodes; /* The number of CNs that each step's work would keep busy. */
	size_t n;
	int64_t from_ms;
	double step_ms;
};

struct evaluate_closes {
	bool from_sunday; /* The working week is Sunday to Thursday. */
	int days;         /* The number of whole working days in the load. */
	int seen;         /* The number of closes that occurred in the load. */
	/* The close's first and last working day, numbered as in a declared close. */
	int first, last;
	int from, until; /* The close's daily start and end, in minutes of the day. */
	/* The first size is that of every month. Larger ones follow, with a bit for each of their months. */
	struct evaluate_size {
		unsigned months;
		int replicas;
	} sizes[EVALUATE_CLOSES_MAX];
	int n; /* The number of sizes, or 0 if no close was found. */
};

/* A close that needs no more than `min` CNs is not reported. Sizes end at `max`. */
struct evaluate_closes evaluate_closes_find(const struct evaluate_load *load,
                                            const struct data_zone *zone, int64_t min, int64_t max);
/* Returns the fields of `forecast` as malloc'd YAML, with `indent` before each line. */
char *evaluate_closes_yaml(const struct evaluate_closes *c, const struct data_zone *zone,
                           const char *indent);

#endif
