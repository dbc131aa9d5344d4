/* Converts a scan's columns with instants between the time zones of a query and a policy. Thread: the binder's. */
#pragma once

#include "engine/planner/bind/scope.h"

/* The key of a policy that names the global time zone. Its body reads instants in that zone, so that no session can move them. */
#define BIND_POLICY_ZONE "zone"

/* Returns the number of columns that a statement can name. Only a change names the UTC copies of its target. */
size_t bind_visible_columns(const struct bind *b, const struct plan_table *t);
/* Returns the malloc'd name of the zone in which a scan returns instants. */
char *bind_zone_of_table(const struct plan_table *t);
/* Returns a new expression for the column of a scan, as a policy with that zone sees it. `zone` may be NULL. */
json_t *bind_column_in_zone(const struct plan_table *t, const char *scan, const char *column,
                            const char *zone);
/* While a policy is bound, moves the scope's columns from `first` on into its zone. They are those of a scan of t. */
void bind_scan_in_policy(const struct bind *b, const struct plan_table *t, struct bind_scope *scope,
                         size_t first);
/* Returns the result of the column's mask, which is stolen, in the session's zone. */
json_t *bind_mask_from_zone(const struct plan_table *t, const char *scan, const char *column,
                            const char *zone, json_t *mask);
