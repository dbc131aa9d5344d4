/* The chart of an evaluation: each pool's machines over time, above the work. */
#include <math.h>
#include <sys/param.h>

#include "scaler/evaluate/report.h"

enum {
	WIDTH = 960,
	HEIGHT = 320,
	LEFT = 40,
	RIGHT = 920,
	TOP = 56,
	BOTTOM = 290,
	POINTS_MAX = 400,
	TICKS_MAX = 8,
	DAY_MIN = 1440
};

static const struct style {
	const char *color, *dashes;
} styles[EVALUATE_POOLS] = { { "#4a5565", "6 4" }, { "#d55e00", "none" }, { "#0072b2", "none" } };
#define WORK_COLOR "#c9d0d9"

/* The possible distances between points and between ticks, in minutes. */
static const int64_t round_minutes[] = { 1,   2,   5,    10,   15,    30,    60,    120,  180,
	                                 360, 720, 1440, 2880, 10080, 20160, 40320, 80640 };

struct chart {
	const struct evaluate_comparison *c;
	size_t first, n;
	size_t steps, points; /* Each point is the mean of `steps` steps. */
	double step_ms, top;
	double work[POINTS_MAX], pools[EVALUATE_POOLS][EVALUATE_ESTIMATES][POINTS_MAX];
};

static int64_t round_interval_ms(double span_ms, int parts)
{
	size_t i = 0;
	while (i + 1 < ARRAY_LEN(round_minutes) &&
	       (double)round_minutes[i] * 60000 * parts < span_ms)
		i++;
	return round_minutes[i] * 60000;
}

static double mean_of(const struct chart *k, size_t point, const struct sim_replay_figures *f)
{
	const size_t from = k->first + (point * k->steps),
		     end = MIN(from + k->steps, k->first + k->n);
	double sum = 0;
	for (size_t i = from; i < end; i++) {
		if (!f && i < k->c->busy.n)
			sum += (double)k->c->busy.v[i];
		if (f && f->n_samples)
			sum += (double)f->samples[MIN(i, f->n_samples - 1)].machines;
	}
	return sum / (double)(end - from);
}

static void measure(struct chart *k)
{
	const int64_t interval_ms = round_interval_ms((double)k->n * k->step_ms, POINTS_MAX);
	k->steps = k->n <= POINTS_MAX ? 1 : (size_t)ceil((double)interval_ms / k->step_ms);
	k->points = MIN((k->n + k->steps - 1) / k->steps, POINTS_MAX);
	k->top = 1;
	for (size_t point = 0; point < k->points; point++) {
		k->work[point] = mean_of(k, point, NULL);
		k->top = fmax(k->top, k->work[point]);
		for (int i = 0; i < (int)EVALUATE_POOLS * EVALUATE_ESTIMATES; i++) {
			const int pool = i / EVALUATE_ESTIMATES, estimate = i % EVALUATE_ESTIMATES;
			const struct evaluate_run *runs = k->c->runs[pool];
			const double mean = mean_of(
				k, point,
				&runs[runs[estimate].replay ? estimate : EVALUATE_LOW].figures);
			k->pools[pool][estimate][point] = mean;
			k->top = fmax(k->top, mean);
		}
	}
	k->top = ceil(k->top * 1.05);
}

static double x_of(const struct chart *k, double step)
{
	return (double)LEFT + ((double)(RIGHT - LEFT) * fmin(step / (double)k->n, 1));
}

static double y_of(const struct chart *k, double nodes)
{
	return (double)BOTTOM - ((double)(BOTTOM - TOP) * nodes / k->top);
}

/* If `values` is NULL, the points are on the axis. */
static void put_points(const struct chart *k, const double *values, bool backwards, FILE *out)
{
	for (size_t i = 0; i < 2 * k->points; i++) {
		const size_t end = backwards ? (2 * k->points) - 1 - i : i, point = end / 2;
		const size_t step = (point + (end % 2)) * k->steps;
		fprintf(out, "%.1f,%.1f ", x_of(k, (double)step),
		        y_of(k, values ? values[point] : 0));
	}
}

static void put_area(const struct chart *k, const double *low, const double *high,
                     const char *color, double opacity, FILE *out)
{
	fprintf(out, "<polygon fill=\"%s\" fill-opacity=\"%g\" points=\"", color, opacity);
	put_points(k, high, false, out);
	put_points(k, low, true, out);
	fprintf(out, "\"/>\n");
}

