/* Takes the filters that DuckDB's optimizer offers to a scan.
 *
 * DuckDB copies a plan by binding its scans again, which would lose filters kept in bind data. So they belong to the source, and a
 * new one is accepted only while a single plan node reads it. A source therefore serves one statement, however often it is planned.
 * Thread: the one that plans. */
#ifndef ROOST_ENGINE_SCAN_PUSHDOWN_H
#define ROOST_ENGINE_SCAN_PUSHDOWN_H

#include "engine/executor/types/api.h"
#include "engine/executor/scan/source.h"

void scan_pushdown(struct scan_source *s,
                   duckdb_v2_table_function_filter_pushdown_info_handle info);

#endif
