/* Computes the query cache's entries by partition in the background, by running a query again as its user. That takes a task for
 * each partition, which is slower than the uncached query.
 *
 * Thread: safe. Limits: one query at a time; one that finds the queue full is offered again by its next run. */
#ifndef ROOST_ENGINE_SQL_QUERY_REFINER_H
#define ROOST_ENGINE_SQL_QUERY_REFINER_H

#include "engine/sql/session/query.h"

struct sql_refiner *sql_refiner_start(void);
void sql_refiner_stop(struct sql_refiner *r); /* NULL is fine */
/* Does nothing if a query of that family (coord_dag) is queued or running. */
void sql_refiner_offer(const struct sql_query_context *cx, struct str sql, const char *family);

#endif
