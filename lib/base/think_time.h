/* The pauses between a session's result and its next query, over about the last 128 queries.
 * The FE measures them for the scaler, and the simulator does the same.
 *
 * A dashboard sends several queries at once, each in a session. Those that end early are idle until the last ends, which more nodes
 * would shorten. So of the sessions that ask together, and did so last time, only the shortest pause is think time.
 * Thread: plain values; zeroed before the first use. */
#ifndef ROOST_LIB_BASE_THINK_TIME_H
#define ROOST_LIB_BASE_THINK_TIME_H

#include <stdint.h>

struct think_time {
	double idle_ms, think_ms, queries; /* decaying sums */
	struct {
		int64_t at_ms, cycle_ms, shortest_ms;
		double queries;
	} dashboard; /* the latest */
};

/* A session asks again, pause_ms after its last result and cycle_ms after its last query. After minutes, it counts as a new session. */
void think_time_add(struct think_time *t, int64_t now_ms, int64_t pause_ms, int64_t cycle_ms);
/* Omits t if none of its sessions has asked for minutes. */
void think_time_merge(struct think_time *into, const struct think_time *t, int64_t now_ms);
/* Means, of at least 1; 0: unknown. */
int64_t think_time_ms(const struct think_time *t);
int64_t think_time_idle_ms(const struct think_time *t);

#endif
