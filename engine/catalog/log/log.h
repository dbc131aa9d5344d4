/* The catalog's log on this machine's disk: records, and snapshots of what they made. quorum.h makes several of them the same.
 *
 * Thread: meta_log_append() from one thread at a time (meta's writer); the calls with terms from any. Durability: 0 means: on
 * stable storage. A torn tail (crash in an append) is cut at open; any other damage refuses to open and names the file.
 * Format: segments of records, and snapshots {header with version, length and crc32c, bytes}, written aside and renamed; see
 * log_format.h. */
#ifndef ROOST_ENGINE_META_LOG_H
#define ROOST_ENGINE_META_LOG_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

enum { META_LOG_RECORD_MAX = 64 * 1024 * 1024 };

struct meta_log;
struct meta_log_record;
struct meta_log_replay {
	int (*snapshot)(void *arg, uint64_t index, struct str bytes,
	                struct err *err); /* at most once, first */
	int (*record)(void *arg, uint64_t index, struct str bytes, struct err *err);
	/* The term of the snapshot's last record, once it was taken. NULL: of an FE that always was alone. */
	uint64_t (*term)(void *arg);
	/* Instead of record; NULL: record is called. */
	int (*entry)(void *arg, const struct meta_log_record *r, struct err *err);
	void *arg;
};
int meta_log_open(const char *dir, const struct meta_log_replay *replay, struct meta_log **ret,
                  struct err *err);
int meta_log_append(struct meta_log *l, struct str bytes, uint64_t *ret_index, struct err *err);
/* Replays an open log up to a committed index, or to a newer snapshot. It may fail if a snapshot replaces the files meanwhile. */
int meta_log_read(const struct meta_log *l, uint64_t index, const struct meta_log_replay *replay,
                  struct err *err);
/* Calls replay->entry for the committed records after `after` up to `index`. It fails if a snapshot has replaced any. */
int meta_log_read_after(const struct meta_log *l, uint64_t after, uint64_t index,
                        const struct meta_log_replay *replay, struct err *err);
/* Begins a new segment, so that a snapshot can delete the current one. */
int meta_log_rotate(struct meta_log *l, struct err *err);
/* Replaces everything up to the last index by this state. */
int meta_log_snapshot(struct meta_log *l, struct str bytes, struct err *err);
/* Keeps releases below that feature level out of the directory. From the thread that applies records. */
void meta_log_seal(struct meta_log *l, int level);
uint64_t meta_log_bytes(const struct meta_log *l); /* since the last snapshot: when to make one */
uint64_t meta_log_last(const struct meta_log *l);
bool meta_log_is_failing(const struct meta_log *l); /* the last meta_log_append() failed */

/* Where several FEs have the log: records carry terms, and what others have not taken may be replaced. */
int meta_log_store(struct meta_log *l, const struct meta_log_record *records, size_t n,
                   struct err *err); /* everything from the first's index on is replaced by these */
int meta_log_snapshot_at(struct meta_log *l, uint64_t index, struct str bytes, struct err *err);
/* The newest snapshot's file, as it is sent to others. */
int meta_log_open_snapshot(struct meta_log *l, int *ret_fd, uint64_t *ret_len, struct err *err);
/* One that was sent, whole and checked (log_format.h): it is kept beside what is there, until meta_log_rebase(). */
int meta_log_receive(struct meta_log *l, struct str file, uint64_t index, struct err *err);
/* The log goes on after that snapshot. keep: its record of that index is the snapshot's last, so the ones after it stay. */
int meta_log_rebase(struct meta_log *l, uint64_t index, bool keep, struct err *err);
void meta_log_close(struct meta_log *l);

#endif
