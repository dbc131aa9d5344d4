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
	int64_t nodes; /* Today's pool has so many CNs. */
	double cores;  /* A CN has so many. */
	struct source_limits limits;
	enum sim_engine engine;
	struct data_zone zone;
	double price;   /* of a node hour; 0: estimated from the cores */
	double boot_s;  /* from an order to a serving CN; 0: the simulator's 85 to 325 s */
	double hpa_pct; /* This is the HPA's target. */
	int64_t speed;  /* The cluster's time ran so much faster, as in the benchmark. */
};

enum evaluate_pool { EVALUATE_FIXED, EVALUATE_HPA, EVALUATE_ROOST, EVALUATE_POOLS };
enum evaluate_estimate { EVALUATE_LOW, EVALUATE_HIGH, EVALUATE_ESTIMATES };

struct evaluate_run {
	struct sim_replay *replay; /* NULL: this estimate is not simulated. */
	struct policy_forecast *forecast;
	struct sim_replay_figures figures;
};

struct evaluate_comparison { /* Zero it, and set the settings and from_ms. */
	struct evaluate_settings settings;
	int64_t from_ms, until_ms;
	bool live;       /* The load is that of a running cluster, not of a log. */
	VEC(float) busy; /* The work fills so many CNs in each SIM_SAMPLE_MS of simulated time. */
	struct evaluate_run runs[EVALUATE_POOLS][EVALUATE_ESTIMATES];
	struct evaluate_closes closes;
	struct {
		double node_hours; /* Zero means unknown. */
		double response_p50_s, response_p95_s;
	} measured;
	size_t queries, unreadable;
	VEC(char *) notes; /* They say what the reader must know about the input. */
};
void evaluate_comparison_release(struct evaluate_comparison *c);

/* Control characters are replaced, because notes quote file names. */
void evaluate_note(struct evaluate_comparison *c, const char *fmt, ...)
	__attribute__((format(printf, 2, 3)));
void evaluate_notes_clear(struct evaluate_comparison *c);

/* Adds to `busy`. The query lies within SIM_REPLAY_DAYS_MAX days from from_ms on. */
void evaluate_add_work(struct evaluate_comparison *c, struct sim_logged query);
struct evaluate_load evaluate_load_of(const struct evaluate_comparison *c);

/* Returns the CPU time that the cold cache of a simulated CN costs. */
double evaluate_warm_up_ms(const struct evaluate_comparison *c);

/* forecast: as policy_calendar_parse() takes it. */
int evaluate_start(struct evaluate_comparison *c, const char *forecast, bool ranged,
                   struct err *err);
/* Both do nothing for a run that is not simulated. Errors are those of sim/replay.h. */
int evaluate_run_add(const struct evaluate_comparison *c, struct evaluate_run *run,
                     struct sim_logged query, struct err *err);
/* Sets the run's figures up to until_ms. With `last`, the response times include the queries that were still running then. */
int evaluate_run_sum(const struct evaluate_comparison *c, struct evaluate_run *run, bool last,
                     struct err *err);

#endif
