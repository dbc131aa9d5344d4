/* The encoding of Raft messages. A request body is a sequence of them.
 *
 * Thread: plain values. Layout (little-endian): u32 length of what follows | u8 kind, u8 flags (1: ok, 2: forced), u64 from, to,
 * term, index, log_term, commit, clock_ms, u32 entries | each: u64 term, u32 length, bytes. An entry's index follows from its position.
 * Limits: RAFT_BODY_MAX, RAFT_BATCH_MAX entries. Hostile bytes give -EBADMSG. */
#ifndef ROOST_ENGINE_RAFT_WIRE_H
#define ROOST_ENGINE_RAFT_WIRE_H

#include "engine/catalog/raft/raft.h"
#include "lib/base/buf.h"
#include "lib/base/err.h"

enum { RAFT_BODY_MAX = 256 * 1024 * 1024 };

void raft_encode(const struct raft_message *m, struct buf *out);
/* Cuts the next message off *rest; its bytes point into it, entries (RAFT_BATCH_MAX of them) are the caller's. 0, or 1 at the end. */
int raft_decode(struct str *rest, struct raft_entry *entries, struct raft_message *ret,
                struct err *err);

#endif
