/* Joins and aggregation in the scan: the hint of engine/common/exec/preagg.h. docs/design/aggregation.md has the design.
 *
 * The stage itself is unchanged, so the hint may be ignored. Thread: one. */
#ifndef ROOST_ENGINE_PLAN_PREAGG_H
#define ROOST_ENGINE_PLAN_PREAGG_H

#include "engine/planner/optimize/optimize.h"

/* A table with at most a fifth of the largest one's rows is a dimension. */
enum { PLAN_DIMENSION_SHARE = 5 };
/* Up to so many DISTINCT calls keep a hash table each. */
enum { PLAN_FEW_DISTINCT_CALLS = 16 };

/* Returns whether the scan reads a snapshot of a table, and not FILES(), a JDBC table or single rows. */
bool plan_is_plain_scan(const struct plan_scan *s);
/* exists.c: a rule that turns EXISTS on small tables into joins that read the facts once. */
void plan_preagg_correlate(struct distributor *s);
/* totals.c: a part of that rule, for the aggregates of correlated subqueries. Returns whether it has changed the tree. */
bool plan_preagg_totals_first(struct distributor *s, struct rel *n);
/* star_partial.c: a rule that puts partial aggregates below UNION ALL and outer joins. */
void plan_preagg_expose(struct distributor *s);
/* sets.c: a part of that rule, for an aggregate with grouping sets. Returns whether it has replaced n. */
bool plan_preagg_split_sets(struct distributor *s, struct rel *n);
/* band.c and distinct.c: rules for the joins and aggregates that no scan computes. If one returns true, the tree needs rel_prune().
 * With `spares_stars`, a join stays as it is if a scan might group the rows below it. */
bool plan_bin_bands(struct distributor *s, bool spares_stars);
bool plan_share_distinct(struct distributor *s, struct rel *n);
/* Returns the aggregate's scan if all joins are likely to become lookups, or else NULL. */
const struct rel *plan_preagg_plain_star(const struct distributor *s, const struct rel *agg);
/* Whether all joins below an estimated aggregate are likely to become lookups. Eager aggregation would prevent that. */
bool plan_preagg_joins_all(const struct distributor *s, const struct rel *agg);
bool plan_select_aggregates(json_t *select); /* or ranks; of the AST */
/* Whether the query's AST and table sizes leave a chance, which is worth a call of the optimizer. */
bool plan_may_preaggregate(const struct planner *p);
/* The same for the rules of band.c and distinct.c. */
bool plan_may_restate(const struct planner *p);
/* For the stage that returns these columns of top; stage names its inputs. If no scan qualifies: {why}, or NULL if the stage aggregates no large table. */
json_t *plan_preagg(struct distributor *s, const struct rel *top, const struct rel_cols *cols,
                    const struct rel_writer *stage);
/* Returns a hint without scans, whose statement is the tree as it is, or NULL. */
json_t *plan_preagg_restated(struct distributor *s, const struct rel_writer *stage);
/* Returns the hint for a single-task query, or NULL. q is the query's tree as it was read. The hint may name copies of inputs, which
 * plan_preagg_attach() adds. Without `in_scans`, it aggregates in no scan. */
json_t *plan_preagg_single_node(const struct planner *p, struct rel_query *q, bool in_scans);
/* Gives it to each task of the stage, or appends `why` to the stage's reason. hint is stolen, and may be NULL. */
void plan_preagg_attach(struct coord_stage *stage, json_t *hint);

#endif
