/* One load on three simulated pools: today's fixed one, an HPA's and Roost's.
 *
 * Where CPU times are doubtful, each autoscaled pool runs twice, with the low and the high estimate.
 * Thread: one owner, but the runs are independent, so each can have a thread. Times in this interface are real time. */
#ifndef ROOST_SCALER_EVALUATE_COMPARISON_H
#define ROOST_SCALER_EVALUATE_COMPARISON_H

#include "scaler/evaluate/close.h"
#include "scaler/sim/replay.h"
#include "scaler/source/source.h"

struct evaluate_settings {
	int64_t nodes; /* The number of CNs in today's pool. */
	double cores;  /* The cores of a CN. */
	struct source_limits limits;
	enum sim_engine engine;
	struct data_zone zone;
	double price; /* The price of a node hour, or 0 to estimate it from the cores. */
	/* The time from ordering a CN until it serves, or 0 for the simulator's 85 to 325 s. */
	double boot_s;
	double hpa_pct; /* The HPA's target CPU utilization. */
	/* The factor by which the cluster's time was accelerated, as in the benchmark. */
	int64_t speed;
};

enum evaluate_pool { EVALUATE_FIXED, EVALUATE_HPA, EVALUATE_ROOST, EVALUATE_POOLS };
enum evaluate_estimate { EVALUATE_LOW, EVALUATE_HIGH, EVALUATE_ESTIMATES };

struct evaluate_run {
	struct sim_replay *replay; /* The simulation, or NULL if this estimate is not simulated. */
	struct policy_forecast *forecast;
	struct sim_replay_figures figures;
};

struct evaluate_comparison { /* The caller zeroes this struct, and sets `settings` and from_ms. */
	struct evaluate_settings settings;
	int64_t from_ms, until_ms;
	bool live; /* The load is that of a running cluster, not of a log. */
	/* The number of CNs that the work fills in each SIM_SAMPLE_MS of simulated time. */
	VEC(float) busy;
	struct evaluate_run runs[EVALUATE_POOLS][EVALUATE_ESTIMATES];
	struct evaluate_closes closes;
	struct {
		double node_hours; /* The measured node hours, or 0 if unknown. */
		double response_p50_s, response_p95_s;
	} measured;
	size_t queries, unreadable;
	VEC(char *) notes; /* The notes on the input that the report shows. */
};
void evaluate_comparison_release(struct evaluate_comparison *c);

/* Control characters are replaced, because notes quote file names. */
void evaluate_note(struct evaluate_comparison *c, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
void evaluate_notes_clear(struct evaluate_comparison *c);

/* Adds the query's work to `busy`. The query must be within SIM_REPLAY_DAYS_MAX days after from_ms. */
void evaluate_add_work(struct evaluate_comparison *c, struct sim_logged query);
struct evaluate_load evaluate_load_of(const struct evaluate_comparison *c);

/* Returns the CPU time that the cold cache of a simulated CN costs. */
double evaluate_warm_up_ms(const struct evaluate_comparison *c);

/* `forecast` has the form that policy_calendar_parse() accepts. */
int evaluate_start(struct evaluate_comparison *c, const char *forecast, bool ranged,
                   struct err *err);
/* The next two functions do nothing for a run that is not simulated. Their errors are those of sim/replay.h. */
int evaluate_run_add(const struct evaluate_comparison *c, struct evaluate_run *run,
                     struct sim_logged query, struct err *err);
/* Sets the run's figures up to until_ms. With `last`, the response times include the queries that were still running then. */
int evaluate_run_sum(const struct evaluate_comparison *c, struct evaluate_run *run, bool last,
                     struct err *err);

#endif
