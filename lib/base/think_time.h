/* The mean pause between a session's result and its next query, over about the last 128 pauses.
 * The FE measures it for the scaler, and the simulator does the same.
 *
 * Thread: plain values; zeroed before the first use. */
#ifndef ROOST_LIB_BASE_THINK_TIME_H
#define ROOST_LIB_BASE_THINK_TIME_H

#include <stdint.h>

struct think_time {
	double sum_s, weight;
};

/* The weight is the service time of the query before the pause: the sessions of a dashboard's short queries also idle until
 * its long ones end. A session that paused for minutes counts as a new one. */
static inline void think_time_add(struct think_time *t, int64_t pause_ms, int64_t service_ms)
{
	enum { PAUSE_MAX_MS = 300000 };
	const double decay = 1 - (1.0 / 128), weight = (double)service_ms + 1;
	if (pause_ms < 0 || pause_ms > PAUSE_MAX_MS || service_ms < 0)
		return;
	t->sum_s = (t->sum_s * decay) + (weight * (double)(pause_ms + 1) / 1000);
	t->weight = (t->weight * decay) + weight;
}

/* 0: unknown. */
static inline double think_time_mean_s(const struct think_time *t)
{
	return t->weight > 0 ? t->sum_s / t->weight : 0;
}

#endif
