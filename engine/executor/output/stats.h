/* Statistics of one rowset or object (engine/common/colstats), and the aggregate function that they need.
 *
 * Thread: the task's; registration once for a database, on any connection. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_STATS_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_STATS_H

#include <duckdb.h>
#include <jansson.h>

#include "lib/base/err.h"

struct duck_task;

/* roost_ndv(UBIGINT): the sketch of these hashes as text. */
int duck_stats_register(duckdb_connection con, struct err *err);
/* Output "stats" of request (exec/request.h): fills reply, and the file that the output names. */
int duck_output_stats(struct duck_task *t, const json_t *request, json_t *reply, struct err *err);

#endif
