/* Indexes in SHOW statements; sql_show_indexes() is declared in show.h.
 *
 * Thread: the caller holds the catalog's read lock. */
#ifndef ROOST_ENGINE_SQL_INDEXES_H
#define ROOST_ENGINE_SQL_INDEXES_H

#include "engine/sql/session/run.h"

/* Whether properties, of one index that comes or goes, can be set: 1061, 1072, 1091. */
int sql_check_index(const struct meta_table *t, const json_t *properties, struct err *err);
/* ",\n  INDEX …" for each, after the last column. */
void sql_indexes_ddl(struct buf *b, const struct meta_table *t);

#endif
