/* The functions that the faults*.c files share. */
#pragma once

#include <stdbool.h>

#include "engine/planner/query/faults.h"

/* Returns an expression with the value and the alias of e, which is opaque to DuckDB's optimizer. */
json_t *plan_faults_hide(json_t *e);
int plan_faults_count_null_tests(json_t *tree);

/* These return a new condition for a JOIN, or NULL. */
json_t *plan_faults_repeat_null_tests(const json_t *join);
json_t *plan_faults_limit_ranges(const json_t *join);

bool plan_faults_computes_from_numbers(json_t *tree);
/* Returns the running count that equals a row_number(), or NULL for any other node. */
json_t *plan_faults_count_instead(json_t *e);

/* A window whose frame counts months needs an ORDER BY that no window with days has. The second function returns it as a new array. */
bool plan_faults_frames_months(const json_t *window);
json_t *plan_faults_hide_orders(const json_t *window);
