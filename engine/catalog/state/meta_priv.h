/* What struct meta is made of: for meta.c, getters.c and txn.c only.
 *
 * Thread: locks, taken in this order: txns.lock (one commit, abort or replica change at a time), members, writer (one command at a time), lock (the
 * state). */
#ifndef ROOST_ENGINE_META_META_PRIV_H
#define ROOST_ENGINE_META_META_PRIV_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/catalog/state/changes.h"
#include "engine/catalog/state/state.h"

struct meta_log;
struct meta_quorum;

struct meta_own { /* a command of this FE's, until it is applied */
	const json_t *command;
	json_t **ret_result;
	struct err *err;
	uint64_t term; /* only while this FE leads that one; 0: any */
	int rc;
};

struct meta_ids { /* ids.c: what an AUTO_INCREMENT column gives next, and how far the catalog knows of it */
	int64_t table;
	uint64_t term;
	int64_t next, most;
};

struct meta_txns {
	pthread_mutex_t lock;
	pthread_mutex_t lag_lock; /* a leaf, for the next two (meta/replicas.c) */
	struct map *lagging;
	int64_t lag_mark;
	pthread_mutex_t ids_lock;
	VEC(struct meta_ids) ids;
	VEC(struct meta_written_ids)
	written_ids;                /* under the catalog's lock: meta/ids_conflict.c */
	pthread_mutex_t owned_lock; /* a leaf */
	json_t *owned;              /* meta/txn_lease.c */
	uint64_t swept_term;        /* the same: this FE has led that term since then */
	int64_t swept_since_ms;
};
void meta_txns_init(struct meta_txns *t);
void meta_txns_free(struct meta_txns *t);

struct meta_answer { /* meta/forward.h */
	pthread_rwlock_t lock;
	int (*fn)(void *arg, const char *what, const json_t *p, json_t **ret_r, struct err *err);
	void *arg;
};

struct meta {
	pthread_mutex_t writer;

	pthread_rwlock_t lock;
	atomic_bool writer_waits; /* for that lock */
	struct meta_state state;
	int64_t ddl_index; /* the last command since the start that changed more than rows */
	struct meta_changes changes;
	_Atomic int64_t cluster_id; /* as in state */
	atomic_int level;           /* the same */
	struct meta_log *log;
	uint64_t snapshot_after; /* bytes of log before the next snapshot, if above the default */
	struct meta_checkpoint *checkpoint; /* the snapshot in progress, or NULL */
	struct {
		pthread_mutex_t lock;
		int64_t ddl_index; /* 1 + that for which ids holds */
		VEC(int64_t) ids;
	} materialized;
	atomic_bool damaged; /* its files cannot be read, so a snapshot is due */
	void (*load_watcher)(void *arg, const json_t *txn); /* meta/load_outcome.h */
	void *load_watcher_arg;
	struct meta_txns txns;
	struct meta_read_views *views; /* meta/read_view.h */
	pthread_mutex_t readers_lock;
	struct meta_reader *readers; /* meta/readers.h */

	struct meta_config config; /* its texts are owned */
	_Atomic(struct meta_quorum *)
		quorum;          /* NULL: the only FE; set once, with the writer's lock */
	pthread_mutex_t members; /* one change of them at a time; before the writer's lock */
	struct meta_answer answer;
	atomic_bool past; /* of one that is alone: as in quorum_priv.h */
};

int meta_submit_in(struct meta *m, uint64_t term, enum meta_command command, json_t *payload,
                   json_t **ret_result, struct err *err);
/* whole: {"c":name,"p":payload}. */
int meta_submit_command(struct meta *m, uint64_t term, const json_t *whole, json_t **ret_result,
                        struct err *err);
void meta_config_free(struct meta_config *c);
int meta_apply_at(struct meta *m, uint64_t index, const json_t *command, json_t **ret_result,
                  struct err *err);
/* The next record of the log: parsed unless it is this FE's own. A refusal of it is own->rc; negative: it cannot be read. */
int meta_take_record(struct meta *m, uint64_t index, struct str bytes, struct meta_own *own,
                     struct err *err);
/* Everything at once; state is taken over. */
void meta_take_state(struct meta *m, struct meta_state *state);
void meta_make_snapshot(struct meta *m);

#endif
