#include "engine/common/colstats/ndv.h"

#include <math.h>
#include <string.h>

enum { RUN_MAX = 64 - COLSTATS_NDV_BITS + 1 };

void colstats_ndv_init(struct colstats_ndv *s)
{
	memset(s->text, '0', COLSTATS_NDV_LEN);
	s->text[COLSTATS_NDV_LEN] = '\0';
}

void colstats_ndv_merge(struct colstats_ndv *to, const struct colstats_ndv *from)
{
	for (size_t i = 0; i < COLSTATS_NDV_LEN; i++)
		if (to->text[i] < from->text[i])
			to->text[i] = from->text[i];
}

bool colstats_ndv_merge_text(struct colstats_ndv *to, const char *text)
{
	struct colstats_ndv from;
	if (!text || strnlen(text, COLSTATS_NDV_LEN + 1) != COLSTATS_NDV_LEN)
		return false;
	for (size_t i = 0; i < COLSTATS_NDV_LEN; i++)
		if (text[i] < '0' || text[i] > '0' + RUN_MAX)
			return false;
	memcpy(from.text, text, sizeof(from.text));
	colstats_ndv_merge(to, &from);
	return true;
}

/* Ertl's estimator, https://arxiv.org/abs/1702.01284, algorithm 6: no bias that tables must mend. */
static double sigma(double x)
{
	double y = 1, z = x, before = -1;
	while (z != before) {
		before = z;
		x *= x;
		z += x * y;
		y += y;
	}
	return z;
}

static double tau(double x)
{
	double y = 1, z = 1 - x, before = -1;
	if (x <= 0 || x >= 1)
		return 0;
	while (z != before) {
		before = z;
		x = sqrt(x);
		y *= 0.5;
		z -= (1 - x) * (1 - x) * y;
	}
	return z / 3;
}

double colstats_registers_count(const unsigned *with, unsigned run_max, double registers)
{
	const double m = registers;
	double z = m * tau(1 - with[run_max] / m);
	for (unsigned run = run_max - 1; run >= 1; run--)
		z = 0.5 * (z + with[run]);
	z += m * sigma(with[0] / m);
	return m * m / (2 * M_LN2 * z);
}

double colstats_ndv_count(const struct colstats_ndv *s)
{
	unsigned with[RUN_MAX + 1] = { 0 };
	for (size_t i = 0; i < COLSTATS_NDV_LEN; i++)
		with[s->text[i] - '0']++;
	return with[0] == COLSTATS_NDV_LEN
	               ? 0
	               : colstats_registers_count(with, RUN_MAX, COLSTATS_NDV_LEN);
}
