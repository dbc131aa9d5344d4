/* The sessions that use CNs, and their pauses between a result and the next query.
 * The FE measures them for the scaler, and the simulator does the same.
 *
 * Each session counts with its last few pauses, so a script that never pauses does not outweigh the people beside it.
 * A dashboard sends several queries at once, each in a session. Those that end early are idle until the last ends, which more nodes
 * would shorten. So of the sessions that ask together, and did so last time, only the shortest pause is think time.
 * Thread: one at a time; zeroed before the first use. */
#ifndef ROOST_LIB_BASE_THINK_TIME_H
#define ROOST_LIB_BASE_THINK_TIME_H

#include <stddef.h>
#include <stdint.h>

enum { THINK_TIME_SESSIONS = 16384 }; /* ids that differ by a multiple displace each other */

struct think_time {
	struct think_session *sessions;
	size_t n;
	struct {
		struct think_dashboard *of;
		int64_t at_ms, cycle_ms;
	} latest;
};

struct think_sum {
	double pauses;
	double dashboards;        /* of the sessions that have paused */
	double idle_ms, think_ms; /* of those pauses */
	double unfinished_ms;     /* the pauses of new sessions that have not ended, so far */
	double answered_ms;       /* the work of answered queries whose dashboards still wait */
};

struct think_summary {   /* all 0 until a session asks again */
	int64_t samples; /* sessions that have paused; those of one dashboard count once */
	int64_t idle_ms, think_ms; /* means, of at least 1 */
	int64_t expected_ms;       /* the mean think time if all new sessions ask again */
	int64_t answered_ms;
};

/* A session asks, pause_ms after its last result and cycle_ms after its last query. For a first query or a retry, both are 0. */
void think_time_ask(struct think_time *t, uint64_t session, int64_t now_ms, int64_t pause_ms,
                    int64_t cycle_ms);
void think_time_answer(struct think_time *t, uint64_t session, int64_t now_ms, int64_t work_ms);
/* Adds the sessions of the last minutes. wait_ms: of the oldest query in the queue. */
void think_time_sum(const struct think_time *t, int64_t now_ms, int64_t wait_ms,
                    struct think_sum *sum);
struct think_summary think_time_summary(const struct think_sum *sum);
void think_time_free(struct think_time *t);

#endif
