/* The nodes that one snapshot calls for, before the window and the forecasts. Internal to the policy. */
#ifndef ROOST_SCALER_POLICY_DEMAND_H
#define ROOST_SCALER_POLICY_DEMAND_H

#include <math.h>

#include "scaler/policy/policy.h"

struct demand {
	int64_t node_slots; /* of one node */
	int64_t running;    /* slots in use */
	int64_t waiting;    /* slots asked for by queries that wait */
	double beat_s;      /* the unit of the policy's durations */
	double passed_s;    /* since the last snapshot */
	double service_s;   /* 0: unknown */
	double start_s;     /* from ordering a node until it works */
	double age_s;       /* since the queue was last empty */
	double growth;      /* of the queued work, in slots */
	double recent;      /* the waiting slots at their last peak */
	double stuck_s;     /* the oldest query's wait for the present nodes */
	bool draining;      /* at its present rate the queue is gone before a node has started */
	bool level;         /* it has stopped growing */
	bool panic;         /* somebody waits for more than half of what is allowed */
	bool catching_up;   /* the oldest query was queued before the pool last grew */
	bool relieved;      /* nodes have joined since the queue began, or there are none */
	bool late_again;    /* a second backlog within a window has just missed the target */
	bool on_target;     /* the queue meets the target, and will until a node could start */
	bool surging;       /* it is longer than random arrivals explain, and does not drain */
	bool lasting;       /* it neither empties nor drains */
	bool distorted; /* new nodes are cold or clear a backlog, which inflates the busy slots */
	int64_t period_ended; /* with this snapshot, of the average since a backlog; from 1, or 0 */
	double slot_target;   /* the share of the slots that is to be busy on average */
	double target;        /* The share of the CPUs that is to be busy on average. */
	double average_s;     /* The period that the averages cover. */
	double work;          /* the nodes that the work fills, on average */
	int64_t for_work;     /* The nodes that this work needs at the target utilization. */
	int64_t for_contention; /* The node count that saturated CPUs call for, or 0. */
	int64_t measured; /* The nodes needed for the work, the slots and the memory in use. */
	int64_t average;  /* Like `measured`, but computed from the averages alone. */
	int64_t order;    /* nodes for the queue, an estimate; 0: it calls for none */
};

/* Updates the state's measurements. */
struct demand policy_demand(const struct source_limits *l, const struct source_snapshot *snap,
                            struct policy_state *s, int64_t now);

/* work.c: sets the demand's targets, `work`, `for_work` and `for_contention`, and returns the nodes for the average work. */
int64_t policy_measure_work(const struct source_limits *l, const struct source_snapshot *snap,
                            struct policy_state *s, int64_t now, struct demand *d);
/* Returns true if removing a busy node would cut its queries short, or its work is not known well enough. */
bool policy_keeps_busy_nodes(const struct source_limits *l, const struct source_snapshot *snap);

/* An exponential moving average, which the state keeps in thousandths. */
static inline double smooth(int64_t *milli, double value, double passed_s, double over_s)
{
	double mean = (double)*milli / 1000;
	mean += (fmin(fmax(value, 0), 1e12) - mean) * (1 - exp(-passed_s / over_s));
	*milli = (int64_t)(mean * 1000);
	return mean;
}

static inline int64_t at_least(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static inline int64_t at_most(int64_t a, int64_t b)
{
	return a < b ? a : b;
}

static inline int64_t clamp(int64_t n, const struct source_limits *l)
{
	return n < l->min ? l->min : n > l->max ? l->max : n;
}

static inline double beats(const struct demand *d, int n)
{
	return n * d->beat_s;
}

/* Whether `then`, where 0 is never, lies within the last n scale-in windows. */
static inline bool within_windows(const struct source_limits *l, int64_t then, int64_t now, int n)
{
	return then && now - then < n * l->scale_in_window_ms;
}

#endif
