/* Key-level conflict detection for statements that read the rows they change.
 *
 * The catalog rejects such a commit if another one followed the version that it read. The leader remembers the key hashes of recent
 * ones, and advances that version past those with other keys. What it does not remember counts as a conflict.
 * Thread: under txns.lock. */
#ifndef ROOST_ENGINE_META_WRITE_SET_H
#define ROOST_ENGINE_META_WRITE_SET_H

#include "engine/catalog/state/meta.h"

#define META_WRITE_SET "write_set" /* in a commit's first piece: [hash of a key…], ascending */
enum { META_WRITE_SET_KEYS = 16384 };

/* load: the payload of a commit, which loses its write set. Appends to `pending` what to remember. */
void meta_write_set_check(struct meta *m, json_t *load, json_t *pending);
/* After all of them have been committed. */
void meta_write_sets_add(struct meta *m, const json_t *pending);

#endif
