/* Writes a scan's `note` for EXPLAIN and profiles. Thread: the session's. */
#pragma once

#include "engine/planner/query/prune/evaluate.h"

typedef bool (*plan_column_test)(void *arg, const char *column);
/* Returns true if e reads a column of the scan that passes the test. */
bool plan_reads_column(const struct plan_scan *s, json_t *e, plan_column_test test, void *arg);

/* Lists the conditions on partition columns that could not prune: those in `undecided`, and those that are not in the scan's list. */
void plan_note_unused(struct plan_pruner *p, struct plan_scan *s, const json_t *undecided,
                      plan_column_test is_partition_column, void *arg);
/* Prefixes the scan's note with the number of files that it reads, if the table has partition metadata or the scan is empty. */
void plan_note_files(struct plan_scan *s);
