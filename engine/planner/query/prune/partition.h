/* The part of partition.c that only pruning uses; query.h declares the rest. Thread: one owner. */
#pragma once

#include "engine/planner/query/query.h"

/* Returns true if plan_prune_by() makes full use of the condition. */
bool plan_partitions_decide(const struct plan_scan *s, const json_t *condition);
/* Prunes all partitions except those in `ids`, which must be distinct. */
void plan_keep_partitions(struct plan_scan *s, const int64_t *ids, size_t n);
