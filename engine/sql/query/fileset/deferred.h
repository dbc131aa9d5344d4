/* A SELECT binds a table with many partitions without its files, and copies only those that partition pruning leaves.
 *
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_DEFERRED_H
#define ROOST_ENGINE_SQL_DEFERRED_H

#include "engine/planner/query/query.h"

enum { SQL_DEFERRED_PARTITIONS = 128 }; /* at least */

/* plan_table_copy() without files. Under the catalog's read lock. */
struct plan_table *sql_table_outline(const struct meta_table *t);
/* describe.c: bind_catalog's table. */
int sql_deferred_table(void *server, const char *db, const char *name, struct plan_table **ret,
                       struct err *err);
/* False: columns or partitions have changed since q was bound, which has to be repeated. */
bool sql_deferred_files(struct meta *m, struct plan_query *q);

#endif
