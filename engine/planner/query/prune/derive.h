/* Derives the conditions that a scan's rows must meet to affect the result, from all query blocks above the scan.
 *
 * Any of the other rows may be left out, and the query stays as it is: DuckDB still applies each condition. Thread: one owner. */
#pragma once

#include "engine/planner/query/prune/condition.h"
#include "engine/planner/query/query.h"

/* Key of a set operation: {alias of the first arm's item: true} for the columns whose arms have one type. */
#define PLAN_SAME_TYPES "same_types"

/* One way in which the query reads a relation. A row matters only if, with some row of each partner, it meets all conditions.
 * A condition may also name relations that are no partners, such as the nullable side of a join or an outer query's. */
struct plan_reading {
	VEC(const struct plan_condition *) conditions;
	VEC(const json_t *) partners; /* The table references that the relation is joined to. */
	json_t *select;               /* The SELECT that has the relation in its FROM, or NULL. */
};

/* The readings of one scan. A scan in a shared CTE has several, and an unread scan has none. */
struct plan_readings {
	VEC(struct plan_reading) all;
	bool unknown; /* The list is not complete, so it must not be used. */
};

struct plan_derived {
	/* The readings of each scan, in the order of the query's scans. */
	struct plan_readings *scans;
	size_t n_scans;
	json_t *ctes; /* A map from CTE names to their WITH entries. */
	VEC(struct plan_condition *) owned;
};

/* Derives the readings of all scans. The result borrows from the query's tree. If `explains` is true, conditions that a barrier stops
 * are retained with `stopped` set. */
struct plan_derived *plan_derive(const struct plan_query *q, bool explains);
void plan_derived_free(struct plan_derived *d);
DEFINE_CLEANUP(struct plan_derived, plan_derived_free)

/* Returns the name by which columns refer to a table reference, which must not be a join. */
const char *plan_relation_name(const json_t *ref);
