/* A CN's first reads of a column cost many times as much as later ones. While queries wait, a new CN therefore prefers those whose
 * columns it has, and leaves the others to warm CNs (Pai et al., "Locality-aware request distribution", 1998). It never idles for that. */
#include <sys/param.h>

#include "engine/scheduler/admit/admit_priv.h"

enum { WARMING_MS = 5 * 60 * 1000 }; /* from a CN's first read */

/* A query reads only some of a column's files, so a column gets warm gradually. */
static float cold_share(unsigned reads)
{
	return 1 / (float)(1 + reads);
}

static void compare_column(struct admit *a, int64_t warehouse, int column)
{
	unsigned most = 0;
	for (size_t i = 0; i < a->nodes.n; i++)
		if (admit_is_cn_of(a->nodes.v[i], warehouse))
			most = MAX(most, a->nodes.v[i]->reads[column]);
	for (size_t i = 0; i < a->nodes.n; i++) {
		struct slots *n = a->nodes.v[i];
		if (admit_is_cn_of(n, warehouse))
			n->lacks[column] = cold_share(n->reads[column]) - cold_share(most);
	}
}

void admit_locality_update(struct admit *a)
{
	for (size_t i = 0; i < a->nodes.n; i++) {
		const int64_t warehouse = a->nodes.v[i]->warehouse;
		size_t first = 0; /* its first CN stands for a warehouse */
		while (first <= i && !admit_is_cn_of(a->nodes.v[first], warehouse))
			first++;
		for (int column = 0; first == i && column < ADMIT_COLUMN_BITS; column++)
			compare_column(a, warehouse, column);
	}
}

/* How many of the query's columns the CN lacks, and another has. Stops counting at `enough`. */
static double lacking(const struct admit_ticket *t, const struct slots *n, double enough)
{
	double sum = 0;
	for (uint64_t rest = n->is_settled ? 0 : (uint64_t)t->limits.columns; rest && sum < enough;
	     rest &= rest - 1)
		sum += (double)n->lacks[__builtin_ctzll(rest)];
	return sum;
}

double admit_locality_penalty(const struct admit_ticket *t, const struct slots *n)
{
	const double columns = n ? lacking(t, n, ADMIT_COLUMN_BITS) : 0;
	return 1 + (3 * columns * columns);
}

bool admit_locality_is_warm(const struct admit_ticket *t, const struct slots *n)
{
	return lacking(t, n, 1) < 1;
}

bool admit_locality_any_warm(const struct admit_ticket *t)
{
	for (size_t i = 0; i < t->owner->nodes.n; i++)
		if (admit_is_cn_of(t->owner->nodes.v[i], t->limits.warehouse) &&
		    admit_locality_is_warm(t, t->owner->nodes.v[i]))
			return true;
	return false;
}

void admit_locality_note(struct admit *a, struct admit_ticket *t)
{
	const int64_t now_ms = clock_mono_ms();
	for (size_t i = 0; t->limits.columns && i < t->holds.n; i++) {
		struct slots *n = t->holds.v[i].node;
		n->first_read_ms = n->first_read_ms ? n->first_read_ms : now_ms;
		n->is_settled = now_ms - n->first_read_ms > WARMING_MS;
		t->runs_cold |= !admit_locality_is_warm(t, n) && admit_locality_any_warm(t);
	}
	for (uint64_t rest = (uint64_t)t->limits.columns; rest; rest &= rest - 1) {
		const int column = __builtin_ctzll(rest);
		bool changed = false;
		for (size_t i = 0; i < t->holds.n; i++) {
			uint8_t *reads = &t->holds.v[i].node->reads[column];
			changed |= *reads < UINT8_MAX;
			*reads = (uint8_t)MIN(*reads + 1, UINT8_MAX);
		}
		if (changed)
			compare_column(a, t->limits.warehouse, column);
	}
}

bool admit_runs_cold(const struct admit_ticket *t)
{
	return t->runs_cold;
}
