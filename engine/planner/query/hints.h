/* What a scan cannot learn from DuckDB: the joins, top-N and grouping above it. The result is rpc.h's `hints` of each input.
 *
 * Thread: that of the planner. */
#ifndef ROOST_ENGINE_PLAN_HINTS_H
#define ROOST_ENGINE_PLAN_HINTS_H

#include "engine/planner/query/query.h"

enum {
	PLAN_HINT_ROWS = 20000,   /* a smaller table gains nothing from top-N or codes */
	PLAN_HINT_JOINS_MAX = 64, /* of one input */
};

/* For a query that runs as one task: {scan name: hints}. Adds casts to the tree, where a column may be returned as codes. */
json_t *plan_hints(struct plan_query *q);

/* `all` is such an object. The join hint is borrowed; NULL: there are too many. */
json_t *plan_hint_join(json_t *all, const char *input, const char *column, const char *from,
                       const char *key);
void plan_hint_codes(json_t *all, const char *input, const char *column);
void plan_hint_top(json_t *all, const char *input, const char *column, int64_t rows,
                   bool descending, bool nulls_first);
void plan_hints_attach(const json_t *all, const struct plan_scan *s, json_t *input);

#endif
