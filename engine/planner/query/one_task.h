/* Rewrites of the statement of a query that is one task. They would hinder a distributed plan or aggregation in the scan, so the bound
 * query stays as it is. Thread: any. */
#pragma once

#include <jansson.h>

/* This key of a SELECT declares that its QUALIFY only fails a write that marks a row twice. Its value is the message. */
#define PLAN_MARKS_ONCE "marks_once"

/* Returns a new reference, which shares the unchanged nodes of `tree`. `output` is the task's, or NULL. A single writer sees all marks,
 * so it takes over the check of PLAN_MARKS_ONCE. */
json_t *plan_for_one_task(json_t *tree, json_t *output);
