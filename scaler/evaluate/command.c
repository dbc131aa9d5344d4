#include "scaler/evaluate/command.h"

#include <errno.h>
#include <getopt.h>
#include <math.h>
#include <sys/param.h>

#include "scaler/evaluate/past.h"
#include "scaler/evaluate/watch.h"
#include "scaler/source/config.h"

enum { EXIT_USAGE = 2, GRACEFUL_EXIT_S = 110 /* within the pods' default grace period */ };
enum mode { LOGS = 1, LIVE = 2, BOTH = LOGS | LIVE };
enum kind { TEXT, NUMBER, INTEGER };

/* The flag, its name, argument, modes, kind, range and help. */
#define FLAGS(X)                                                                                   \
	X(NODES, "nodes", "N", BOTH, INTEGER, 1, SIM_REPLAY_NODES_MAX, "the CNs of today's pool")  \
	X(CORES, "cores", "N", LOGS, NUMBER, 0.01, 1024, "the cores of a CN")                      \
	X(ZONE, "time-zone", "ZONE", BOTH, TEXT, 0, 0,                                             \
	  "your users' zone, such as Europe/Berlin (UTC)")                                         \
	X(PRICE, "price", "X", BOTH, NUMBER, 1e-6, 1e9, "of a node hour ($0.063 for each core)")   \
	X(MEASURED, "measured-cpu", "PERCENT", LOGS, NUMBER, 0.01, 100,                            \
	  "the pool's mean CPU utilization, which corrects the logged CPU times")                  \
	X(FROM, "from", "TIME", LOGS, TEXT, 0, 0,                                                  \
	  "the start of the period, as YYYY-MM-DD with an optional HH:MM:SS")                      \
	X(UNTIL, "until", "TIME", LOGS, TEXT, 0, 0, "its end, exclusive")                          \
	X(WAREHOUSE, "warehouse", "NAME", LOGS, TEXT, 0, 0, "only the queries of this warehouse")  \
	X(LEAST, "min", "N", LOGS, INTEGER, 0, SIM_REPLAY_NODES_MAX, "minReplicas (1)")            \
	X(MOST, "max", "N", LOGS, INTEGER, 1, SIM_REPLAY_NODES_MAX, "maxReplicas (twice --nodes)") \
	X(WAIT, "wait-target", "SECONDS", LOGS, INTEGER, 1, 3600, "waitTargetSeconds (5)")         \
	X(WINDOW, "window", "SECONDS", LOGS, INTEGER, 0, 86400, "scaleInWindowSeconds (300)")      \
	X(TARGET, "target", "PERCENT", LOGS, INTEGER, SOURCE_TARGET_MIN_PCT,                       \
	  SOURCE_TARGET_MAX_PCT, "targetUtilization (by the queries' length)")                     \
	X(HPA, "hpa-target", "PERCENT", BOTH, NUMBER, 5, 100, "the HPA's CPU utilization (70)")    \
	X(BOOT, "boot", "SECONDS", BOTH, NUMBER, 1, 1800,                                          \
	  "from an order until the CN serves (85 to 325)")                                         \
	X(ENGINE, "engine", "NAME", BOTH, TEXT, 0, 0,                                              \
	  "roost, starrocks-4.1 or starrocks-3.5 (roost or starrocks-4.1, as the input)")          \
	X(SPEED, "speed", "N", BOTH, INTEGER, 1, 5,                                                \
	  "for a benchmark whose time runs N times faster (1)")                                    \
	X(SHADOW, "shadow", "FILE", LIVE, TEXT, 0, 0,                                              \
	  "watch the cluster in this configuration file, instead of reading logs")                 \
	X(HOURS, "hours", "N", LIVE, NUMBER, 0.0001, 8784, "how long to watch (until Ctrl-C)")     \
	X(PAGE, "page", "FILE", BOTH, TEXT, 0, 0, "the page to write (roost-evaluation.html)")     \
	X(JSON, "json", "FILE", BOTH, TEXT, 0, 0, "also write the figures as JSON")

enum flag {
#define X(flag, ...) F_##flag,
	FLAGS(X)
#undef X
		F_COUNT
};

static const struct flag_info {
	const char *name, *argument;
	enum mode modes;
	enum kind kind;
	double least, most;
	const char *help;
} flags[F_COUNT] = {
#define X(flag, ...) { __VA_ARGS__ },
	FLAGS(X)
#undef X
};

