#include "engine/cluster/stats/choose.h"

#include <stdlib.h>

/* Rows that workers look at for one table, and bytes that compute nodes fetch for it, before other partitions are added. */
#define ROWS_MAX ((uint64_t)16 * 1000 * 1000)
#define BYTES_MAX ((uint64_t)1024 * 1024 * 1024)

struct stratum {
	uint64_t rows, chosen_rows;
	struct stats_candidate largest;
};

static int by_rows(const void *a, const void *b)
{
	const struct stats_candidate *x = a, *y = b;
	return x->rows < y->rows ? 1 : x->rows > y->rows ? -1 : 0;
}

static int by_age(const void *a, const void *b)
{
	const struct stats_candidate *x = a, *y = b;
	return x->version < y->version ? 1 : x->version > y->version ? -1 : 0;
}

/* The largest and, of the rest, the newest: dates and keys that grow end there. */
static void keep_largest_and_newest(stats_candidates *p)
{
	size_t half = STATS_FILES_MAX / 2, n = 0;
	uint64_t rows = 0, bytes = 0;
	enum { SORTED_MAX = 20000 }; /* commits wait for the sort */
	size_t step = p->n / SORTED_MAX + 1;
	p->n /= step;
	for (size_t i = 0; i < p->n; i++)
		p->v[i] = p->v[i * step];
	if (p->n > STATS_FILES_MAX) {
		qsort(p->v, p->n, sizeof(*p->v), by_rows);
		qsort(p->v + half, p->n - half, sizeof(*p->v), by_age);
	}
	for (; n < p->n && n < STATS_FILES_MAX && rows < ROWS_MAX && bytes < BYTES_MAX; n++) {
		rows += p->v[n].rows;
		bytes += p->v[n].bytes;
	}
	p->n = n;
}

/* By partition. Strata double in size, so that a new partition rarely changes the files that workers have statistics of. */
static size_t *assign_strata(const stats_candidates *p, size_t n_partitions)
{
	size_t *strata = xcalloc(n_partitions + 1, sizeof(*strata)), filled = 0, size = 1;
	for (size_t i = 0; i < p->n; i++)
		strata[p->v[i].partition] = 1;
	for (size_t i = 0; i <= n_partitions; i++)
		strata[i] = strata[i] ? filled++ : 0;
	while (filled > size * STATS_STRATA_MAX)
		size *= 2;
	for (size_t i = 0; i <= n_partitions; i++)
		strata[i] /= size;
	return strata;
}

bool stats_choose(stats_candidates *candidates, size_t n_partitions)
{
	struct stratum strata[STATS_STRATA_MAX] = { 0 };
	autofree size_t *of = assign_strata(candidates, n_partitions);
	const size_t all = candidates->n;
	for (size_t i = 0; i < candidates->n; i++) {
		struct stratum *s = &strata[of[candidates->v[i].partition]];
		s->rows += candidates->v[i].rows;
		if (candidates->v[i].rows > s->largest.rows)
			s->largest = candidates->v[i];
	}
	keep_largest_and_newest(candidates);
	for (size_t i = 0; i < candidates->n; i++)
		strata[of[candidates->v[i].partition]].chosen_rows += candidates->v[i].rows;
	for (struct stratum *s = strata; s < strata + STATS_STRATA_MAX; s++) {
		if (s->chosen_rows >= s->largest.rows) /* a few new rows cannot stand for it */
			continue;
		vec_push(candidates, s->largest);
		s->chosen_rows += s->largest.rows;
	}
	for (struct stats_candidate *f = candidates->v; f != vec_end(candidates); f++) {
		const struct stratum *s = &strata[of[f->partition]];
		f->weight =
			f->rows ? (int64_t)((__uint128_t)f->rows * s->rows / s->chosen_rows) : 0;
	}
	return candidates->n < all;
}
