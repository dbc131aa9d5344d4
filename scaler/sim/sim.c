#include "scaler/sim/sim.h"

#include <errno.h>
#include <getopt.h>
#include <math.h>

#include "lib/base/fd.h"
#include "scaler/sim/experiment.h"
#include "scaler/source/config.h"

enum { EXIT_USAGE = 2, OUT_MAX = 64 * 1024 * 1024 };

static const char usage[] =
	"usage: roost-scaler sim [flags]: the policy and its rivals in virtual time\n"
	"  --trace CSV         what arrives: arrive_s,service_s[,slots] (instead of a pattern)\n"
	"  --pattern NAME      cab, sines, spikes, burst, break, onoff, constant, long (cab)\n"
	"  --users N           people who wait for each result (instead of a pattern), with:\n"
	"    --ramp S          they arrive within S seconds, after five minutes (60)\n"
	"    --early N         of them arrive earlier (0)\n"
	"    --early-by S      seconds (300)\n"
	"    --scripts N       further sessions from the start, which never pause (0)\n"
	"    --think S         mean seconds between a result and the next request (10)\n"
	"    --dashboard N     queries in one request (1)\n"
	"    --report S        mean seconds of a query (1)\n"
	"    --spread X        standard deviation of their logarithm (0)\n"
	"    --connections N   they share a pool of N connections (one for each query)\n"
	"    --reconnect       they connect anew for each query\n"
	"    --stay S          they leave S seconds after the first has arrived (never)\n"
	"    --remain N        of them do not leave (0)\n"
	"    --away S          the others return after S seconds (never)\n"
	"    --cpu S           mean CPU seconds of a query, which its CNs share (0: one core, for\n"
	"                      --report); --report is then its fixed latency, and these apply:\n"
	"      --width N       the most CNs that a query uses (64)\n"
	"      --threads X     the most cores of a CN that it uses (half)\n"
	"      --serial X      the share of its work that is not parallel (0)\n"
	"      --repeated S    CPU seconds that each of its CNs adds (0)\n"
	"      --storage X     seconds of waiting for storage in each second of work (0)\n"
	"  --engine NAME       the FE's admission: roost, starrocks-4.1, starrocks-3.5 (roost)\n"
	"  --cores X           of a node (one for each slot)\n"
	"  --no-think-time     the FE does not report the think time, as with StarRocks\n"
	"  --seeds N           runs of each scaler, 1..1000 (30)\n"
	"  --first-seed N      (1)\n"
	"  --hours H           of a pattern, up to 744 (8)\n"
	"  --per-hour Q        queries of a pattern (5508)\n"
	"  --min N --max N     nodes (0, 10)\n"
	"  --slots N           of a node (8)\n"
	"  --wait-target S     seconds (5)\n"
	"  --window S          scale-in window, seconds (300)\n"
	"  --headroom N        free slots, in square roots of the busy ones (0)\n"
	"  --utilization P     Roost's target, in percent (70 to 90, by the kind of queries)\n"
	"  --max-without-queue N  work alone raises Roost's count no higher (--max)\n"
	"  --graceful-exit S   of StarRocks' CNs; with it, Roost's policy removes busy ones\n"
	"  --spare N           machines that placeholder pods hold for Roost's policy (0)\n"
	"  --lent N            slots that idle BEs lend to Roost's waiting queries (0)\n"
	"  --drain-at-notice   Roost's CNs take no queries after a spot notice\n"
	"  --target X          the baselines' target load, as a multiple of their default (1)\n"
	"  --patience X        the baselines' scale-in delay, likewise (1)\n"
	"  --boot LOW-HIGH     seconds until a machine is there (60-300)\n"
	"  --pod-start LOW-HIGH  seconds until a pod serves, on a used and on a new machine "
	"(5-25)\n"
	"  --cold X            a new pod takes X times as long at first (2)\n"
	"  --warm-up S         slot-seconds of work until it has full speed (240)\n"
	"  --contention X      n busy pods do the work of n / (1 + X (n - 1)) (0)\n"
	"  --spot-hours H      between reclaims of a machine; 0: never (50)\n"
	"  --reclaim S         every second machine gets a spot notice after S seconds (never)\n"
	"  --speed X           Roost's policy sees time run X times as fast, and polls no faster "
	"(1)\n"
	"  --outage FROM-TO    seconds in which the FE is silent\n"
	"  --no-pin            the operator leaves the ScaledObject's limits alone\n"
	"  --only NAME         runs one scaler, named as in the table\n"
	"  --json OUT          every figure of every run\n"
	"  --plot OUT.svg      wait against node hours; nodes against demand\n";

