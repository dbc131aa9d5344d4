/* Copies of a bound query, so that a planning step leaves its input unchanged. Thread: any; the original is only read. */
#pragma once

#include "engine/planner/query/query.h"

/* Returns a copy whose tree, scans and columns the planner may change. It borrows the tables' files and the result's columns from q. */
struct plan_query *plan_draft_new(const struct plan_query *q);
void plan_draft_free(struct plan_query *draft);
DEFINE_CLEANUP(struct plan_query, plan_draft_free)
