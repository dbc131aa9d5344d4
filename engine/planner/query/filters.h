/* A scan learns its filters only while DuckDB plans a statement, and runtime filters need them before the query is planned. A
 * statement of only the scans and their filters saves planning the whole query twice (`filters` in engine/common/exec/form.h).
 *
 * Thread: that of the planner. */
#ifndef ROOST_ENGINE_PLAN_FILTERS_H
#define ROOST_ENGINE_PLAN_FILTERS_H

#include "engine/planner/query/query.h"

/* The caller owns the statement. hints: of plan_hints().
 * NULL: there are no runtime filters, or DuckDB may derive more filters from the whole query. */
json_t *plan_filters_statement(const struct plan_query *q, const json_t *hints);

#endif
