/* Whether rows of which only bounds are known can pass a test. In doubt they can. */
#include "engine/catalog/lake/lake_priv.h"

void lake_test_clear(struct lake_test *t)
{
	for (size_t i = 0; i < t->kids.n; i++)
		lake_test_clear(&t->kids.v[i]);
	vec_free(&t->kids);
}

bool lake_may_pass(const struct lake_test *t, bool (*leaf)(const struct lake_test *leaf, void *arg),
                   void *arg)
{
	bool any = t->kind == LAKE_ANY;
	if (t->kind > LAKE_ANY)
		return leaf(t, arg);
	for (size_t i = 0; i < t->kids.n; i++)
		if (lake_may_pass(&t->kids.v[i], leaf, arg) == any)
			return any;
	return !any;
}

static bool is_below(struct datum a, struct datum b)
{
	return a.known && b.known && datum_compare(a, b) < 0;
}

bool lake_overlaps(const struct lake_test *leaf, const struct datum_transform *through,
                   struct lake_range r)
{
	struct datum low = leaf->low, high = leaf->high;
	if (through && through->kind >= DATUM_VOID)
		return true;
	if (leaf->kind != LAKE_RANGE || !r.values)
		return leaf->kind == LAKE_NULL ? r.nulls : r.values;
	if (through) {
		if (through->kind == DATUM_BUCKET &&
		    !(low.known && high.known && datum_compare(low, high) == 0))
			return true;
		low = datum_transformed(through, low);
		high = datum_transformed(through, high);
		/* Iceberg up to 0.10 rounded times before 1970 upwards. */
		high.number += through->kind >= DATUM_YEAR && through->kind <= DATUM_HOUR &&
		               high.number < 0;
	}
	if (leaf->prefix) {
		high = low;
		r.low.text.len = r.low.text.len < low.text.len ? r.low.text.len : low.text.len;
	}
	return !is_below(high, r.low) && !is_below(r.high, low);
}
