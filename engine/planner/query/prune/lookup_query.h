/* A bound query over some tables of another. It reads exactly their files, so both queries see one snapshot. Thread: one owner. */
#pragma once

#include "engine/planner/query/query.h"

/* Creates a query for `select`, which returns one string and reads the scans of `of` that the keys of `scans` name. The result borrows
 * from the tables of `of`. */
struct plan_query *plan_lookup_query_new(const struct plan_query *of, const json_t *select,
                                         json_t *scans);
void plan_lookup_query_free(struct plan_query *lookup);
