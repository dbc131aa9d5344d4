#include "scaler/sim/quarter.h"

#include <getopt.h>
#include <sys/param.h>

#include "scaler/policy/foresee.h"
#include "scaler/sim/experiment.h"

enum {
	EXIT_USAGE = 2,
	MINUTE_MS = 60000,
	HOUR_MS = 60 * MINUTE_MS,
	MORNING_MS = 30 * MINUTE_MS,
	BOOT_MS = 6 * MINUTE_MS, /* the simulator's slowest, with the pod's start */
	WEEK = 7,
	NODES_MAX = 40,
};
enum mode { LEARNED, DECLARED, OFF, MODES };

static const char *const calendars[SIM_CALENDARS] = { "regular", "uneven", "unlisted" };
static const char *const modes[MODES] = { "learned", "declared", "off" };
static const char usage[] =
	"usage: roost-scaler sim quarter [flags]: the forecast over a quarter with three closes\n"
	"  --calendar NAME   regular; uneven; unlisted: uneven, with holidays that the scaler is "
	"not given (regular)\n"
	"  --forecast NAME   learned; declared: the usual close is declared too; off (learned)\n"
	"  --exact           no queries: the pool has the need, or a higher forecast\n"
	"  --wait-target S   seconds; the queries take 20 s on average (5)\n"
	"  --seeds N         quarters, 1..1000 (1)\n"
	"  --first-seed N    (1)\n";

static double node_hours(const struct sim_world *w, int64_t from_ms, int64_t to_ms)
{
	int64_t ms = 0;
	for (const struct sim_machine *m = w->machines; m < w->machines + w->n_machines; m++)
		ms += MAX(MIN(m->to_ms, to_ms) - MAX(m->from_ms, from_ms), 0);
	return (double)ms / (double)HOUR_MS;
}

static double waited_hours(const struct sim_world *w, int64_t from_ms, int64_t to_ms)
{
	int64_t ms = 0;
	for (size_t i = 0; i < w->arrived; i++) {
		const int64_t at = w->trace->v[i].at_ms, start = w->queries[i].start_ms;
		ms += at >= from_ms && at < to_ms ? (start < 0 ? w->now : start) - at : 0;
	}
	return (double)ms / (double)HOUR_MS;
}

/* Whether the load exceeded the slots at any time in its first half hour. */
static bool is_cold(const struct sim_world *w, const struct sim_day *d, int64_t zero)
{
	for (int64_t at = d->from_ms; at < d->from_ms + MORNING_MS; at += SIM_SAMPLE_MS)
		if (w->samples.v[(at - zero) / SIM_SAMPLE_MS].nodes * (float)SIM_QUARTER_SLOTS <
		    (float)sim_quarter_load(d, at))
			return true;
	return false;
}

static void measure_day(const struct sim_quarter *q, size_t day, const struct sim_world *w,
                        int64_t zero, struct sim_figures *sum)
{
	const struct sim_day *d = &q->days[day];
	const int64_t from = sim_quarter_midnight(q, day) - zero,
		      to = sim_quarter_midnight(q, day + 1) - zero;
	if (day >= q->n - SIM_QUARTER_IDLE_DAYS) {
		sum->idle_hours += node_hours(w, from, to);
		return;
	}
	sum->need_hours += sim_quarter_need_hours(d);
	sum->node_hours += node_hours(w, from, to);
	sum->waited_hours += waited_hours(w, from, to);
	sum->mornings += d->close;
	sum->cold += d->close && is_cold(w, d, zero);
}

/* Each week is a world of its own, which bounds the memory. Only the forecast outlives it, as it outlives a restart. */
static void run_week(const struct sim_quarter *q, size_t from, struct policy_forecast *f,
                     struct sim_figures *sum)
{
	const size_t to = MIN(from + WEEK, q->n);
	struct sim_experiment x = sim_experiment_defaults();
	_cleanup_(sim_trace_free) struct sim_trace trace = { 0 };
	autofree struct sim_world *w = xcalloc(1, sizeof(*w));
	x.scaler.max = NODES_MAX;
	x.scaler.slots = SIM_QUARTER_SLOTS;
	x.scaler.forecast = f;
	if (q->wait_target_s)
		x.scaler.wait_target_s = (double)q->wait_target_s;
	x.scaler.real_ms = sim_quarter_midnight(q, from);
	x.machines.spot_mean_h = 0; /* a reclaim would look like a cold morning */
	const struct sim_pool pool = sim_scaler_pool(SIM_OURS, &x.scaler);
	sim_quarter_trace(q, from, to, &trace);
	sim_world_init(w, &pool, &x.machines, &trace, (q->seed * SIM_QUARTER_DAYS_MAX) + from);
	_cleanup_(sim_scaling_freep) struct sim_scaling *s =
		sim_scaling_new(SIM_OURS, &x.scaler, w);
	const struct sim_decider decider = sim_scaling_decider(s);
	sim_world_run(w, &decider);
	for (size_t day = MAX(from, q->measured_from); day < to; day++)
		measure_day(q, day, w, x.scaler.real_ms, sum);
	sim_world_release(w);
}

