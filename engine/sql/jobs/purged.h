/* Records of recycle bin entries that were purged early, so that RECOVER can name them. They last as long as the entries would have.
 *
 * ENTRY: {id (of a table), ts (of the drop), db, name, partition?, with_db:bool}. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_PURGED_H
#define ROOST_ENGINE_SQL_JOBS_PURGED_H

#include "engine/catalog/state/meta.h"

/* Before the purge, so that a failover cannot lose the record. newest: the latest ts. */
int sql_purged_record(struct meta *m, json_t *entries, int64_t newest, struct err *err);
/* After a RECOVER: the table names of its entries that were dropped since then and purged; new. table and partition may be NULL. */
json_t *sql_purged_find(struct meta *m, const char *db, const char *table, const char *partition,
                        int64_t since);
void sql_purged_expire(struct meta *m, int64_t before);

#endif
