/* Lets one task compute the entries of many partitions. The partial statement also groups by a label, which it derives from the partition
 * column, and the FE divides the task's rows by that label.
 *
 * Thread: one. Ownership: the labels borrow texts from the partitions. */
#ifndef ROOST_ENGINE_PLAN_LABELS_H
#define ROOST_ENGINE_PLAN_LABELS_H

#include "engine/planner/querycache/split.h"

/* Sets the label of each of the n scan ranges, which are sorted by partition. A label has whole partitions of one variant, and at least
 * `least_rows` rows if the variant has so many left. Returns the expression that computes the labels from a row of the scan, or NULL if the
 * partitions' bounds do not prove one. */
json_t *plan_label_ranges(const struct plan_scan *s, const struct meta_partitions *partitions,
                          struct plan_cached_range *ranges, size_t n, int64_t least_rows);

/* Appends the label to the select list and the groups of a partial statement. Without an expression, the label is 0. */
void plan_add_label(json_t *partial, json_t *expression);

#endif
