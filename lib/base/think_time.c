#include "lib/base/think_time.h"

#include <math.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/mem.h"

enum {
	PAUSE_MAX_MS = 300000,
	TOGETHER_MS = 50,
	PAUSES = 4,
	CROWD_WAITS = 4,
	RECENT_MS = 60000,
	SILENT_PER_RETURN = 16,
};

struct think_dashboard {
	int references, queries, unanswered;
	int64_t think_ms; /* before it; -1: unknown */
	int64_t asked_ms, answered_ms;
};

struct think_session {
	uint64_t id;
	struct think_dashboard *dashboard; /* its latest; NULL: a free entry */
	bool waits;
	bool queued;               /* its last query took longer than its work */
	int pauses;                /* at most PAUSES */
	float idle_ms, earlier_ms; /* sums; the think time lacks that of the latest dashboard */
	float work_ms;
};

static void release(struct think_dashboard *d)
{
	if (d && --d->references == 0)
		free(d);
}

static bool is_present(const struct think_session *s, int64_t now_ms)
{
	return s->dashboard &&
	       (s->dashboard->unanswered || now_ms - s->dashboard->answered_ms <= PAUSE_MAX_MS);
}

static float think_ms(const struct think_session *s)
{
	return s->earlier_ms + (s->dashboard->think_ms > 0 ? (float)s->dashboard->think_ms : 0);
}

static struct think_session *entry_of(struct think_time *t, uint64_t session)
{
	const size_t at = session % THINK_TIME_SESSIONS;
	if (at >= t->n) {
		const size_t n = (at | 63) + 1;
		t->sessions = xreallocarray(t->sessions, n, sizeof(*t->sessions));
		memset(t->sessions + t->n, 0, (n - t->n) * sizeof(*t->sessions));
		t->n = n;
	}
	return &t->sessions[at];
}

/* pause_ms: -1 if there was none. */
static struct think_dashboard *join(struct think_time *t, int64_t now_ms, int64_t pause_ms,
                                    int64_t cycle_ms)
{
	struct think_dashboard *d = t->latest.of;
	if (!d || now_ms - t->latest.at_ms > TOGETHER_MS ||
	    llabs(cycle_ms - t->latest.cycle_ms) > TOGETHER_MS ||
	    (pause_ms < 0) != (d->think_ms < 0)) {
		release(d);
		d = xmalloc(sizeof(*d));
		*d = (struct think_dashboard){ .references = 1,
			                       .think_ms = pause_ms,
			                       .asked_ms = now_ms };
		t->latest = (typeof(t->latest)){ d, now_ms, cycle_ms };
	}
	d->think_ms = pause_ms < d->think_ms ? pause_ms : d->think_ms;
	d->references++;
	d->queries++;
	d->unanswered++;
	return d;
}

void think_time_ask(struct think_time *t, uint64_t session, int64_t now_ms, int64_t pause_ms,
                    int64_t cycle_ms)
{
	struct think_session *s = entry_of(t, session);
	struct think_dashboard *previous = s->dashboard;
	const bool paused =
		cycle_ms > 0 && pause_ms >= 0 && pause_ms <= PAUSE_MAX_MS && pause_ms <= cycle_ms;
	if (s->waits)
		think_time_answer(t, s->id, now_ms, 0);
	if (s->id == session && is_present(s, now_ms))
		s->earlier_ms = think_ms(s);
	else
		*s = (struct think_session){ .id = session };
	if (paused) {
		const float kept = s->pauses < PAUSES ? 1 : 1 - (1.0F / (float)PAUSES);
		s->pauses += s->pauses < PAUSES;
		s->earlier_ms *= kept;
		s->idle_ms = (s->idle_ms * kept) + (float)pause_ms;
	}
	s->waits = true;
	s->dashboard = join(t, now_ms, paused ? pause_ms : -1, paused ? cycle_ms : 0);
	release(previous);
}

void think_time_answer(struct think_time *t, uint64_t session, int64_t now_ms, int64_t work_ms)
{
	struct think_session *s = entry_of(t, session);
	if (s->id != session || !s->waits)
		return;
	s->waits = false;
	s->queued = now_ms - s->dashboard->asked_ms > work_ms + TOGETHER_MS;
	s->work_ms = (float)work_ms;
	s->dashboard->unanswered--;
	s->dashboard->answered_ms = now_ms;
}

/* Sessions that ask rarely cause little of the load, so only as many pauses count as fit into the recent past. */
static void add_pauses(const struct think_session *s, int64_t wait_ms, struct think_sum *sum)
{
	const double recent_ms = (double)(wait_ms > RECENT_MS ? wait_ms : RECENT_MS),
		     thought_ms = think_ms(s),
		     share = thought_ms > recent_ms ? recent_ms / thought_ms : 1;
	sum->pauses += share * s->pauses;
	sum->dashboards += 1.0 / s->dashboard->queries;
	sum->idle_ms += share * s->idle_ms;
	sum->think_ms += share * thought_ms;
}

/* A new session that fell silent before the queue formed is no part of this crowd. */
static bool is_of_crowd(const struct think_session *s, int64_t pause_ms, int64_t wait_ms)
{
	return s->pauses < PAUSES &&
	       pause_ms < (s->pauses || s->queued ? CROWD_WAITS : 1) * wait_ms;
}

void think_time_sum(const struct think_time *t, int64_t now_ms, int64_t wait_ms,
                    struct think_sum *sum)
{
	double returned = 0, silent = 0, silent_ms = 0;
	for (size_t i = 0; i < t->n; i++) {
		const struct think_session *s = &t->sessions[i];
		if (!is_present(s, now_ms))
			continue;
		const int64_t pause_ms = now_ms - s->dashboard->answered_ms;
		if (s->pauses)
			add_pauses(s, wait_ms, sum);
		returned += s->pauses > 0 && s->pauses < PAUSES;
		if (s->dashboard->unanswered) {
			sum->answered_ms += s->waits ? 0 : s->work_ms;
		} else if (is_of_crowd(s, pause_ms, wait_ms)) {
			silent += !s->pauses;
			*(s->pauses ? &sum->unfinished_ms : &silent_ms) += (double)pause_ms;
		}
	}
	/* If hardly any new session asks again, their clients connect for each query. */
	if (silent > 0)
		sum->unfinished_ms +=
			silent_ms * fmin(1, returned * (double)SILENT_PER_RETURN / silent);
}

struct think_summary think_time_summary(const struct think_sum *sum)
{
	const double n = sum->pauses;
	if (n <= 0)
		return (struct think_summary){ 0 };
	/* In a young crowd only the short pauses have ended. This is the usual estimate for censored exponential times. */
	return (struct think_summary){
		.samples = (int64_t)ceil(sum->dashboards),
		.answered_ms = (int64_t)sum->answered_ms,
		.idle_ms = (int64_t)(sum->idle_ms / n) + 1,
		.think_ms = (int64_t)(sum->think_ms / n) + 1,
		.expected_ms = (int64_t)((sum->think_ms + sum->unfinished_ms) / n) + 1
	};
}

void think_time_free(struct think_time *t)
{
	for (size_t i = 0; i < t->n; i++)
		release(t->sessions[i].dashboard);
	release(t->latest.of);
	free(t->sessions);
	*t = (struct think_time){ 0 };
}
