/* Snapshots of the catalog that do not block commits.
 *
 * A thread of its own writes them. It does not read a large catalog's state, but rebuilds it from the last snapshot and the log.
 * If those are damaged, it reads the state after all, and commits wait. */
#ifndef ROOST_ENGINE_META_CHECKPOINT_H
#define ROOST_ENGINE_META_CHECKPOINT_H

#include "engine/catalog/state/meta_priv.h"

/* By the thread that applies commands, after each: starts a snapshot if one is due. */
void meta_checkpoint_poll(struct meta *m);
/* While no command is applied. */
void meta_checkpoint_wait(struct meta *m);

/* Whether the files pass their checksums. If not, the next command or meta_close() replaces them. Any thread, without the lock. */
bool meta_checkpoint_verify(struct meta *m);
/* The same, and submits such a command. */
void meta_checkpoint_repair(struct meta *m);

struct meta_position {
	uint64_t index, term;
};
/* The current state as a snapshot. Any thread, without the catalog's lock. */
int meta_checkpoint_encode(struct meta *m, struct buf *out, struct meta_position *ret,
                           struct err *err);

#endif
