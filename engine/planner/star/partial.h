/* A partial aggregate further down in an aggregate's input. Its groups are the columns that the operators between the two read.
 *
 * Those operators must treat each row independently. With `outer`, one of them may also return NULLs in place of a row.
 * `needed` has an element for each column of the query. Thread: one. Ownership: the query's arena. */
#pragma once

#include "engine/planner/optimize/optimize.h"

/* Marks the columns that the operator reads, apart from the arguments of aggregates. */
void plan_partial_need(const struct rel *n, bool *needed);
/* Returns the column of sum(CASE WHEN … THEN column END), which can be summed before the condition is known; else NULL. */
const struct rel_expr *plan_partial_pivoted(const struct rel_agg *a);
/* Returns whether all calls follow from partial results of the input, and marks the columns that they still read. */
bool plan_partial_splits(const struct rel *agg, const struct rel *input, bool outer, bool *needed);
/* Returns whether the argument or filter of a call may raise an error for some row. */
bool plan_partial_may_fail(const struct rel *agg);
/* Returns an estimated aggregate without calls, or NULL if equal values of a needed column can be told apart. */
struct rel *plan_partial_new(struct distributor *s, struct rel *input, const bool *needed);
/* Returns whether a scan can compute all calls of the aggregate, and none depends on the order of rows. */
bool plan_partial_has_scan_calls(const struct rel *agg);
/* Returns whether two evaluations give the same rows. A limit or a window may break ties differently. */
bool plan_partial_can_copy(const struct distributor *s, const struct rel *n);
/* Returns a UNION ALL whose inputs and maps the caller sets. */
struct rel *plan_partial_union(struct rel_query *q, const struct rel_cols *cols, size_t branches);
/* Returns a plain call without a column. arg and filter may be NULL. */
struct rel_agg plan_partial_call(struct rel_query *q, const char *type, const char *function,
                                 const struct rel_expr *arg, const struct rel_expr *filter);
/* Moves the calls into `partial`, and puts it in the place of its input. Returns that place. The tree then needs rel_prune(). */
struct rel **plan_partial_insert(struct rel_query *q, struct rel *agg, struct rel *partial,
                                 bool outer);
