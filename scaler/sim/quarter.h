/* `roost-scaler sim quarter`: Roost's policy and forecast over months of office days, weekends, holidays and closes.
 *
 * A quarter runs from the 15th of a month, so that one close is seen before the three that are measured. Four idle days follow the
 * last close. Thread: plain values; the same seed gives the same quarter. */
#ifndef ROOST_SCALER_SIM_QUARTER_H
#define ROOST_SCALER_SIM_QUARTER_H

#include "lib/data/zone.h"
#include "scaler/sim/trace.h"

enum { SIM_QUARTER_DAYS_MAX = 140, SIM_QUARTER_IDLE_DAYS = 4, SIM_QUARTER_SLOTS = 8 };

enum sim_calendar {
	SIM_REGULAR, /* 3 CNs on working days and 14 on working days -2 to 4, from 08:00 to 18:00 */
	SIM_UNEVEN,  /* the seed draws the zone, the week, the hours, and each close's size */
	SIM_UNLISTED, /* the same, but the scaler is not given the holidays */
	SIM_CALENDARS,
};

struct sim_day {
	int64_t day; /* local, since 1970 */
	bool holiday, close;
	int64_t nodes;          /* that its load needs */
	int64_t from_ms, to_ms; /* real time */
	int64_t lunch_ms;       /* the start of an hour with half the nodes; 0: none */
};

struct sim_quarter {
	enum sim_calendar calendar;
	uint64_t seed;
	struct data_zone zone;
	bool from_sunday; /* the working week */
	int first, last;  /* the working days of an ordinary close */
	int opens;        /* the usual minute */
	int64_t close_nodes;
	uint64_t wait_target_s; /* set by the caller; 0: the default */
	struct sim_day days[SIM_QUARTER_DAYS_MAX];
	size_t n, measured_from; /* the last SIM_QUARTER_IDLE_DAYS are idle */
};

void sim_quarter_make(enum sim_calendar calendar, uint64_t seed, struct sim_quarter *ret);
/* roostAutoscaling.forecast for it, as JSON; malloc'd. */
char *sim_quarter_settings(const struct sim_quarter *q, bool enabled, bool declared);
int64_t sim_quarter_midnight(const struct sim_quarter *q, size_t day); /* real time; day <= n */
/* The mean number of slots that the load keeps busy at that time. */
double sim_quarter_load(const struct sim_day *d, int64_t real_ms);
int64_t sim_quarter_need(const struct sim_day *d, int64_t real_ms); /* nodes */
double sim_quarter_need_hours(const struct sim_day *d);
/* The queries of the days from `from` to before `to`; time 0 is the first midnight. */
void sim_quarter_trace(const struct sim_quarter *q, size_t from, size_t to, struct sim_trace *ret);

struct sim_figures { /* of the measured days */
	double need_hours, node_hours, waited_hours;
	double idle_hours;  /* node hours of the idle days, which the others leave out */
	int mornings, cold; /* of closes */
};
struct policy_forecast;
/* exact: no queries are simulated. The pool has the larger of the need and the forecast in each minute, so the figures are the
 * forecast's alone. Otherwise the policy sizes the pool by its queue. */
struct sim_figures sim_quarter_run(const struct sim_quarter *q, struct policy_forecast *f,
                                   bool exact);

int sim_quarter_main(int argc, char **argv);

#endif