struct flags {
	struct sim_experiment x;
	const char *trace, *json, *plot;
	double window_s, exit_s;
	bool of_pattern, of_users, of_work; /* a flag was given that applies only to these */
};

/* ---- numbers of flags ------------------------------------------------------------------------- */

static int number(const char *flag, const char *text, double least, double most, bool whole,
                  double *ret)
{
	double n = 0;
	if (str_to_double(str_of(text), &n) < 0 || n < least || n > most ||
	    (whole && n != floor(n))) {
		fprintf(stderr,
		        "roost-scaler sim: --%s \"%.100s\" is not a %snumber from %g to %g\n", flag,
		        text, whole ? "whole " : "", least, most);
		return -EINVAL;
	}
	*ret = n;
	return 0;
}

static int range(const char *flag, const char *text, double most, double *low, double *high)
{
	struct str rest = str_of(text), a = { 0 }, b = { 0 };
	double x = 0, y = 0;
	if (!str_split(&rest, '-', &a) || !rest.p || str_to_double(a, &x) < 0 ||
	    (b = rest, str_to_double(b, &y) < 0) || x < 0 || y < x || y > most) {
		fprintf(stderr, "roost-scaler sim: --%s \"%.100s\" is not LOW-HIGH from 0 to %g\n",
		        flag, text, most);
		return -EINVAL;
	}
	*low = x;
	*high = y;
	return 0;
}

struct row {
	const char *name;
	double least, most;
	bool whole;
	double *to_double;
	int64_t *to_int;
};

static int set_number(const struct row *r, const char *text)
{
	double n = 0;
	int rc = number(r->name, text, r->least, r->most, r->whole, &n);
	if (rc < 0)
		return rc;
	if (r->to_double)
		*r->to_double = n;
	else
		*r->to_int = (int64_t)n;
	return 0;
}

static int set_only(struct sim_experiment *x, const char *name)
{
	for (x->only = 0; x->only < SIM_SCALERS; x->only++)
		if (strcmp(sim_scaler_name(x->only), name) == 0)
			return 0;
	fprintf(stderr, "roost-scaler sim: --only \"%.100s\" is not known; allowed:", name);
	for (enum sim_scaler s = 0; s < SIM_SCALERS; s++)
		fprintf(stderr, " \"%s\"", sim_scaler_name(s));
	fputc('\n', stderr);
	return -EINVAL;
}

static int set_engine(struct sim_experiment *x, const char *name)
{
	static const char *const names[SIM_ENGINES] = { "roost", "starrocks-4.1", "starrocks-3.5" };
	for (x->scaler.engine = 0; x->scaler.engine < SIM_ENGINES; x->scaler.engine++)
		if (strcmp(names[x->scaler.engine], name) == 0)
			return 0;
	fprintf(stderr, "roost-scaler sim: --engine \"%.100s\" is not known; allowed: %s, %s, %s\n",
	        name, names[0], names[1], names[2]);
	return -EINVAL;
}

static int set_other(struct flags *f, int c, const char *text)
{
	struct err err = ERR_INIT;
	double low = 0, high = 0;
	if (c == 'p' && sim_pattern_find(text, &f->x.load.pattern, &err) < 0) {
		fprintf(stderr, "roost-scaler sim: %s\n", err.msg);
		return -EINVAL;
	}
	if (c == 'b')
		return range("boot", text, 86400, &f->x.machines.boot_low_s,
		             &f->x.machines.boot_high_s);
	if (c == 's')
		return range("pod-start", text, 86400, &f->x.machines.pod_again_s,
		             &f->x.machines.pod_new_s);
	if (c == 'y')
		return set_only(&f->x, text);
	if (c == 'e')
		return set_engine(&f->x, text);
	if (c == 'o') {
		if (range("outage", text, SIM_SECONDS_MAX, &low, &high) < 0)
			return -EINVAL;
		f->x.scaler.outage_from_ms = (int64_t)(low * 1000);
		f->x.scaler.outage_ms = (int64_t)((high - low) * 1000);
	}
	return 0;
}

