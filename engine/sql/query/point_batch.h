/* Runs point lookups. Those of one user and resource group that wait for the same BE share one task.
 *
 * The first lookup of a batch enters the query queue, and others join until it is admitted, so an idle node adds no delay. Each
 * reads the table version that it was planned for. A lookup that gets no result from its batch, for any reason, runs as an
 * ordinary query, which handles retries and errors.
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_POINT_BATCH_H
#define ROOST_ENGINE_SQL_POINT_BATCH_H

#include "engine/sql/query/query_priv.h"

/* Leaves *ret_rows NULL if q is to run as an ordinary query. */
int sql_point_run(struct sql_query *q, struct str sql, struct xchg_reader **ret_rows);

#endif
