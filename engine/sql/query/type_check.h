/* For tests: compares the binder's type of each expression with DuckDB's. A statement of its own asks for them, so the query's plan
 * stays as in production. Thread: any. */
#ifndef ROOST_ENGINE_SQL_QUERY_TYPE_CHECK_H
#define ROOST_ENGINE_SQL_QUERY_TYPE_CHECK_H

#include "engine/common/exec/exec.h"

/* probes: of bind_catalog's check_types. Logs each mismatch (common/types/mismatch.h). */
void sql_check_types(struct exec *parser, const json_t *probes);

#endif
