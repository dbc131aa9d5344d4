/* Copies of a bound query, so that a planning step leaves its input unchanged. Thread: any; the original is only read. */
#pragma once

#include "engine/planner/query/query.h"

/* Returns a table's definition, version, size and partitions, without its files: `objects` is NULL until plan_table_add_files(). */
struct plan_table *plan_table_outline(const struct meta_table *t);

/* Returns an independent copy of a query whose stored tables are outlines. `parameters` has the texts of its parameters
 * (parser/ast/parameter.h), which become constants; with NULL they stay parameters. The copy is not pruned yet. */
struct plan_query *plan_query_clone(const struct plan_query *q, const json_t *parameters);
/* Prunes the partitions and tablets of a query by its literals, once its tables have their files. */
void plan_query_prune(struct plan_query *q);
/* Returns a copy of a part of a bound tree in which the parameters have become these constants. */
json_t *plan_with_values(const json_t *tree, const json_t *parameters);

/* Returns a copy whose tree, scans and columns the planner may change. It borrows the tables' files and the result's columns from q. */
struct plan_query *plan_draft_new(const struct plan_query *q);
void plan_draft_free(struct plan_query *draft);
DEFINE_CLEANUP(struct plan_query, plan_draft_free)
