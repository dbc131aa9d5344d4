/* Evaluates a condition for the partitions of a table, with the evaluator of queries. Thread: any. */
#ifndef ROOST_ENGINE_SQL_QUERY_PARTITION_MATCH_H
#define ROOST_ENGINE_SQL_QUERY_PARTITION_MATCH_H

#include "engine/catalog/state/meta.h"
#include "engine/sql/session/query.h"

/* *ret: {"all":[name…], "none":[…], "some":[…]}, by the possible rows for which the condition holds. "some" includes partitions
 * that cannot be decided: pruning decides ranges, and evaluation decides lists of values.
 * "null" has those that would be in "none", but list NULL for a column of the condition.
 * "zone" is the time zone of a partition expression, if it differs from the context's. */
int sql_partitions_match(const struct sql_query_context *cx, const char *db, const char *table,
                         struct str condition, json_t **ret, struct err *err);

#endif
