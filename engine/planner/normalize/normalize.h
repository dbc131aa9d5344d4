/* Normalizes a bound and typed query, so that later passes see through its views, derived tables and CTEs.
 *
 * It drops unread columns and CTEs, and merges each block that only projects, filters and joins into its reader. Rows, order, names
 * and types stay as they are. A rule that reaches a limit, or meets a node that it does not know, is skipped.
 * Thread: the query's. */
#pragma once

#include "engine/planner/query/query.h"

struct normalize_options {
	unsigned disabled_rules; /* A mask of enum plan_rule. */
	bool streams;            /* The query cannot run again once it has sent rows. */
};

/* Normalizes q, and must run before plan_query_collect(). It may replace q->node, and removes unread scans but not their tables. */
void normalize_query(struct plan_query *q, struct normalize_options options);