struct given {
	const char *text[F_COUNT]; /* The text of each flag, or NULL if it is absent. */
	double number[F_COUNT];
	bool help;
};

static void print_usage(void)
{
	printf("usage: roost-scaler evaluate --nodes N --cores N [flags] LOG...\n"
	       "       roost-scaler evaluate --shadow FILE [flags]\n"
	       "Compares today's fixed pool with an HPA and with Roost, and writes a page with a "
	       "chart.\n"
	       "A LOG is an FE's audit log, plain or compressed, a directory of them, or - for "
	       "standard input.\n");
	for (const struct flag_info *f = flags; f < flags + F_COUNT; f++)
		printf("  --%s %-*s %s\n", f->name, 21 - (int)strlen(f->name), f->argument,
		       f->help);
}

static int parse_flags(int argc, char **argv, struct given *g, struct err *err)
{
	struct option options[F_COUNT + 2] = { [F_COUNT] = { "help", no_argument, NULL, F_COUNT } };
	for (int i = 0; i < F_COUNT; i++)
		options[i] = (struct option){ flags[i].name, required_argument, NULL, i };
	for (int i = 0; (i = getopt_long(argc, argv, "", options, NULL)) != -1;) {
		g->help = i == F_COUNT;
		if (i >= F_COUNT)
			return g->help ? 0
			               : err_set(err, -EINVAL, "see roost-scaler evaluate --help");
		const struct flag_info *f = &flags[i];
		double *n = &g->number[i];
		g->text[i] = optarg;
		if (f->kind != TEXT && (str_to_double(str_of(optarg), n) < 0 || *n < f->least ||
		                        *n > f->most || (f->kind == INTEGER && *n != floor(*n))))
			return err_set(err, -EINVAL, "--%s must be %s from %g to %g", f->name,
			               f->kind == INTEGER ? "an integer" : "a number", f->least,
			               f->most);
	}
	return 0;
}

static double number_or(const struct given *g, enum flag flag, double otherwise)
{
	return g->text[flag] ? g->number[flag] : otherwise;
}

/* The engine is SIM_ENGINES if the input decides. */
static int take_settings(const struct given *g, struct evaluate_settings *s, struct err *err)
{
	static const char *const engines[SIM_ENGINES] = { [SIM_ROOST] = "roost",
		                                          [SIM_STARROCKS_41] = "starrocks-4.1",
		                                          [SIM_STARROCKS_35] = "starrocks-3.5" };
	const double nodes = g->number[F_NODES], min = number_or(g, F_LEAST, 1);
	*s = (struct evaluate_settings){
		.nodes = (int64_t)nodes,
		.cores = g->number[F_CORES],
		.engine = SIM_ENGINES,
		.price = g->number[F_PRICE],
		.boot_s = g->number[F_BOOT],
		.hpa_pct = number_or(g, F_HPA, 70),
		.speed = (int64_t)number_or(g, F_SPEED, 1),
		.limits = { .min = (int64_t)min,
		            .target_pct = (int64_t)g->number[F_TARGET],
		            .max = (int64_t)number_or(
				    g, F_MOST,
				    fmin(fmax(2 * nodes, fmax(min, 1)), SIM_REPLAY_NODES_MAX)),
		            .wait_target_s = number_or(g, F_WAIT, SOURCE_WAIT_TARGET_S),
		            .scale_in_window_ms =
		                    1000 * (int64_t)number_or(g, F_WINDOW, SOURCE_WINDOW_S) }
	};
	for (int i = 0; i < SIM_ENGINES; i++)
		if (str_eqs(str_of(g->text[F_ENGINE]), engines[i]))
			s->engine = (enum sim_engine)i;
	if (g->text[F_ENGINE] && s->engine == SIM_ENGINES)
		return err_set(err, -EINVAL,
		               "--engine must be roost, starrocks-4.1 or starrocks-3.5");
	if (!data_zone_find(str_of(g->text[F_ZONE] ? g->text[F_ZONE] : "UTC"), &s->zone))
		return err_set(err, -EINVAL,
		               "--time-zone must be a time zone such as Europe/Berlin or +08:00");
	if (s->limits.min > s->limits.max)
		return err_set(err, -EINVAL, "--min must not be above --max");
	return 0;
}

