/* Raft: one log on several machines, the same on each. Rules are named after Ongaro's thesis ("Consensus: Bridging Theory and
 * Practice", 2014), by section.
 *
 * A state machine without disk, network, clock or thread: time comes in as an argument, and whatever it wants done it asks
 * of struct raft_io, from inside the call that wants it. So thousands of simulated clusters run in a second (sim_test.c).
 * Thread: one at a time. Ownership: copies what it keeps; what it hands to raft_io is borrowed for that call.
 * Words: a member is a voter or a learner, which gets the log and does not vote. A bundle of members is in force from the
 * moment that its entry is in a log, committed or not (4.1). */
#ifndef ROOST_ENGINE_RAFT_RAFT_H
#define ROOST_ENGINE_RAFT_RAFT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/str.h"

enum {
	RAFT_MEMBERS_MAX = 32,
	RAFT_BATCH_BYTES = 1024 * 1024, /* of entries in a message, unless one alone is larger */
	RAFT_BATCH_MAX = 256,
};

struct raft_member {
	uint64_t id; /* never 0, never used again */
	bool voter;
};
struct raft_members {
	size_t n;
	struct raft_member v[RAFT_MEMBERS_MAX];
};

struct raft_entry {
	uint64_t index, term;
	struct str bytes;
};

enum raft_kind {
	RAFT_PREVOTE,
	RAFT_PREVOTE_ANSWER,
	RAFT_VOTE,
	RAFT_VOTE_ANSWER,
	RAFT_APPEND,
	RAFT_APPEND_ANSWER,
	RAFT_SNAPSHOT,    /* what you need is only in my snapshot: fetch it */
	RAFT_TIMEOUT_NOW, /* take over from me */
	RAFT_KINDS
};
struct raft_message {
	enum raft_kind kind;
	uint64_t from, to, term;
	/* APPEND: the entry before the first. (PRE)VOTE: the candidate's last entry. SNAPSHOT: its last. APPEND_ANSWER: index is
	 * what is the same in both logs, or, unless ok, where to try. */
	uint64_t index, log_term;
	uint64_t commit;                  /* APPEND */
	int64_t clock_ms;                 /* the leader's when it asked, and back in the answer */
	bool ok;                          /* of an answer */
	bool forced;                      /* VOTE: the leader itself wants it (3.10) */
	const struct raft_entry *entries; /* APPEND */
	size_t n_entries;
};

struct raft_io {
	/* Term and vote, durable at return 0; else nothing comes of what needed them. */
	int (*save)(void *arg, uint64_t term, uint64_t vote);
	/* Everything from entries[0].index on is replaced by these; durable at return 0. */
	int (*store)(void *arg, const struct raft_entry *entries, size_t n);
	/* May be lost, doubled, late. Never waits. */
	void (*send)(void *arg, const struct raft_message *m);
	/* Everything up to this index is committed: raft_entry_at() has it. */
	void (*commit)(void *arg, uint64_t index);
	/* Whether the bytes are a bundle of members, and which. */
	bool (*members)(void *arg, struct str bytes, struct raft_members *ret);
	/* The entry that opens a term: the members that are in force, and the term. free() it. */
	struct str (*opening)(void *arg, uint64_t term, const struct raft_members *m);
	/* Fetch `from`'s snapshot, which ends at index or later, then call raft_installed(). Asked again until then. */
	void (*fetch)(void *arg, uint64_t from, uint64_t index);
	void *arg;
};

struct raft_config {
	uint64_t id;
	int64_t election_ms; /* silence of a leader that one waits for: this, and by chance up to twice as long */
	int64_t heartbeat_ms; /* a small part of it */
	/* A known leader may stall for this long before an election. Leases and votes depend on election_ms alone, so members may
	 * differ in this. */
	int64_t patience_ms;
	uint64_t seed;
	struct raft_io io;
	/* What was kept. */
	uint64_t term, vote, commit;
	uint64_t base, base_term;         /* the last entry of the snapshot */
	struct raft_members members;      /* as of base */
	const struct raft_entry *entries; /* after base */
	size_t n_entries;
};

