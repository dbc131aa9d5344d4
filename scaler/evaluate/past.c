#include "scaler/evaluate/past.h"

#include <errno.h>
#include <math.h>
#include <pthread.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/data/yaml.h"

enum {
	DAY_MS = 86400000,
	PEAK_STEPS = 20,
	NAMED_FILES = 20,
	RUNS = (int)EVALUATE_POOLS * EVALUATE_ESTIMATES
};
/* StarRocks' CpuCostNs misses part of the scans. Its issue 51646 has a query whose profile shows 3.5 times as much. */
#define UNDERCOUNT 3.5
#define NEGLIGIBLE 0.02 /* A smaller doubt about the work gives no range. */

struct estimate {
	double factor; /* The factor for the logged CPU times. */
	double cores;  /* The cores that a query without a logged CPU time is assumed to use. */
};

static struct sim_logged logged_of(const struct evaluate_query *q, struct estimate e,
                                   double pool_cores)
{
	const int64_t duration_ms = q->took_ms - q->wait_ms;
	const double own = q->cpu_ms;
	/* No correction gives a query more than the whole pool. */
	const double cpu_ms =
		own < 0 ? e.cores * (double)duration_ms
			: fmin(own * e.factor, fmax(own, pool_cores * (double)duration_ms));
	return (struct sim_logged){ q->start_ms, duration_ms, llround(cpu_ms) };
}

static double pool_cores_of(const struct evaluate_comparison *c)
{
	return c->settings.cores * (double)c->settings.nodes;
}

/* Fills c->busy, and returns the most CNs that were busy for five minutes. */
static double sum_work(const struct evaluate_audit *a, struct estimate e,
                       struct evaluate_comparison *c)
{
	double window = 0, peak = 0;
	c->busy.n = 0;
	evaluate_add_work(c, (struct sim_logged){ .start_ms = c->until_ms });
	for (size_t i = 0; i < a->queries.n; i++) {
		struct sim_logged q = logged_of(&a->queries.v[i], e, pool_cores_of(c));
		q.start_ms += a->queries.v[i].wait_ms;
		evaluate_add_work(c, q);
	}
	for (size_t i = 0; i < c->busy.n; i++) {
		window += (double)c->busy.v[i] -
		          (i < PEAK_STEPS ? 0 : (double)c->busy.v[i - PEAK_STEPS]);
		peak = fmax(peak, window / (double)MIN(c->busy.n, PEAK_STEPS));
	}
	return peak;
}

struct totals {
	/* known_ms and unknown_ms are the run times of the queries with and without a CPU time. */
	double cpu_ms, known_ms, unknown_ms;
	size_t unknown;
};

static struct totals totals_of(const struct evaluate_audit *a)
{
	struct totals t = { 0 };
	for (const struct evaluate_query *q = a->queries.v; q != vec_end(&a->queries); q++) {
		*(q->cpu_ms < 0 ? &t.unknown_ms : &t.known_ms) += q->took_ms - q->wait_ms;
		t.cpu_ms += MAX(q->cpu_ms, 0);
		t.unknown += q->cpu_ms < 0;
	}
	return t;
}

/* Sets both estimates and c->busy, and returns whether they differ enough for a range. */
static bool estimate_cpu(const struct evaluate_audit *a, double measured_pct,
                         struct evaluate_comparison *c, struct estimate e[EVALUATE_ESTIMATES])
{
	const struct totals t = totals_of(a);
	const double pool = pool_cores_of(c), nodes = (double)c->settings.nodes;
	const double usual = t.known_ms > 0 ? t.cpu_ms / t.known_ms : fmin(1, c->settings.cores);
	const double capacity_ms = pool * (double)(c->until_ms - c->from_ms);
	struct estimate *low = &e[EVALUATE_LOW], *high = &e[EVALUATE_HIGH];
	if (measured_pct > 0) {
		const double logged_ms = fmax(t.cpu_ms + (usual * t.unknown_ms), 1);
		const double factor = measured_pct / 100 * capacity_ms / logged_ms;
		*low = *high = (struct estimate){ factor, fmin(usual * factor, pool) };
		(void)sum_work(a, *low, c);
		evaluate_note(c,
		              "The logged CPU times were multiplied by %.2f, to match the measured "
		              "utilization of %g%%.",
		              factor, measured_pct);
		return false;
	}
	*low = (struct estimate){ 1, usual / 2 };
	const double peak = sum_work(a, *low, c);
	high->factor = a->starrocks ? fmax(fmin(UNDERCOUNT, nodes / fmax(peak, 1e-9)), 1) : 1;
	high->cores = fmin(t.known_ms > 0 ? 2 * usual * high->factor : c->settings.cores, pool);
	if (peak > 1.2 * nodes)
		evaluate_note(c,
		              "The log's busiest five minutes fill %.1f CNs, but the pool has "
		              "%.0f. Check --nodes and --cores.",
		              peak, nodes);
	if (high->factor > 1 + NEGLIGIBLE)
		evaluate_note(c,
		              "StarRocks logs too little CPU time for scans. Each range goes from "
		              "the logged times to %.1f times as much. "
		              "They add up to %.1f%% of the pool; pass its measured mean "
		              "utilization as --measured-cpu to get one figure.",
		              high->factor, 100 * t.cpu_ms / capacity_ms);
	if (t.unknown)
		evaluate_note(c,
		              "Queries without a CPU time: %zu. They are taken to use %.2g to %.2g "
		              "cores while they run.",
		              t.unknown, low->cores, high->cores);
	return high->factor > 1 + NEGLIGIBLE ||
	       t.unknown_ms * (high->cores - low->cores) > NEGLIGIBLE * t.cpu_ms;
}

