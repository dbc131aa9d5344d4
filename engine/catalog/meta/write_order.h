/* A partial update, or an UPDATE or DELETE by key, takes effect at the version that it read, so a row that is loaded meanwhile is not lost.
 *
 * Its files are inserted before the newer ones. Compaction must not merge across that position: it stays below the barrier, and the
 * leader checks both kinds of commit. Thread: under the catalog's read lock; the check also under txns.lock. */
#ifndef ROOST_ENGINE_META_WRITE_ORDER_H
#define ROOST_ENGINE_META_WRITE_ORDER_H

#include "engine/catalog/state/meta.h"

#define META_AS_READ "as_read" /* true in a commit's first piece asks for this order */
/* In the first piece too: the schema of files that were written later than their transaction began. */
#define META_WRITTEN_SCHEMA "written_schema"
#define META_UPDATE_LABEL "update_"
#define META_DELETE_LABEL "delete_"

/* Before a partial update reads its table, without a lock: no label identifies its transaction. It then holds the barrier for at
 * most timeout_ms; 0: as long as an explicit transaction may. */
int meta_write_order_begin(struct meta *m, int64_t txn, int64_t timeout_ms, struct err *err);
/* The newest version of the table that may be compacted. */
int64_t meta_write_barrier(struct meta *m, const struct meta_table *t);
/* load: the payload of a commit, which may get `before`. Error 1213 if the order of a key's rows would change. */
int meta_write_order_check(struct meta *m, json_t *load, struct err *err);

#endif
