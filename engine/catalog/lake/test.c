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

static bool is_below(const struct datum *a, const struct datum *b)
{
	return a->known && b->known && datum_compare(*a, *b) < 0;
}

/* This runs for each file and condition, so it copies the bounds only to cut them to a prefix. */
static bool meets(const struct datum *low, const struct datum *high, bool prefix,
                  const struct lake_range *r)
{
	if (!prefix)
		return !is_below(high, &r->low) && !is_below(&r->high, low);
	struct datum start = r->low;
	start.text.len = start.text.len < low->text.len ? start.text.len : low->text.len;
	return !is_below(low, &start) && !is_below(&r->high, low);
}

bool lake_overlaps(const struct lake_test *leaf, const struct datum_transform *through,
                   const struct lake_range *r)
{
	if (through && through->kind >= DATUM_VOID)
		return true;
	if (leaf->kind != LAKE_RANGE || !r->values)
		return leaf->kind == LAKE_NULL ? r->nulls : r->values;
	if (!through)
		return meets(&leaf->low, &leaf->high, leaf->prefix, r);
	if (through->kind == DATUM_BUCKET &&
	    !(leaf->low.known && leaf->high.known && datum_compare(leaf->low, leaf->high) == 0))
		return true;
	const struct datum low = datum_transformed(through, leaf->low);
	struct datum high = datum_transformed(through, leaf->high);
	/* Iceberg up to 0.10 rounded times before 1970 upwards. */
	if (through->kind >= DATUM_YEAR && through->kind <= DATUM_HOUR && high.number < 0)
		high.number++;
	return meets(&low, &high, leaf->prefix, r);
}
