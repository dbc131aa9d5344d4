#include "lib/data/ranges.h"

#include <stdlib.h>

enum { RANKS = 64 };

void data_ranges_release(data_ranges *s)
{
	vec_free(s);
}

void data_ranges_add(data_ranges *s, int64_t low, int64_t high)
{
	struct data_range *last = s->n ? &s->v[s->n - 1] : NULL;
	if (low <= 0 || high < low)
		return;
	if (!last || low < last->low || low - 1 > last->high)
		vec_push(s, (struct data_range){ low, high });
	else if (high > last->high)
		last->high = high;
}

static int by_low(const void *a, const void *b)
{
	const struct data_range *x = a, *y = b;
	return (x->low > y->low) - (x->low < y->low);
}

static void join(data_ranges *s)
{
	size_t n = s->n, sorted = 1;
	while (sorted < n && s->v[sorted - 1].low <= s->v[sorted].low)
		sorted++;
	if (sorted < n)
		qsort(s->v, n, sizeof(*s->v), by_low);
	s->n = 0;
	for (size_t i = 0; i < n; i++) /* in place: the list does not outgrow its array */
		data_ranges_add(s, s->v[i].low, s->v[i].high);
}

/* Of the gap between two values: about log2 of the ratio of its distance from the top to its width. */
static int rank(int64_t below, int64_t above, int64_t top)
{
	return __builtin_clzll((uint64_t)(above - below)) -
	       __builtin_clzll((uint64_t)(top - below));
}

void data_ranges_reduce(data_ranges *s, size_t max)
{
	size_t counts[RANKS] = { 0 }, kept = 1, n = 1;
	int last = 0; /* the rank of which only the highest gaps stay */
	join(s);
	if (s->n <= max)
		return;
	int64_t top = s->v[s->n - 1].high;
	for (size_t i = 1; i < s->n; i++)
		counts[rank(s->v[i - 1].high, s->v[i].low, top)]++;
	while (kept + counts[last] <= max)
		kept += counts[last++];
	size_t excess = kept + counts[last] - max;
	for (size_t i = 1; i < s->n; i++) {
		int r = rank(s->v[n - 1].high, s->v[i].low, top);
		if (r < last || (r == last && !excess)) {
			s->v[n++] = s->v[i];
			continue;
		}
		excess -= r == last;
		s->v[n - 1].high = s->v[i].high;
	}
	s->n = n;
}

bool data_ranges_overlap(const data_ranges *a, const data_ranges *b)
{
	for (size_t i = 0, k = 0; i < a->n && k < b->n;) {
		if (a->v[i].high < b->v[k].low)
			i++;
		else if (b->v[k].high < a->v[i].low)
			k++;
		else
			return true;
	}
	return false;
}

json_t *data_ranges_encode(const data_ranges *s)
{
	json_t *list = json_array();
	for (size_t i = 0; i < s->n; i++) {
		json_array_append_new(list, json_integer(s->v[i].low));
		json_array_append_new(list, json_integer(s->v[i].high));
	}
	return list;
}

void data_ranges_add_encoded(data_ranges *s, const json_t *list)
{
	for (size_t i = 0; i + 1 < json_array_size(list); i += 2)
		data_ranges_add(s, json_integer_value(json_array_get(list, i)),
		                json_integer_value(json_array_get(list, i + 1)));
}
