/* The aggregates that can be computed from partial results. Two-phase aggregation, the query cache and materialized view
 * rewriting all read this description. Thread: constant data. */
#ifndef ROOST_ENGINE_PARSER_FUNCTIONS_AGGREGATES_H
#define ROOST_ENGINE_PARSER_FUNCTIONS_AGGREGATES_H

#include <stdbool.h>
#include <stddef.h>

enum plan_merge {
	PLAN_MERGE_PLAIN, /* the partial step is the function itself */
	PLAN_MERGE_COUNT, /* the same, but a BIGINT that is 0 without partial results */
	PLAN_MERGE_MEAN, /* the partial steps are sum and count, and the result is their quotient */
};

struct plan_aggregate {
	const char *name;  /* DuckDB's */
	const char *merge; /* the aggregate of the partial results */
	enum plan_merge how;
	bool idempotent; /* duplicate rows do not change it */
};

/* NULL: it needs all rows at once, as does max(x, n). */
const struct plan_aggregate *plan_aggregate(const char *name, size_t arguments);
/* For an aggregate whose partial result is DuckDB's own state: about how many input rows cost as much to exchange. Else 0. */
unsigned plan_aggregate_state(const char *name);

#endif
