#include "lib/base/think_time.h"

#include <stdlib.h>

enum { PAUSE_MAX_MS = 300000, TOGETHER_MS = 50 };

void think_time_add(struct think_time *t, int64_t now_ms, int64_t pause_ms, int64_t cycle_ms)
{
	const double decay = 1 - (1.0 / 128);
	if (pause_ms < 0 || pause_ms > PAUSE_MAX_MS || cycle_ms < pause_ms)
		return;
	if (now_ms - t->dashboard.at_ms > PAUSE_MAX_MS)
		*t = (struct think_time){ 0 };
	if (t->queries <= 0 || now_ms - t->dashboard.at_ms > TOGETHER_MS ||
	    llabs(cycle_ms - t->dashboard.cycle_ms) > TOGETHER_MS) {
		t->dashboard = (typeof(t->dashboard)){ now_ms, cycle_ms, pause_ms, 0 };
	} else if (pause_ms < t->dashboard.shortest_ms) {
		t->think_ms -= t->dashboard.queries * (double)(t->dashboard.shortest_ms - pause_ms);
		t->dashboard.shortest_ms = pause_ms;
	}
	t->dashboard.queries = (t->dashboard.queries * decay) + 1;
	t->queries = (t->queries * decay) + 1;
	t->idle_ms = (t->idle_ms * decay) + (double)pause_ms;
	t->think_ms = (t->think_ms * decay) + (double)t->dashboard.shortest_ms;
}

void think_time_merge(struct think_time *into, const struct think_time *t, int64_t now_ms)
{
	if (now_ms - t->dashboard.at_ms > PAUSE_MAX_MS)
		return;
	into->idle_ms += t->idle_ms;
	into->think_ms += t->think_ms;
	into->queries += t->queries;
}

int64_t think_time_ms(const struct think_time *t)
{
	return t->queries > 0 ? (int64_t)(t->think_ms / t->queries) + 1 : 0;
}

int64_t think_time_idle_ms(const struct think_time *t)
{
	return t->queries > 0 ? (int64_t)(t->idle_ms / t->queries) + 1 : 0;
}
