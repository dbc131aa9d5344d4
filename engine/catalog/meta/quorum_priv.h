/* What struct meta_quorum is made of: for quorum*.c only. */
#ifndef ROOST_ENGINE_META_QUORUM_PRIV_H
#define ROOST_ENGINE_META_QUORUM_PRIV_H

#include <stdatomic.h>

#include "engine/catalog/meta/peers.h"
#include "engine/catalog/meta/quorum.h"
#include "engine/catalog/raft/raft.h"

struct waiter { /* a change that somebody waits for; on his stack */
	struct str bytes;
	struct meta_own *own;
	uint64_t index, term; /* 0: not in the log yet */
	bool applying, done;
	int rc;
};

enum quorum_task {
	QUORUM_MESSAGES,
	QUORUM_PROPOSE,
	QUORUM_HAND_OVER,
	QUORUM_LEADER_GONE,
	QUORUM_INSTALL,
	QUORUM_PAST,
	QUORUM_COMPACT
};
struct quorum_item {
	enum quorum_task task;
	struct str bytes; /* owned: messages, or a snapshot's file */
	char from[META_ADDRESS_MAX];
	struct waiter *waiter;
	struct meta_state *state;
	uint64_t index;
	uint64_t heir; /* 0: any */
	uint64_t leader;
};

struct quorum_record { /* committed; or a snapshot's state */
	uint64_t index, term;
	struct str bytes;
	struct meta_state *state;
};

struct quorum_address {
	uint64_t id;
	char text[META_ADDRESS_MAX];
};

struct quorum_lag { /* a member had to reach `target` since then */
	uint64_t id, target;
	int64_t since_ms;
};

struct meta_quorum {
	struct meta *meta;
	struct meta_peers *peers;
	struct raft *raft; /* the first thread's alone, and all down to the next blank line */
	struct meta_raft_state promise;
	int64_t promised_ms;
	VEC(struct quorum_address) book;
	json_t *base_quorum;
	bool disk_failed, word_failed; /* no entry can be stored; no promise */
	struct raft_message append;    /* received and not yet stepped; without entries: none */
	struct raft_entry append_entries[RAFT_BATCH_MAX];
	uint64_t leader_commit; /* as the last message of a leader said */
	struct quorum_lag lags[META_FRONTENDS_MAX], own_lag;
	uint64_t lead_term, lead_from; /* it leads that term, and knows all once this is applied */

	pthread_mutex_t
		heartbeat_lock; /* before `lock`; lends the fields above to quorum_heartbeat.c */
	int64_t storing_ms;     /* since when the first thread writes the log; 0: it does not */

	pthread_mutex_t lock;
	pthread_cond_t wake, some, answered, look_after; /* the three threads; those who wait */
	bool stop;
	VEC(struct quorum_item) items;
	VEC(struct quorum_record) records; /* to apply, from `next` on */
	size_t next;
	VEC(struct waiter *) waiters;
	uint64_t handed; /* to those who apply; the first thread writes it */
	uint64_t applied, snapshot;
	int64_t lease_ms, leader_heard_ms, leader_missed_ms;
	uint64_t lead_from_seen;
	struct meta_quorum_view view;
	char fetch_from[META_ADDRESS_MAX]; /* not empty: a snapshot is asked for there */
	bool fetching;
	bool too_old; /* for a record of the log */
	bool past;    /* others went on without this one */
	struct {
		uint64_t wanted, answered; /* by those who came so far */
		int64_t committed;         /* by the leader */
		bool under_way;
		int64_t unled_from_ms,
			unled_ms; /* first and last answer that nobody leads; 0: none */
	} asked;                  /* forward.c: how far the leader is */
	int catching;             /* who wait for more to be applied */
	int64_t clock_next_ms;    /* clocks.c: of the thread that looks after the members */
	bool clock_off;
	pthread_t threads[5];
	size_t n_threads;
};

#define META_PAST                                                                                \
	"%s: most front ends were lost, and another one went on alone without this one, whose "  \
	"catalog "                                                                               \
	"is of the past: it serves nobody. Empty the folder (in Kubernetes, delete the claim), " \
	"and it "                                                                                \
	"joins anew"

/* quorum_receive.c: for peers.h. */
int64_t meta_quorum_cluster_id(void *arg);
int meta_quorum_messages(void *arg, struct str body, const char *from);
void meta_quorum_refused(void *arg, int status);
int meta_quorum_open_snapshot(void *arg, int *ret_fd, uint64_t *ret_len, struct err *err);
/* quorum.c */
void meta_quorum_push(struct meta_quorum *q, struct quorum_item item);
bool meta_quorum_is_members(struct str bytes);
/* quorum_heartbeat.c */
void meta_quorum_set_storing(struct meta_quorum *q, bool storing);
void meta_quorum_heartbeat(struct meta_quorum *q, struct str messages);
void *meta_quorum_heartbeat_main(void *arg);
bool meta_quorum_in_office(const struct meta_quorum *q, int64_t now_ms); /* with `lock` */
/* The commit index, which covers all that was acknowledged before the call; -1: this FE does not lead, or cannot prove it in time. */
int64_t meta_quorum_confirm(struct meta_quorum *q, struct deadline by);
/* Whether the member has failed for long to reach what was committed. */
bool meta_quorum_lags(struct quorum_lag *l, uint64_t id, uint64_t has, uint64_t commit,
                      int64_t now_ms);
/* quorum_inbox.c: of the first thread */
void meta_quorum_remember(struct meta_quorum *q, uint64_t id, const char *address);
/* The item's bytes must last until meta_quorum_step_append(). */
void meta_quorum_take_messages(struct meta_quorum *q, const struct quorum_item *item);
void meta_quorum_step_append(struct meta_quorum *q);
/* quorum_apply.c */
void *meta_quorum_apply_main(void *arg);
void *meta_quorum_fetch_main(void *arg);
/* Its place in the log may be another's by now; with `lock`. */
void meta_quorum_answer(struct meta_quorum *q, struct waiter *w, int rc);
/* frontends.c: one thread, and what others say. */
struct meta_frontend meta_frontend_of(const struct meta_config *c); /* as it was started */
void meta_frontend_address(const struct meta_frontend *f, char out[META_ADDRESS_MAX]);
void *meta_frontends_main(void *arg);
int meta_frontends_hello(void *arg, const json_t *j, json_t **ret);
int meta_frontends_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
/* clocks.c: at a follower now and then; at the leader. */
void meta_clocks_compare(struct meta_quorum *q);
int meta_clocks_report(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
/* forward.c */
void meta_probe_leader(struct meta_quorum *q);
int meta_ask_answer(void *arg, const json_t *question, json_t **ret);
int64_t meta_ask_committed(void *arg); /* -1: it does not lead */

#endif

/* transfer.c: the leader's part. */
int meta_transfer_requested(struct meta *m, const json_t *p, json_t **ret_r, struct err *err);
