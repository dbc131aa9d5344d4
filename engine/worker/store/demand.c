#include "engine/worker/store/demand.h"

#include <math.h>

#include "engine/worker/store/cache_priv.h"
#include "lib/base/str.h"

enum { COUNTER_BITS = 20 };

struct counter {
	float demand;
	int32_t period; /* The time at which the demand was stored, in half-lives. */
};

static _Atomic struct counter counters[1 << COUNTER_BITS];

static _Atomic struct counter *counter_of(uint64_t subject)
{
	return &counters[subject * 0x9e3779b97f4a7c15 >> (64 - COUNTER_BITS)];
}

static int32_t period_of(int64_t ms)
{
	return (int32_t)(ms / STORE_DEMAND_HALF_LIFE_MS);
}

uint64_t store_demand_subject(const char *file, uint64_t column)
{
	return str_hash((struct str){ file, SOURCE_HEX }, column);
}

float store_demand_of(uint64_t subject, int64_t now_ms)
{
	const struct counter c = atomic_load_explicit(counter_of(subject), memory_order_relaxed);
	return ldexpf(c.demand, c.period - period_of(now_ms));
}

void store_demand_add(uint64_t subject, float amount, int64_t now_ms)
{
	const struct counter c = { store_demand_of(subject, now_ms) + amount, period_of(now_ms) };
	atomic_store_explicit(counter_of(subject), c, memory_order_relaxed);
}