static void note_scope(struct flags *f, const char *flag)
{
	static const char *const of_users[] = { "ramp",        "think",     "dashboard", "report",
		                                "spread",      "early",     "early-by",  "scripts",
		                                "connections", "reconnect", "stay",      "remain",
		                                "away",        "cpu" };
	static const char *const of_work[] = { "width", "threads", "serial", "repeated",
		                               "storage" };
	for (size_t i = 0; i < ARRAY_LEN(of_work); i++)
		f->of_work |= strcmp(flag, of_work[i]) == 0;
	f->x.scaler.caps_work |= strcmp(flag, "max-without-queue") == 0;
	f->of_pattern |= strcmp(flag, "pattern") == 0 || strcmp(flag, "per-hour") == 0;
	for (size_t i = 0; i < ARRAY_LEN(of_users); i++)
		f->of_users |= strcmp(flag, of_users[i]) == 0;
}

static double most_queries(const struct sim_users *u, double run_s)
{
	const double stay_s = sim_users_stay_s(u, run_s);
	return (sim_users_rate(u, u->n) * stay_s) +
	       (sim_users_rate(u, u->remain) * (run_s - stay_s));
}

/* NULL: the flags go together. */
static const char *conflict(const struct flags *f)
{
	const struct sim_load *load = &f->x.load;
	if (f->x.scaler.min > f->x.scaler.max)
		return "--min is more than --max";
	if (f->plot && f->x.only != SIM_SCALERS)
		return "--plot cannot be combined with --only";
	if (load->users.n && (f->trace || f->of_pattern))
		return "--users cannot be combined with --trace, --pattern or --per-hour";
	if (!load->users.n && f->of_users)
		return "a flag that describes users needs --users";
	if (load->users.early > load->users.n)
		return "--early is more than --users";
	if (load->users.remain > load->users.n)
		return "--remain is more than --users";
	if (load->users.remain && load->users.stay_s <= 0)
		return "--remain needs --stay";
	if (load->users.away_s > 0 && load->users.stay_s <= 0)
		return "--away needs --stay";
	if (f->exit_s > 0 && f->x.scaler.engine == SIM_ROOST)
		return "--graceful-exit needs an --engine of StarRocks";
	if (f->of_work && load->users.cpu_s <= 0)
		return "a flag that describes CPU work needs --cpu";
	if (load->users.cpu_s > 0 && (f->x.scaler.lent || f->x.machines.contention > 0))
		return "--cpu cannot be combined with --lent or --contention";
	if (!load->users.n && !f->trace && load->hours * load->per_hour > (double)SIM_QUERIES_MAX)
		return "the pattern would have over 5 million queries; lower --hours or --per-hour";
	if (load->users.connections && load->users.reconnect)
		return "--connections cannot be combined with --reconnect";
	if (most_queries(&load->users, load->hours * 3600) > (double)SIM_QUERIES_MAX)
		return "the users would send over 5 million queries; lower --hours";
	return NULL;
}

