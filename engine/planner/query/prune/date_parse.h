/* Prunes a table that is partitioned by str2date() through conditions on Trino's date_parse(). Thread: one owner.
 *
 * For usual formats, date_parse() gives the same value or NULL, unless the year has fewer than four digits. So such a condition can
 * exclude a partition, but never holds for all its rows. */
#pragma once

#include "engine/planner/query/query.h"

/* Returns a copy of the tree with StarRocks' function in place of date_parse(), or NULL if the tree has no such call. */
json_t *plan_without_date_parse(const json_t *tree);
void plan_prune_by_date_parse(struct plan_scan *s, const json_t *condition);
