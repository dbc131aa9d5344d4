/* Checks that a new generated column can be computed for files that were written without it. Thread: any, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_WRITE_GENERATED_H
#define ROOST_ENGINE_SQL_WRITE_GENERATED_H

#include "engine/planner/query/query.h"
#include "engine/sql/session/query.h"

/* Builds a BOOLEAN expression in the executor's SQL that computes the column as reads will, with the checks of a write under the context's modes. */
int sql_generated_probe(const struct sql_query_context *cx, const struct meta_table *t,
                        const struct meta_column *c, char **ret, struct err *err);
/* Makes the older files return that BOOLEAN for the column. */
void sql_generated_read_probe(struct plan_column *c, const char *probe);
/* Checks uncommitted files of an earlier schema, which ALTER TABLE has not seen. Error 1292 names the column. */
int sql_generated_check(const struct sql_query_context *cx, int64_t table, int64_t schema,
                        const json_t *pieces, struct err *err);

#endif
