/* Gives each scan its list of pruning conditions, and prunes by those that compare columns with literals. Thread: one owner. */
#pragma once

#include "engine/planner/query/prune/derive.h"

/* Sets `conditions` and `empty` of all scans, which must have their filters. */
void plan_find_conditions(struct plan_query *q);
/* Sets `remaining`, `keys` and `needles` from the scan's conditions. */
void plan_prune_scan(struct plan_scan *s);
/* Adds the condition that one of the alternatives holds. Each is an array of conjuncts, and they are copied. */
void plan_add_alternatives(struct plan_scan *s, const json_t *alternatives);
/* Returns a new array of the reading's conditions that hold for the scan alone. The array shares their nodes. */
json_t *plan_reading_conjuncts(const struct plan_query *q, const struct plan_scan *s,
                               const struct plan_reading *r);
/* Returns the borrowed element of the list that equals e, or NULL. */
json_t *plan_find_equal(const json_t *list, const json_t *e);
/* Returns a new array of the conditions that equal one of `others`, or with `among` false none of them. It takes linear time. */
json_t *plan_select_among(const json_t *conditions, const json_t *others, bool among);

enum plan_truth { PLAN_FAILS, PLAN_MAY_HOLD, PLAN_HOLDS };
/* Decides comparisons of literals, such as 1 = 0, with the values that the scan's parameters have in this run. */
enum plan_truth plan_truth_of(const struct plan_scan *s, const json_t *e);
/* Sets `empty` if plan_truth_of() finds that one of the scan's conditions fails. */
void plan_check_empty(struct plan_scan *s);
