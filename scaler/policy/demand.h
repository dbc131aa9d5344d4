/* The nodes that one snapshot calls for, before the window and the forecasts. Internal to the policy. */
#ifndef ROOST_SCALER_POLICY_DEMAND_H
#define ROOST_SCALER_POLICY_DEMAND_H

#include "scaler/policy/policy.h"

struct demand {
	int64_t node_slots; /* of one node */
	int64_t running;    /* slots in use */
	int64_t waiting;    /* slots asked for by queries that wait */
	double service_s;   /* 0: unknown */
	double start_s;     /* from ordering a node until it works */
	double age_s;       /* since the queue was last empty */
	double growth;      /* of the queued work, in slots */
	double stuck_s;     /* the oldest query's wait for the present nodes */
	bool standing;      /* the queue neither grows nor drains */
	bool panic;         /* somebody waits for more than half of what is allowed */
	bool catching_up;   /* the oldest query was queued before the pool last grew */
	bool was_late;      /* a wait exceeded the target within the last few windows */
	bool late_again;    /* a second queue within a window has just exceeded it */
	bool on_target;     /* the queue meets the target, and will until a node could start */
	bool worth;         /* whether more nodes than there are would help in time */
	int64_t need;       /* nodes */
};

/* Updates the state's measurements. */
struct demand policy_demand(const struct source_limits *l, const struct source_snapshot *snap,
                            struct policy_state *s, int64_t now);

static inline int64_t at_least(int64_t a, int64_t b)
{
	return a > b ? a : b;
}

static inline int64_t clamp(int64_t n, const struct source_limits *l)
{
	return n < l->min ? l->min : n > l->max ? l->max : n;
}

#endif
