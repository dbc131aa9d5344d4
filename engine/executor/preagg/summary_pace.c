/* A run's share of building: what its summaries save, and a small part of its scan. These are measured times, since a build costs
 * anything from two to thirty scans. */
#include <math.h>

#include "engine/executor/preagg/summary_priv.h"
#include "lib/base/clock.h"

#define FASTEST_ROW_US 0.001 /* The least time that one thread takes for a row. */
enum { LEAST_US = 250 };     /* Users do not notice a delay this short. */
enum {
	MEASURED_RATIO = 4
}; /* A run is measured if it scans so many rows for each summarized one. */

struct share { /* What a run may spend on builds, relative to its scan. */
	double time;
	double rows; /* This limits the building in a run that was slow for another reason. */
};

static bool is_busy(const struct preagg_summarizer *x)
{
	return x->preagg->job.source->threads > 0;
}

/* The busier a node is, the more its users wait for each other's scans, which summaries end. */
static struct share share_of(const struct preagg_summarizer *x)
{
	if (!is_busy(x))
		return (struct share){ .time = 0.2, .rows = 0.25 };
	const bool has_task_for_each_core = x->preagg->job.source->threads == 1;
	return has_task_for_each_core ? (struct share){ .time = 3, .rows = 1 }
	                              : (struct share){ .time = 1, .rows = 0.5 };
}

static double share_us(const struct preagg_summarizer *x, double scan_us)
{
	return (double)LEAST_US + scan_us * share_of(x).time;
}

double preagg_pace_scan_us(const struct preagg_summarizer *x, const struct preagg_file *f)
{
	const double row_us = preagg_budget_row_us(f->account);
	return (double)f->rows * (row_us > 0 ? row_us : FASTEST_ROW_US / x->preagg->job.threads);
}

/* Returns the time that the run would take without summaries. */
static double whole_us(const struct preagg_summarizer *x)
{
	double us = 0;
	for (size_t i = 0; i < x->files.n; i++)
		us += preagg_pace_scan_us(x, &x->files.v[i]);
	return us;
}

static uint64_t scanned_rows(const struct preagg_summarizer *x)
{
	uint64_t rows = 0;
	for (size_t i = 0; i < x->files.n; i++)
		rows += x->files.v[i].rows;
	return rows - x->stats.rows;
}

static double elapsed_us(const struct preagg_summarizer *x)
{
	return (double)(clock_mono_us() - x->began_us - x->building_us);
}

int64_t preagg_pace_before_scan(const struct preagg_summarizer *x)
{
	return clock_mono_us() + (int64_t)share_us(x, whole_us(x));
}

void preagg_pace_measure(const struct preagg_summarizer *x)
{
	/* With many summaries, the fixed costs of a run would count for too few rows. */
	const uint64_t rows = scanned_rows(x);
	if (rows <= x->stats.rows * MEASURED_RATIO)
		return;
	const double row_us = elapsed_us(x) / (double)(rows + x->stats.rows);
	for (size_t i = 0; i < x->files.n; i++)
		preagg_budget_measure(x->files.v[i].account, row_us);
}

struct preagg_pace preagg_pace_after_scan(const struct preagg_summarizer *x, bool has_scanned)
{
	const uint64_t rows = scanned_rows(x);
	const double elapsed = elapsed_us(x);
	double whole = whole_us(x), saved = 0;
	if (has_scanned) {
		/* Other literals may have made the earlier scans slower. */
		whole = fmin(whole, elapsed * (double)(rows + x->stats.rows) / (double)(rows + 1));
		saved = fmax(whole - elapsed, 0);
	}
	/* Other tasks slow down the building as much as they have slowed down the scan. */
	if (has_scanned && is_busy(x))
		whole = fmax(whole, elapsed);
	const int64_t left_us = (int64_t)(saved + share_us(x, whole)) - x->building_us;
	return (struct preagg_pace){
		.until_us = clock_mono_us() + left_us,
		.has_begun = left_us <= 0,
		.max_rows = x->stats.rows + (uint64_t)((double)rows * share_of(x).rows) + 1,
		.cancelled = x->preagg->job.source->cancelled,
	};
}

bool preagg_pace_allows(const struct preagg_pace *pace, int64_t step_us)
{
	if (pace->cancelled && *pace->cancelled)
		return false;
	return !pace->has_begun || clock_mono_us() + step_us < pace->until_us;
}
