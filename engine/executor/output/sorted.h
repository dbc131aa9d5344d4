/* Objects of a table that has a sort key, buckets or partitions. A memtable divides and sorts the rows. Where DuckDB writes the
 * files, it reads each run through the table function roost_run().
 *
 * Thread: the task's. The answer's entries are appended to `list`; after a failure the caller deletes the files in it. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_SORTED_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_SORTED_H

#include "engine/executor/output/stage.h"

duckdb_state duck_sorted_register(duckdb_connection con);
/* buckets 0: all objects are mixed. */
int duck_sorted_objects(const struct duck_stage *s, int64_t buckets, json_t *list, struct err *err);

#endif