struct raft;
struct raft *raft_new(const struct raft_config *config, int64_t now_ms);
void raft_free(struct raft *r);

/* To be called when raft_due_ms() has come, or earlier. */
void raft_tick(struct raft *r, int64_t now_ms);
/* The process of that leader has ended: patience_ms does not apply. */
void raft_leader_gone(struct raft *r, uint64_t leader);
int64_t raft_unresponsive_ms(const struct raft *r,
                             int64_t now_ms); /* of a follower's leader; else 0 */
int64_t raft_due_ms(const struct raft *r);
void raft_step(struct raft *r, const struct raft_message *m, int64_t now_ms);

enum {
	RAFT_NOT_LEADER = 1,
	RAFT_BUSY = 2 /* a bundle of members is on its way, or leadership */,
	RAFT_FAILED = 3
};
/* 0: it is in the leader's log as *ret_index, and will be in all, or in none. FAILED: the leader's disk does not take it, and it
 * leads no longer. A new bundle of members may differ from the last in one voter (4.1). */
int raft_propose(struct raft *r, struct str bytes, int64_t now_ms, uint64_t *ret_index);
/* Group commit: the proposals between these two are stored and sent together. Nothing else may be called meanwhile. */
void raft_begin_batch(struct raft *r);
void raft_end_batch(struct raft *r, int64_t now_ms);
/* The same for a follower: adds m to the append `to` if it continues it. entries: those of `to`, with room for RAFT_BATCH_MAX. */
bool raft_join(struct raft_message *to, struct raft_entry *entries, const struct raft_message *m);
/* These two may be called while raft_io.store() runs, and only keep leadership alive: a leader's heartbeat, and the receipt of a
 * message that raft_step() gets later. */
void raft_pulse(struct raft *r, int64_t now_ms);
void raft_pulse_step(struct raft *r, const struct raft_message *m, int64_t now_ms);
/* The follower that is to lead; RAFT_BUSY when there is none, or it does not answer. It may come to nothing: then this one
 * leads on. to: 0: whoever has most of the log. */
int raft_transfer(struct raft *r, uint64_t to, int64_t now_ms);

/* Entries up to index are not needed any more: a snapshot has them. */
void raft_compact(struct raft *r, uint64_t index);
/* A snapshot from elsewhere is in place of all up to index. Entries after it stay when they follow it. */
void raft_installed(struct raft *r, uint64_t index, uint64_t term, const struct raft_members *m,
                    int64_t now_ms);

enum raft_role { RAFT_FOLLOWER, RAFT_PRECANDIDATE, RAFT_CANDIDATE, RAFT_LEADER };
enum raft_role raft_role(const struct raft *r);
uint64_t raft_term(const struct raft *r);
uint64_t raft_leader(const struct raft *r); /* 0: none is known */
uint64_t raft_commit(const struct raft *r);
uint64_t raft_last(const struct raft *r);
uint64_t raft_base(const struct raft *r);
const struct raft_members *raft_members(const struct raft *r); /* in force */
uint64_t raft_members_at(const struct raft *r); /* the index of their entry, or raft_base() */
bool raft_is_voter(const struct raft_members *m, uint64_t id);
const struct raft_entry *raft_entry_at(const struct raft *r, uint64_t index); /* NULL: not there */
/* Until then nobody else can lead (6.4.1), so that what this leader knows is the newest; 0: it does not lead, or its term's first
 * entry is not committed. Right as long as the machines' clocks run about equally fast. */
int64_t raft_lease_ms(const struct raft *r);
/* How much of the leader's log a member has, and when it last answered (the leader's clock; 0: never). */
bool raft_progress(const struct raft *r, uint64_t id, uint64_t *ret_match, int64_t *ret_heard_ms);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct raft, raft_free)

#endif
