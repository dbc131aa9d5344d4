#include "engine/worker/store/cache_priv.h"

enum { PROBATION_SHARE = 5 }; /* new entries always have a fifth of the capacity */

void store_order_resize(struct store_order *o, int64_t capacity)
{
	o->protected_max = capacity - capacity / PROBATION_SHARE;
}

void store_order_init(struct store_order *o, int64_t capacity)
{
	*o = (struct store_order){ 0 };
	store_order_resize(o, capacity);
	TAILQ_INIT(&o->probation);
	TAILQ_INIT(&o->protected);
	TAILQ_INIT(&o->aging);
}

static void demote(struct store_order *o, struct store_cached *e)
{
	TAILQ_REMOVE(&o->protected, e, in_segment);
	o->protected_bytes -= e->bytes;
	e->is_protected = false;
	e->reused = false;
	TAILQ_INSERT_TAIL(&o->probation, e, in_segment);
}

void store_order_add(struct store_order *o, struct store_cached *e)
{
	e->used_ms = clock_mono_ms();
	e->ages = true;
	TAILQ_INSERT_TAIL(&o->aging, e, in_aging);
	/* One that can never be protected must not displace those that are. */
	e->is_protected = e->reused && e->bytes <= o->protected_max;
	struct store_cached_list *list = e->is_protected ? &o->protected : &o->probation;
	TAILQ_INSERT_TAIL(list, e, in_segment);
	o->protected_bytes += e->is_protected ? e->bytes : 0;
	while (o->protected_bytes > o->protected_max)
		demote(o, TAILQ_FIRST(&o->protected));
}

void store_order_remove(struct store_order *o, struct store_cached *e)
{
	struct store_cached_list *list = e->is_protected ? &o->protected : &o->probation;
	TAILQ_REMOVE(list, e, in_segment);
	o->protected_bytes -= e->is_protected ? e->bytes : 0;
	if (e->ages)
		TAILQ_REMOVE(&o->aging, e, in_aging);
}

struct store_cached *store_order_victim(const struct store_order *o)
{
	return TAILQ_FIRST(TAILQ_EMPTY(&o->probation) ? &o->protected : &o->probation);
}

struct store_cached *store_order_next_idle(struct store_order *o, int64_t before_ms)
{
	struct store_cached *e = TAILQ_FIRST(&o->aging);
	if (!e || e->used_ms > before_ms)
		return NULL;
	TAILQ_REMOVE(&o->aging, e, in_aging);
	e->ages = false;
	if (e->is_protected)
		demote(o, e);
	return e;
}
