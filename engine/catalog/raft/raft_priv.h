/* Internals of struct raft, for this module only. */
#ifndef ROOST_ENGINE_RAFT_RAFT_PRIV_H
#define ROOST_ENGINE_RAFT_RAFT_PRIV_H

#include "engine/catalog/raft/raft.h"
#include "lib/base/vec.h"

struct raft_peer { /* what a leader knows of another member */
	uint64_t id, match, next;
	int64_t asked_ms; /* this leader's clock when it sent what was answered last */
	int64_t heard_ms; /* when that answer came */
	bool granted;     /* to a candidate */
};

struct raft_bundle {
	uint64_t index;
	struct raft_members members;
};

struct raft {
	uint64_t id;
	int64_t election_ms, heartbeat_ms, patience_ms;
	uint64_t random;
	struct raft_io io;

	uint64_t term, vote; /* saved */
	uint64_t base, base_term;
	VEC(struct raft_entry) log;      /* after base; owns the bytes */
	VEC(struct raft_bundle) bundles; /* [0]: as of base; the last one is in force */
	uint64_t stored;                 /* what of the log is on this machine's disk */

	enum raft_role role;
	uint64_t leader, commit;
	int64_t due_ms;   /* of the next election, or of the heartbeat */
	int64_t heard_ms; /* from the leader: nobody else gets a vote for election_ms */

	VEC(struct raft_peer) peers; /* of a candidate or leader: all members but itself */
	uint64_t opening;            /* the first entry of the leader's term */
	int64_t led_since_ms;
	bool batching;
	unsigned campaigns; /* as a candidate, since it last knew a leader */
	uint64_t heir;      /* is to take over; 0: nobody */
	bool heir_notified;
	int64_t heir_until_ms;
};

/* raft.c */
uint64_t raft_term_at(const struct raft *r, uint64_t index); /* 0: not known */
void raft_follow(struct raft *r, uint64_t leader, int64_t now_ms);
/* A newer term, saved; false: it cannot be. */
bool raft_enter_term(struct raft *r, uint64_t term, uint64_t vote);
void raft_set_timeout(struct raft *r, int64_t now_ms);
/* In memory only. */
void raft_log_add(struct raft *r, uint64_t term, struct str bytes);
void raft_log_cut(struct raft *r, uint64_t from);
void raft_reset_peers(struct raft *r);
struct raft_peer *raft_peer(struct raft *r, uint64_t id);
void raft_send(struct raft *r, struct raft_message m);
void raft_committed(struct raft *r, uint64_t index);

/* vote.c */
void raft_campaign(struct raft *r, enum raft_role as, bool forced, int64_t now_ms);
void raft_on_vote(struct raft *r, const struct raft_message *m, int64_t now_ms);
void raft_on_vote_answer(struct raft *r, const struct raft_message *m, int64_t now_ms);

/* append.c */
void raft_lead(struct raft *r, int64_t now_ms);
void raft_heartbeat(struct raft *r, int64_t now_ms);
void raft_on_append(struct raft *r, const struct raft_message *m, int64_t now_ms);
void raft_on_append_answer(struct raft *r, const struct raft_message *m, int64_t now_ms);
/* When the latest moment was at which a majority had still heard of this leader. */
int64_t raft_quorum_ms(const struct raft *r, int64_t now_ms);

#endif
