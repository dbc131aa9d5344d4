/* Leadership on a slow disk or a starved CPU. While raft's thread waits for the log's fsync, other threads exchange heartbeats for it.
 * When the lease lapses nevertheless, the leader stays in office and only has to confirm it before it answers. */
#include "engine/catalog/meta/quorum_priv.h"

#include "engine/catalog/raft/wire.h"
#include "lib/base/clock.h"

/* A write that takes longer than PULSE_FOR_MS may never end, so this FE falls silent and can be replaced. */
enum { PULSE_FOR_MS = 2000, CONFIRM_STEP_MS = 2, LAG_MS = 15 * 1000 };

void meta_quorum_set_storing(struct meta_quorum *q, bool storing)
{
	pthread_mutex_lock(&q->heartbeat_lock);
	q->storing_ms = storing ? clock_mono_ms() : 0;
	pthread_mutex_unlock(&q->heartbeat_lock);
}

/* With heartbeat_lock. */
static bool is_pulsing(const struct meta_quorum *q)
{
	int64_t ms = clock_mono_ms() - q->storing_ms;
	return q->storing_ms && ms >= META_QUORUM_HEARTBEAT_MS / 2 && ms < PULSE_FOR_MS;
}

void meta_quorum_heartbeat(struct meta_quorum *q, struct str messages)
{
	struct raft_message m;
	pthread_mutex_lock(&q->heartbeat_lock);
	if (is_pulsing(q)) {
		autofree struct raft_entry *entries = xcalloc(RAFT_BATCH_MAX, sizeof(*entries));
		while (raft_decode(&messages, entries, &m, NULL) == 0)
			raft_pulse_step(q->raft, &m, clock_mono_ms());
		pthread_mutex_lock(&q->lock);
		if (q->lease_ms && q->view.term == raft_term(q->raft))
			q->lease_ms = raft_lease_ms(q->raft);
		pthread_mutex_unlock(&q->lock);
	}
	pthread_mutex_unlock(&q->heartbeat_lock);
}

void *meta_quorum_heartbeat_main(void *arg)
{
	struct meta_quorum *q = arg;
	pthread_mutex_lock(&q->lock);
	while (!q->stop) {
		struct timespec until = clock_timespec(clock_mono_ms() + META_QUORUM_HEARTBEAT_MS);
		(void)pthread_cond_timedwait(&q->look_after, &q->lock, &until);
		pthread_mutex_unlock(&q->lock);
		pthread_mutex_lock(&q->heartbeat_lock);
		if (is_pulsing(q))
			raft_pulse(q->raft, clock_mono_ms());
		pthread_mutex_unlock(&q->heartbeat_lock);
		pthread_mutex_lock(&q->lock);
	}
	pthread_mutex_unlock(&q->lock);
	return NULL;
}

/* Followers with the same election timeout do not campaign before the term of office ends. */
bool meta_quorum_in_office(const struct meta_quorum *q, int64_t now_ms)
{
	int64_t grace = q->meta->config.election_timeout_ms - META_QUORUM_ELECTION_MS;
	grace = grace > 0 ? grace - grace / 8 : 0;
	return !q->past && q->lease_ms && q->lease_ms + grace > now_ms &&
	       q->applied >= q->lead_from_seen;
}

/* A lease that reaches the time of the call proves that nobody else led then, even if it is granted later (ReadIndex, 6.4). */
int64_t meta_quorum_confirm(struct meta_quorum *q, struct deadline by)
{
	for (int64_t asked_ms = clock_mono_ms();; clock_sleep_ms(CONFIRM_STEP_MS)) {
		pthread_mutex_lock(&q->lock);
		bool in_office = !q->stop && meta_quorum_in_office(q, clock_mono_ms());
		/* Not what it has applied: a follower may have applied more, and shown it. */
		int64_t committed = in_office && q->lease_ms > asked_ms ? (int64_t)q->handed : -1;
		pthread_mutex_unlock(&q->lock);
		if (committed >= 0 || !in_office || deadline_passed(by))
			return committed;
	}
}

bool meta_quorum_lags(struct quorum_lag *l, uint64_t id, uint64_t has, uint64_t commit,
                      int64_t now_ms)
{
	if (l->id != id || has >= l->target)
		*l = (struct quorum_lag){ id, commit, now_ms };
	return now_ms - l->since_ms > LAG_MS;
}