static void put_axes(const struct chart *k, FILE *out)
{
	const int every = (int)ceil(fmin(k->top, 1e6) / 6);
	for (int nodes = 0; nodes <= fmin(k->top, 1e6); nodes += every)
		fprintf(out,
		        "<path d=\"M%d %.1fH%d\" stroke=\"#e6e9ee\"/><text x=\"%d\" y=\"%.1f\" "
		        "text-anchor=\"end\">%d</text>\n",
		        LEFT, y_of(k, nodes), RIGHT, LEFT - 8, y_of(k, nodes) + 4, nodes);
	const double span_ms = (double)k->n * k->step_ms;
	const int64_t from_ms = k->c->from_ms + (int64_t)((double)k->first * k->step_ms),
		      tick_ms = round_interval_ms(span_ms, TICKS_MAX);
	const struct policy_calendar calendar = { .zone = k->c->settings.zone };
	const int64_t day = policy_calendar_day(&calendar, from_ms);
	for (int minute = 0;; minute += (int)(tick_ms / 60000)) {
		const int64_t at_ms = policy_calendar_instant(&calendar, day, minute);
		if ((double)(at_ms - from_ms) > span_ms)
			return;
		if (at_ms < from_ms)
			continue;
		const bool date = minute % DAY_MIN == 0 && span_ms > 1.1 * 86400000;
		autofree char *label = evaluate_local_time(k->c, at_ms, date, !date);
		const double x = x_of(k, (double)(at_ms - from_ms) / k->step_ms);
		fprintf(out,
		        "<path d=\"M%.1f %dv5\" stroke=\"#4a5565\"/><text x=\"%.1f\" y=\"%d\" "
		        "text-anchor=\"middle\">%s</text>\n",
		        x, BOTTOM, x, BOTTOM + 20, label);
	}
}

static void put_legend(const struct chart *k, FILE *out)
{
	static const char *const names[EVALUATE_POOLS] = { "Today", "HPA", "Roost" };
	const double seconds = (double)k->steps * k->step_ms / 1000;
	int x = LEFT;
	for (int pool = 0; pool < EVALUATE_POOLS; pool++, x += 100)
		fprintf(out,
		        "<path d=\"M%d 14h24\" stroke=\"%s\" stroke-width=\"2.5\" "
		        "stroke-dasharray=\"%s\"/><text x=\"%d\" y=\"18\">%s</text>\n",
		        x, styles[pool].color, styles[pool].dashes, x + 30, names[pool]);
	fprintf(out,
	        "<path d=\"M%d 14h24\" stroke=\"" WORK_COLOR
	        "\" stroke-width=\"12\"/><text x=\"%d\" y=\"18\">Work, in fully used CNs</text>\n",
	        x, x + 30);
	if (k->c->runs[EVALUATE_ROOST][EVALUATE_HIGH].replay)
		fprintf(out,
		        "<path d=\"M%d 14h24\" stroke=\"%s\" stroke-opacity=\"0.2\" "
		        "stroke-width=\"12\"/><text x=\"%d\" y=\"18\">Roost, up to the high "
		        "estimate of the work</text>\n",
		        x + 210, styles[EVALUATE_ROOST].color, x + 240);
	const bool hours = seconds >= 3600, minutes = seconds >= 60;
	fprintf(out, "<text x=\"%d\" y=\"%d\">CNs, mean of %g %s</text>\n", LEFT, TOP - 12,
	        hours     ? seconds / 3600
	        : minutes ? seconds / 60
	                  : seconds,
	        hours     ? "h"
	        : minutes ? "min"
	                  : "s");
}

void evaluate_chart(const struct evaluate_comparison *c, size_t first, size_t n, FILE *out)
{
	autofree struct chart *k = xcalloc(1, sizeof(*k));
	k->c = c;
	k->first = first;
	k->n = MAX(n, 1);
	k->step_ms = evaluate_load_of(c).step_ms;
	measure(k);
	fprintf(out,
	        "<svg xmlns=\"http://www.w3.org/2000/svg\" viewBox=\"0 0 %d %d\" role=\"img\" "
	        "aria-label=\"CNs over time\" "
	        "font-family=\"system-ui,sans-serif\" font-size=\"13\" fill=\"#4a5565\">\n",
	        WIDTH, HEIGHT);
	put_axes(k, out);
	put_legend(k, out);
	if (c->runs[EVALUATE_ROOST][EVALUATE_HIGH].replay)
		put_area(k, k->pools[EVALUATE_ROOST][EVALUATE_LOW],
		         k->pools[EVALUATE_ROOST][EVALUATE_HIGH], styles[EVALUATE_ROOST].color, 0.2,
		         out);
	put_area(k, NULL, k->work, WORK_COLOR, 1, out);
	for (int pool = 0; pool < EVALUATE_POOLS; pool++) {
		fprintf(out,
		        "<polyline fill=\"none\" stroke=\"%s\" stroke-width=\"1.5\" "
		        "stroke-dasharray=\"%s\" points=\"",
		        styles[pool].color, styles[pool].dashes);
		put_points(k, k->pools[pool][EVALUATE_LOW], false, out);
		fprintf(out, "\"/>\n");
	}
	fprintf(out, "</svg>\n");
}