/* ---- what the log itself says ----------------------------------------------------------------- */

static double logged_response_s(const struct evaluate_audit *a, double share)
{
	int32_t low = 0, high = INT32_MAX - 1;
	while (low < high) { /* A binary search needs no sorted copy. */
		const int32_t middle = low + ((high - low) / 2);
		size_t within = 0;
		for (size_t i = 0; i < a->queries.n; i++)
			within += a->queries.v[i].took_ms <= middle;
		if ((double)within >= share * (double)a->queries.n)
			high = middle;
		else
			low = middle + 1;
	}
	return (double)low / 1000;
}

static void note_unreadable(const struct evaluate_audit *a, struct evaluate_comparison *c)
{
	if (a->unreadable)
		evaluate_note(c, "Unreadable lines, which were left out: %zu.", a->unreadable);
	for (size_t i = 0; i < MIN(a->unread.n, NAMED_FILES); i++) {
		const struct evaluate_unread *u = &a->unread.v[i];
		_cleanup_buf_ struct buf lines = BUF_INIT(256);
		for (size_t k = 0; k < MIN(u->count, EVALUATE_NAMED_LINES); k++)
			(void)buf_addf(&lines, "%s%zu", k ? ", " : "", u->lines[k]);
		if (u->count > EVALUATE_NAMED_LINES)
			(void)buf_addf(&lines, " and %zu more", u->count - EVALUATE_NAMED_LINES);
		evaluate_note(c, "%s, line%s %s: %s.", u->file, u->count > 1 ? "s" : "",
		              buf_cstr(&lines), u->why);
	}
	if (a->unread.n > NAMED_FILES)
		evaluate_note(c, "Further files with unreadable lines: %zu.",
		              a->unread.n - NAMED_FILES);
}

/* A missing file looks like an idle pool. A long weekend is no reason to say so. */
static void note_gap(const struct evaluate_audit *a, struct evaluate_comparison *c)
{
	int64_t longest_ms = 0, since_ms = 0;
	char since[CLOCK_RFC3339_MAX];
	for (size_t i = 0; i <= a->queries.n; i++) {
		const int64_t before = i ? a->queries.v[i - 1].start_ms : a->first_ms;
		const int64_t gap_ms =
			(i < a->queries.n ? a->queries.v[i].start_ms : a->last_ms) - before;
		since_ms = gap_ms > longest_ms ? before : since_ms;
		longest_ms = MAX(longest_ms, gap_ms);
	}
	clock_rfc3339(since_ms, since);
	if (longest_ms > INT64_C(3) * DAY_MS)
		evaluate_note(c,
		              "No query ran for %.1f days from %.10s on. If files are missing, the "
		              "saving is overstated.",
		              (double)longest_ms / (double)DAY_MS, since);
}

static void note_input(const struct evaluate_audit *a, struct evaluate_comparison *c)
{
	evaluate_note(c,
	              "Files: %zu. FEs: %zu. Queries: %zu. Duplicates: %zu. Statements that used "
	              "no worker: %zu. Excluded by flags: %zu.",
	              a->files, a->fes.n, a->queries.n, a->duplicates, a->others, a->excluded);
	note_unreadable(a, c);
	note_gap(a, c);
	if (a->several_warehouses)
		evaluate_note(c,
		              "Several warehouses count as one pool. Select one, such as %s, with "
		              "--warehouse.",
		              a->warehouse);
}

/* ---- the replay ------------------------------------------------------------------------------- */

struct job {
	const struct evaluate_audit *audit;
	const struct evaluate_comparison *comparison;
	struct evaluate_run *run;
	struct estimate estimate;
	const char *name;
	pthread_t thread;
	bool threaded;
	int rc;
	struct err err;
};