/* 0, or what to exit with + 1. */
static int read_flags(int argc, char **argv, struct flags *f, const struct row *rows, size_t n)
{
	static const struct option others[] = {
		{ "trace", required_argument, NULL, 't' },
		{ "json", required_argument, NULL, 'j' },
		{ "plot", required_argument, NULL, 'g' },
		{ "pattern", required_argument, NULL, 'p' },
		{ "boot", required_argument, NULL, 'b' },
		{ "pod-start", required_argument, NULL, 's' },
		{ "only", required_argument, NULL, 'y' },
		{ "engine", required_argument, NULL, 'e' },
		{ "outage", required_argument, NULL, 'o' },
		{ "no-pin", no_argument, NULL, 'n' },
		{ "no-think-time", no_argument, NULL, 'z' },
		{ "reconnect", no_argument, NULL, 'r' },
		{ "drain-at-notice", no_argument, NULL, 'd' },
		{ "help", no_argument, NULL, 'h' },
	};
	autofree struct option *options = xcalloc(n + ARRAY_LEN(others) + 1, sizeof(*options));
	for (size_t i = 0; i < n; i++)
		options[i] = (struct option){ rows[i].name, required_argument, NULL, 256 + (int)i };
	memcpy(options + n, others, sizeof(others));
	for (int c, index = 0; (c = getopt_long(argc, argv, "", options, &index)) != -1;) {
		if (c == '?')
			return EXIT_USAGE + 1; /* getopt named the flag */
		if (c == 'h')
			return fputs(usage, stdout) < 0 ? 2 : 1;
		if (c >= 256 ? set_number(&rows[c - 256], optarg) : set_other(f, c, optarg))
			return EXIT_USAGE + 1;
		note_scope(f, options[index].name);
		f->trace = c == 't' ? optarg : f->trace;
		f->json = c == 'j' ? optarg : f->json;
		f->plot = c == 'g' ? optarg : f->plot;
		f->x.scaler.no_pin |= c == 'n';
		f->x.scaler.no_think_time |= c == 'z';
		f->x.scaler.drain_at_notice |= c == 'd';
		f->x.load.users.reconnect |= c == 'r';
	}
	if (optind < argc)
		fprintf(stderr, "roost-scaler sim: unexpected argument \"%.100s\"; see --help\n",
		        argv[optind]);
	else if (conflict(f))
		fprintf(stderr, "roost-scaler sim: %s\n", conflict(f));
	else
		return 0;
	return EXIT_USAGE + 1;
}

static int parse(int argc, char **argv, struct flags *f, int64_t *seeds, int64_t *first)
{
	struct sim_experiment *x = &f->x;
	const struct row rows[] = {
		{ "seeds", 1, SIM_SEEDS_MAX, true, NULL, seeds },
		{ "first-seed", 0, 1e15, true, NULL, first },
		{ "hours", 0.01, 744, false, &x->load.hours, NULL },
		{ "per-hour", 1, 1e6, false, &x->load.per_hour, NULL },
		{ "users", 1, 10000, true, NULL, &x->load.users.n },
		{ "early", 0, 10000, true, NULL, &x->load.users.early },
		{ "early-by", 0, SIM_USERS_FROM_S, false, &x->load.users.early_s, NULL },
		{ "scripts", 0, 1000, true, NULL, &x->load.users.scripts },
		{ "ramp", 0, 86400, false, &x->load.users.ramp_s, NULL },
		{ "think", 0, 86400, false, &x->load.users.think_s, NULL },
		{ "dashboard", 1, 32, true, NULL, &x->load.users.dashboard },
		{ "report", 0.01, 86400, false, &x->load.users.report_s, NULL },
		{ "spread", 0, 2, false, &x->load.users.spread, NULL },
		{ "connections", 1, 100000, true, NULL, &x->load.users.connections },
		{ "stay", 1, SIM_SECONDS_MAX, false, &x->load.users.stay_s, NULL },
		{ "remain", 0, 10000, true, NULL, &x->load.users.remain },
		{ "away", 1, SIM_SECONDS_MAX, false, &x->load.users.away_s, NULL },
		{ "cpu", 0.001, 86400, false, &x->load.users.cpu_s, NULL },
		{ "width", 1, SIM_SLOTS_MAX, true, NULL, &x->load.users.width },
		{ "threads", 0.01, 1024, false, &x->machines.work.threads, NULL },
		{ "serial", 0, 1, false, &x->machines.work.serial, NULL },
		{ "repeated", 0, 86400, false, &x->machines.work.repeated_s, NULL },
		{ "storage", 0, 100, false, &x->machines.work.storage, NULL },
		{ "cores", 0.01, 1024, false, &x->machines.work.cores, NULL },
		{ "min", 0, 200, true, NULL, &x->scaler.min },
		{ "max", 1, 200, true, NULL, &x->scaler.max },
		{ "slots", 1, 1024, true, NULL, &x->scaler.slots },
		{ "wait-target", 0.1, 86400, false, &x->scaler.wait_target_s, NULL },
		{ "window", 1, 86400, false, &f->window_s, NULL },
		{ "headroom", 0, SOURCE_HEADROOM_MAX, true, NULL, &x->scaler.headroom },
		{ "utilization", SOURCE_TARGET_MIN_PCT, SOURCE_TARGET_MAX_PCT, true, NULL,
		  &x->scaler.target_pct },
		{ "max-without-queue", 0, 200, true, NULL, &x->scaler.work_max },
		{ "graceful-exit", 1, 86400, true, &f->exit_s, NULL },
		{ "spare", 0, 200, true, NULL, &x->scaler.spare },
		{ "lent", 0, 10000, true, NULL, &x->scaler.lent },
		{ "target", 0.01, 100, false, &x->scaler.target, NULL },
		{ "patience", 0.2, 4, false, &x->scaler.patience, NULL },
		{ "cold", 1, 100, false, &x->machines.cold, NULL },
		{ "warm-up", 0, 86400, false, &x->machines.warm_s, NULL },
		{ "contention", 0, 1, false, &x->machines.contention, NULL },
		{ "spot-hours", 0, 1e6, false, &x->machines.spot_mean_h, NULL },
		{ "reclaim", 1, SIM_SECONDS_MAX, false, &x->machines.reclaim_s, NULL },
		{ "speed", 1, 5, true, NULL, &x->scaler.speed },
	};
	return read_flags(argc, argv, f, rows, ARRAY_LEN(rows));
}

