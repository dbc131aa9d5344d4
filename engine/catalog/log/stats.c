#include "engine/catalog/log/stats.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { WINDOW = 256 };

static _Atomic uint64_t counters[META_STATS];
static _Atomic int64_t latencies[WINDOW];

void meta_stat_add(enum meta_stat which, uint64_t n)
{
	counters[which] += n;
}

uint64_t meta_stat(enum meta_stat which)
{
	return counters[which];
}

void meta_stat_write(int64_t took_ms)
{
	latencies[counters[META_STAT_WRITES]++ % WINDOW] = took_ms;
}

static int ascending(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

int64_t meta_stat_write_ms(double quantile)
{
	int64_t sorted[WINDOW];
	size_t n = 0;
	for (; n < WINDOW && n < counters[META_STAT_WRITES]; n++)
		sorted[n] = latencies[n];
	if (!n)
		return 0;
	qsort(sorted, n, sizeof(*sorted), ascending);
	return sorted[(size_t)(quantile * (double)(n - 1))];
}
