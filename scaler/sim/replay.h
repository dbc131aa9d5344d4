/* Runs a stream of logged queries through one simulated pool, for any length of time and in bounded memory.
 *
 * Thread: one owner; deterministic. The queries arrive at their logged times, whatever the responses (open loop). Time 0 is the
 * start of the pool, which has its minimum of warm nodes then. A fixed pool is SIM_HPA_ON_CPU with min = max.
 * After an error only sim_replay_free() is allowed: a replay never returns the figures of a part. */
#ifndef ROOST_SCALER_SIM_REPLAY_H
#define ROOST_SCALER_SIM_REPLAY_H

#include "scaler/sim/scalers.h"

enum { SIM_REPLAY_DAYS_MAX = 400, SIM_REPLAY_NODES_MAX = 200, SIM_REPLAY_WAITING_MAX = 200000 };

struct sim_replay_config {
	enum sim_scaler kind;
	/* `slots` are a CN's cores. For the HPA, `target` multiplies 70%. For Roost, `forecast` (borrowed, may be NULL) has the
	 * calendar, and `real_ms` is the real time of time 0. */
	struct sim_scaler_config scaler;
	struct sim_machines machines;
	/* The number of CNs, of the same size, on which the log was written. */
	int64_t logged_nodes;
};
/* Returns Roost's policy with its defaults, on 1 to 20 CNs of 16 cores that are never reclaimed. */
struct sim_replay_config sim_replay_defaults(void);

struct sim_logged {
	int64_t start_ms;    /* The query's arrival, relative to time 0. */
	int64_t duration_ms; /* The query's duration, excluding its wait in the queue. */
	int64_t cpu_ms;
};

struct sim_replay_figures {
	double node_hours; /* The hours of all machines, from launch to end. */
	double pod_hours;
	int64_t most_nodes;
	/* The numbers of finished and killed queries. StarRocks kills the queries of a CN that leaves. */
	size_t finished, killed;
	double response_p50_s, response_p95_s; /* The percentiles are accurate to 1%. */
	double response_mean_s, waited_hours;
	/* The samples are SIM_SAMPLE_MS apart, start at time 0, and are valid until the next call. */
	const struct sim_sample *samples;
	size_t n_samples;
};

struct sim_replay;
/* Returns -EINVAL if the pool's limits or its CNs' size are out of range. */
int sim_replay_new(const struct sim_replay_config *c, struct sim_replay **ret, struct err *err);
void sim_replay_free(struct sim_replay *r);
/* Declares that the next queries were logged on a pool of `nodes` CNs, and that each used `width` of them (0 if unknown). */
void sim_replay_set_logged_nodes(struct sim_replay *r, int64_t nodes, int64_t width);
/* Adds a query. Queries come in the order of their starts, and a late one arrives now. Returns -E2BIG if a limit is exceeded, which
 * `err` names. */
int sim_replay_add(struct sim_replay *r, struct sim_logged query, struct err *err);
int sim_replay_advance(struct sim_replay *r, int64_t until_ms, struct err *err);
/* Runs until all queries have ended. Returns -E2BIG if some are still waiting after SIM_DRAIN_LIMIT_MS. */
int sim_replay_drain(struct sim_replay *r, struct err *err);
/* Returns the results so far, which include only the queries that have ended. */
struct sim_replay_figures sim_replay_figures(struct sim_replay *r);

DEFINE_CLEANUP(struct sim_replay, sim_replay_free)

#endif