/* A morning is cold unless the forecast covered its load a boot before it began. */
static void run_exact_day(const struct sim_quarter *q, size_t day, struct policy_forecast *f,
                          struct sim_figures *sum)
{
	const struct source_limits limits = { .max = NODES_MAX };
	const struct sim_day *d = &q->days[day];
	const int64_t end = sim_quarter_midnight(q, day + 1);
	struct policy_state s = { 0 };
	int64_t minutes = 0, warm = NODES_MAX;
	for (int64_t at = sim_quarter_midnight(q, day); at < end; at += MINUTE_MS) {
		const int64_t need = sim_quarter_need(d, at);
		policy_foresee(f, &limits, at, &s);
		policy_history_note(f->history, at, need);
		minutes += MAX(need, MAX(s.forecast, s.cycle));
		if (at >= d->from_ms - BOOT_MS && at <= d->from_ms)
			warm = MIN(warm, s.forecast);
	}
	if (day >= q->n - SIM_QUARTER_IDLE_DAYS) {
		sum->idle_hours += (double)minutes / 60;
	} else if (day >= q->measured_from) {
		sum->need_hours += sim_quarter_need_hours(d);
		sum->node_hours += (double)minutes / 60;
		sum->mornings += d->close;
		sum->cold += d->close && (double)(warm * SIM_QUARTER_SLOTS) <
		                                 sim_quarter_load(d, d->from_ms + MORNING_MS);
	}
}

struct sim_figures sim_quarter_run(const struct sim_quarter *q, struct policy_forecast *f,
                                   bool exact)
{
	struct sim_figures sum = { 0 };
	for (size_t day = 0; day < q->n; day += exact ? 1 : WEEK)
		(exact ? run_exact_day : run_week)(q, day, f, &sum);
	return sum;
}

static int run(enum sim_calendar calendar, enum mode mode, bool exact, uint64_t wait_target_s,
               uint64_t seed)
{
	autofree struct sim_quarter *q = xmalloc(sizeof(*q));
	_cleanup_(policy_forecast_freep) struct policy_forecast *f = policy_forecast_new();
	struct err err = ERR_INIT;
	sim_quarter_make(calendar, seed, q);
	q->wait_target_s = wait_target_s;
	autofree char *settings = sim_quarter_settings(q, mode != OFF, mode == DECLARED);
	if (policy_forecast_configure(f, settings, NULL, &err) < 0) {
		fprintf(stderr, "roost-scaler sim quarter: %s\n", err.msg);
		return 1;
	}
	const struct sim_figures sum = sim_quarter_run(q, f, exact);
	autofree char *waited = exact ? xstrdup("-") : xasprintf("%.1f", sum.waited_hours);
	printf("| %s | %s | %llu | %.0f | %.3f | %s | %d of %d | %.1f |\n", calendars[calendar],
	       modes[mode], (unsigned long long)seed, sum.need_hours,
	       sum.node_hours / sum.need_hours, waited, sum.cold, sum.mornings, sum.idle_hours);
	return fflush(stdout) != 0;
}

static bool take_name(const char *const *names, int n, int *ret)
{
	for (*ret = 0; *ret < n; ++*ret)
		if (strcmp(names[*ret], optarg) == 0)
			return true;
	return false;
}

static bool take_number(uint64_t least, uint64_t most, uint64_t *ret)
{
	return str_to_u64(str_of(optarg), ret) == 0 && *ret >= least && *ret <= most;
}

int sim_quarter_main(int argc, char **argv)
{
	static const struct option options[] = {
		{ "calendar", required_argument, NULL, 'c' },
		{ "forecast", required_argument, NULL, 'f' },
		{ "seeds", required_argument, NULL, 'n' },
		{ "first-seed", required_argument, NULL, 's' },
		{ "wait-target", required_argument, NULL, 'w' },
		{ "exact", no_argument, NULL, 'x' },
		{ "help", no_argument, NULL, 'h' },
		{ NULL, 0, NULL, 0 },
	};
	int calendar = SIM_REGULAR, mode = LEARNED, rc = 0;
	bool exact = false;
	uint64_t seeds = 1, first = 1, wait_target_s = 0;
	for (int c, at = 0; (c = getopt_long(argc, argv, "", options, &at)) != -1;) {
		exact |= c == 'x';
		if (c == 'h')
			return fputs(usage, stdout) < 0;
		if (c == '?')
			return EXIT_USAGE; /* getopt named the flag */
		if ((c == 'c' && !take_name(calendars, SIM_CALENDARS, &calendar)) ||
		    (c == 'f' && !take_name(modes, MODES, &mode)) ||
		    (c == 'w' && !take_number(1, 3600, &wait_target_s)) ||
		    (c == 'n' && !take_number(1, SIM_SEEDS_MAX, &seeds)) ||
		    (c == 's' && !take_number(0, UINT32_MAX, &first))) {
			fprintf(stderr, "roost-scaler sim quarter: --%s \"%.100s\" is invalid\n%s",
			        options[at].name, optarg, usage);
			return EXIT_USAGE;
		}
	}
	if (exact && wait_target_s) {
		fputs("roost-scaler sim quarter: --exact cannot be combined with --wait-target\n",
		      stderr);
		return EXIT_USAGE;
	}
	if (optind < argc) {
		fprintf(stderr, "roost-scaler sim quarter: unexpected argument \"%.100s\"\n%s",
		        argv[optind], usage);
		return EXIT_USAGE;
	}
	puts("| Calendar | Forecast | Seed | Need, node hours | Node hours / need | Person hours "
	     "waited | Cold close mornings | Four idle days, node hours |\n"
	     "|---|---|---|---|---|---|---|---|");
	for (uint64_t seed = first; seed < first + seeds && rc == 0; seed++)
		rc = run((enum sim_calendar)calendar, (enum mode)mode, exact, wait_target_s, seed);
	return rc;
}