static int take_filter(const struct given *g, const struct data_zone *zone,
                       struct evaluate_filter *f, struct err *err)
{
	*f = (struct evaluate_filter){ .zone = *zone, .warehouse = g->text[F_WAREHOUSE] };
	for (enum flag flag = F_FROM; flag <= F_UNTIL; flag++)
		if (g->text[flag] &&
		    !evaluate_time_parse(str_of(g->text[flag]), zone,
		                         flag == F_FROM ? &f->from_ms : &f->until_ms))
			return err_set(
				err, -EINVAL,
				"--%s must be a time such as 2027-01-31 or \"2027-01-31 08:00:00\"",
				flags[flag].name);
	return 0;
}

static int check_mode(const struct given *g, int logs, struct err *err)
{
	const enum mode mode = g->text[F_SHADOW] ? LIVE : LOGS;
	for (int i = 0; i < F_COUNT; i++)
		if (g->text[i] && !(flags[i].modes & mode))
			return err_set(err, -EINVAL, "--%s %s --shadow", flags[i].name,
			               mode == LIVE ? "cannot be used with" : "requires");
	if (mode == LIVE)
		return logs ? err_set(err, -EINVAL, "--shadow reads no logs") : 0;
	if (!logs)
		return err_set(err, -EINVAL,
		               "name the audit logs; see roost-scaler evaluate --help");
	if (!g->text[F_NODES] || !g->text[F_CORES])
		return err_set(err, -EINVAL,
		               "--nodes and --cores are required, because a log does not tell the "
		               "size of its pool");
	return 0;
}

static int evaluate_logs(const struct given *g, char *const *paths, struct evaluate_audit *audit,
                         struct evaluate_comparison *c, struct err *err)
{
	for (; *paths; paths++) {
		const int rc = evaluate_audit_read(audit, *paths, err);
		if (rc < 0)
			return rc;
	}
	evaluate_audit_sort(audit);
	if (c->settings.engine == SIM_ENGINES)
		c->settings.engine = audit->starrocks ? SIM_STARROCKS_41 : SIM_ROOST;
	if (c->settings.engine != SIM_ROOST) {
		c->settings.limits.host_cores = (int64_t)ceil(c->settings.cores);
		c->settings.limits.graceful_exit_s = GRACEFUL_EXIT_S;
	}
	if (!g->text[F_ZONE])
		evaluate_note(c, "Days and times are in UTC. For the close and the forecast, give "
		                 "your users' zone with --time-zone.");
	return evaluate_past(audit, g->number[F_MEASURED], c, err);
}

static int fail(int status, const struct err *err)
{
	fprintf(stderr, "roost-scaler: %s\n", err->msg);
	return status;
}

int evaluate_main(int argc, char **argv)
{
	_cleanup_(evaluate_audit_release) struct evaluate_audit audit = { 0 };
	_cleanup_(evaluate_comparison_release) struct evaluate_comparison c = { 0 };
	struct given g = { 0 };
	struct err err = ERR_INIT;
	if (parse_flags(argc, argv, &g, &err) < 0)
		return fail(EXIT_USAGE, &err);
	if (g.help) {
		print_usage();
		return 0;
	}
	if (check_mode(&g, argc - optind, &err) < 0 || take_settings(&g, &c.settings, &err) < 0 ||
	    take_filter(&g, &c.settings.zone, &audit.filter, &err) < 0)
		return fail(EXIT_USAGE, &err);
	const struct evaluate_files files = { g.text[F_PAGE] ? g.text[F_PAGE]
		                                             : "roost-evaluation.html",
		                              g.text[F_JSON] };
	const struct evaluate_watch watch = { .config = g.text[F_SHADOW],
		                              .for_ms = llround(g.number[F_HOURS] * 3600000),
		                              .has_zone = g.text[F_ZONE] != NULL,
		                              .files = files };
	const int rc = watch.config ? evaluate_watch(&watch, &c, &err)
	                            : evaluate_logs(&g, argv + optind, &audit, &c, &err);
	if (rc < 0 || evaluate_report_save(&c, files, &err) < 0)
		return fail(1, &err);
	evaluate_print(&c, stdout);
	printf("Wrote %s.\n", files.page);
	return 0;
}