/* ---- files ------------------------------------------------------------------------------------ */

static int write_to(const char *path, const struct buf *b)
{
	struct err err = ERR_INIT;
	if (!path)
		return 0;
	if (b->overflow)
		(void)err_set(&err, -E2BIG, "%.200s: more than %d bytes", path, OUT_MAX);
	else if (fd_write_file(path, buf_cstr(b), b->len, 0644, &err) == 0)
		return 0;
	fprintf(stderr, "roost-scaler sim: %s\n", err.msg);
	return -1;
}

static int read_trace(const char *path, struct sim_trace *ret)
{
	struct err err = ERR_INIT;
	_cleanup_buf_ struct buf text = BUF_INIT(SIM_CSV_MAX);
	if (fd_read_file(path, &text, &err) < 0) {
		fprintf(stderr, "roost-scaler sim: %s\n", err.msg);
		return 1;
	}
	if (sim_trace_csv((struct str){ buf_cstr(&text), text.len }, ret, &err) == 0)
		return 0;
	fprintf(stderr, "roost-scaler sim: %.200s: %s\n", path, err.msg);
	return EXIT_USAGE;
}

int sim_main(int argc, char **argv)
{
	struct flags f = { .x = sim_experiment_defaults() };
	_cleanup_(sim_trace_free) struct sim_trace trace = { 0 };
	_cleanup_buf_ struct buf table = BUF_INIT(OUT_MAX), json = BUF_INIT(OUT_MAX),
				 plot = BUF_INIT(OUT_MAX);
	f.window_s = (double)f.x.scaler.window_ms / 1000;
	int64_t seeds = (int64_t)f.x.seeds, first = (int64_t)f.x.first_seed;
	int rc = parse(argc, argv, &f, &seeds, &first);
	if (rc)
		return rc - 1;
	if (f.trace && (rc = read_trace(f.trace, &trace)) != 0)
		return rc;
	f.x.csv = f.trace ? &trace : NULL;
	f.x.seeds = (size_t)seeds;
	f.x.first_seed = (uint64_t)first;
	f.x.scaler.window_ms = (int64_t)(f.window_s * 1000);
	f.x.scaler.graceful_exit_ms = (int64_t)(f.exit_s * 1000);
	f.x.scaler.drained = f.x.load.users.cpu_s > 0;
	sim_experiment_run(&f.x);
	if (f.x.out_of_machines) {
		fprintf(stderr,
		        "roost-scaler sim: cannot simulate over %d machines; shorten the run\n",
		        SIM_MACHINES_MAX);
		sim_experiment_release(&f.x);
		return 1;
	}
	sim_report_table(&f.x, &table);
	sim_report_json(&f.x, &json);
	if (f.plot)
		sim_plot(&f.x, &plot);
	sim_experiment_release(&f.x);
	if (fputs(buf_cstr(&table), stdout) < 0 || fflush(stdout) != 0) {
		perror("roost-scaler sim: cannot write the table");
		return 1;
	}
	return write_to(f.json, &json) < 0 || write_to(f.plot, &plot) < 0 ? 1 : 0;
}