static void *replay(void *arg)
{
	struct job *j = arg;
	const double pool = pool_cores_of(j->comparison);
	struct deadline progress = { 0 };
	for (size_t i = 0; j->rc == 0 && i < j->audit->queries.n; i++) {
		if (evaluate_progress_is_due(&progress))
			fprintf(stderr, "Simulating %s: %zu%%\n", j->name,
			        100 * i / j->audit->queries.n);
		j->rc = evaluate_run_add(j->comparison, j->run,
		                         logged_of(&j->audit->queries.v[i], j->estimate, pool),
		                         &j->err);
	}
	if (j->rc == 0)
		j->rc = evaluate_run_sum(j->comparison, j->run, true, &j->err);
	return NULL;
}

static int replay_all(const struct evaluate_audit *a, const struct estimate e[EVALUATE_ESTIMATES],
                      struct evaluate_comparison *c, struct err *err)
{
	static const char *const names[EVALUATE_POOLS] = { "today's pool", "the HPA", "Roost" };
	static const char *const flags[EVALUATE_POOLS] = { "--nodes, --cores", "--max", "--max" };
	struct job jobs[RUNS];
	int rc = 0;
	for (int i = 0; i < RUNS; i++) {
		const int pool = i / EVALUATE_ESTIMATES, estimate = i % EVALUATE_ESTIMATES;
		struct job *j = &jobs[i];
		*j = (struct job){ .audit = a,
			           .comparison = c,
			           .run = &c->runs[pool][estimate],
			           .estimate = e[estimate],
			           .name = names[pool],
			           .err = ERR_INIT };
		j->threaded = j->run->replay && pthread_create(&j->thread, NULL, replay, j) == 0;
		if (j->run->replay && !j->threaded)
			(void)replay(j);
	}
	for (int i = 0; i < RUNS; i++) {
		if (jobs[i].threaded)
			(void)pthread_join(jobs[i].thread, NULL);
		if (rc == 0 && jobs[i].rc < 0)
			rc = err_set(err, jobs[i].rc, "%s (%s): %s", jobs[i].name,
			             flags[i / EVALUATE_ESTIMATES], jobs[i].err.msg);
	}
	return rc;
}

/* Roost's pool gets exactly the calendar that the page shows. */
static int start(struct evaluate_comparison *c, bool ranged, struct err *err)
{
	autofree char *yaml = evaluate_closes_yaml(&c->closes, &c->settings.zone, "");
	_cleanup_json_ json_t *forecast = NULL;
	const int rc = data_yaml_parse(str_of(yaml), &forecast, err);
	autofree char *text = rc == 0 ? data_json_text(forecast) : NULL;
	return rc < 0 ? rc : evaluate_start(c, text, ranged, err);
}

static int check_period(const struct evaluate_audit *a, int64_t speed, struct err *err)
{
	char first[CLOCK_RFC3339_MAX], last[CLOCK_RFC3339_MAX];
	if (!a->queries.n && a->unread.n)
		return err_set(err, -EINVAL,
		               "the logs have no query that ran on workers, and %zu lines are "
		               "unreadable; %s, line %zu: %s",
		               a->unreadable, a->unread.v[0].file, a->unread.v[0].lines[0],
		               a->unread.v[0].why);
	if (!a->queries.n)
		return err_set(err, -EINVAL, "the logs have no query that ran on workers%s",
		               a->excluded ? " within --from, --until and --warehouse" : "");
	clock_rfc3339(a->first_ms, first);
	clock_rfc3339(a->last_ms, last);
	/* The last day is for the queries that are still running. */
	if ((a->last_ms - a->first_ms) * speed > (int64_t)(SIM_REPLAY_DAYS_MAX - 1) * DAY_MS)
		return err_set(err, -E2BIG,
		               "cannot evaluate over %lld days, and the logs go from %.10s to "
		               "%.10s; choose a period with --from and --until",
		               (long long)((SIM_REPLAY_DAYS_MAX - 1) / speed), first, last);
	return 0;
}

int evaluate_past(const struct evaluate_audit *audit, double measured_pct,
                  struct evaluate_comparison *c, struct err *err)
{
	const struct evaluate_settings *s = &c->settings;
	struct estimate estimates[EVALUATE_ESTIMATES];
	int rc = check_period(audit, s->speed, err);
	if (rc < 0)
		return rc;
	c->from_ms = audit->first_ms;
	c->until_ms = audit->last_ms + 1;
	c->queries = audit->queries.n;
	c->unreadable = audit->unreadable;
	c->measured.response_p50_s = logged_response_s(audit, 0.5);
	c->measured.response_p95_s = logged_response_s(audit, 0.95);
	note_input(audit, c);
	const bool ranged = estimate_cpu(audit, measured_pct, c, estimates);
	const struct evaluate_load load = evaluate_load_of(c);
	c->closes = evaluate_closes_find(&load, &s->zone, s->limits.min, s->limits.max);
	rc = start(c, ranged, err);
	return rc < 0 ? rc : replay_all(audit, estimates, c, err);
}
