/* The catalog's log on several FEs: raft (engine/catalog/raft) with this machine's disk, clock and network.
 *
 * Three threads: one is raft's alone and writes the log; one applies what is committed, in order, and makes snapshots, so that a
 * large catalog does not keep heartbeats waiting; one looks after the members (frontends.c). Lock order: meta's locks, then
 * `lock`; nothing is called with `lock` held.
 * A change is answered when a majority has it on disk and this FE has applied it. One that the leader loses on the way is told from
 * one that came through by what stands in its place later; only when nothing comes for QUORUM_COMMIT_MS that stays unknown. */
#ifndef ROOST_ENGINE_META_QUORUM_H
#define ROOST_ENGINE_META_QUORUM_H

#include "engine/catalog/state/frontends.h"
#include "engine/catalog/state/meta_priv.h"

enum {
	META_QUORUM_ELECTION_MS =
		400, /* the lease, and the wait for a leader that has ended; the same on all FEs */
	META_QUORUM_HEARTBEAT_MS = 80,
	META_QUORUM_COMMIT_MS = 10 * 1000,
	META_QUORUM_ALIVE_MS = 3000,
};

/* What this disk promised: fe/meta/quorum. */
struct meta_raft_state {
	uint64_t id, term, vote;
	uint64_t commit; /* known to be, at least */
	bool past;       /* others went on without this disk for good */
};
/* A term's upper half: how often one front end went on alone because most were lost (open.c). Whoever is of an earlier generation
 * has a catalog of the past. */
static inline uint64_t meta_generation_of(uint64_t term)
{
	return term >> 32;
}
static inline uint64_t meta_generation_next(uint64_t term)
{
	return ((meta_generation_of(term) + 1) << 32) + 1;
}
/* 1: there is none. */
int meta_raft_state_read(const char *dir, struct meta_raft_state *ret, struct err *err);
int meta_raft_state_write(const char *dir, const struct meta_raft_state *p, struct err *err);
/* Only `commit` has changed, which need not be durable: no fsync. False: use meta_raft_state_write(). */
bool meta_raft_state_note_commit(const char *dir, const struct meta_raft_state *p);
uint64_t meta_raft_state_new_id(void);

struct meta_quorum_config {
	struct meta *meta;
	struct meta_raft_state promise;
	uint64_t base, base_term;         /* the snapshot's end */
	json_t *base_quorum;              /* state.quorum there; NULL: none */
	const struct raft_entry *entries; /* after it, applied up to promise.commit */
	size_t n_entries;
};
/* It is config->meta->quorum from before its threads run. */
int meta_quorum_start(const struct meta_quorum_config *config, struct err *err);
void meta_quorum_stop(struct meta_quorum *q);
/* With the writer's lock: m->state.quorum names this disk alone, and from now on others can join. */
int meta_begin_quorum(struct meta *m, uint64_t id, struct err *err);

/* One that applies a record of its own gets `own` with it. 0: applied (see own for what came of it). -EAGAIN: not done, since this
 * FE does not lead. -EBUSY: not done, members are changing. -ETIMEDOUT: nobody knows. */
int meta_quorum_submit(struct meta_quorum *q, struct str bytes, struct meta_own *own,
                       struct err *err);
/* Its snapshot ends there: what is older than the one before needs no memory. */
void meta_quorum_snapshot_made(struct meta_quorum *q, uint64_t index);
void meta_quorum_hand_over(struct meta_quorum *q);

struct meta_quorum_view {
	uint64_t id, leader, term, commit, last;
	bool leads; /* a majority has recently said so; and all that was committed is applied */
	bool disk_failed;  /* it gets no further */
	bool behind, lags; /* the leader has committed more; for long */
	bool fetching;     /* a snapshot */
	bool dropped;      /* the others have gone on without this one */
	bool votes;
	int64_t leader_heard_ms;  /* ago */
	int64_t leader_missed_ms; /* ago, of one that has none: when it noticed */
	int64_t unled_ms; /* for so long whoever was elected could not lead; 0: it leads, or nobody asked lately */
	size_t n;
	struct {
		uint64_t id, match;
		bool lags;
		int64_t heard_ms;      /* ago; -1: never */
	} members[META_FRONTENDS_MAX]; /* of a leader */
};
void meta_quorum_look(struct meta_quorum *q, struct meta_quorum_view *ret);

#endif
