/* Compares the date parameters of a prepared statement with strings. A string that is no date, such as '2025-01', is compared
 * with the parameter's text, whereas beside a date literal it would be NULL. */
#ifndef ROOST_ENGINE_PLANNER_BIND_PREPARED_DATE_H
#define ROOST_ENGINE_PLANNER_BIND_PREPARED_DATE_H

#include "engine/planner/bind/typed.h"

/* The number of date parameters among operands that are not yet bound. */
size_t bind_count_prepared_dates(json_t *const *items, size_t n);
/* Converts the bound operands to strings that sort as their dates do. False: they are not just strings and `dates` parameters. */
bool bind_compare_prepared_dates(struct typed *t, enum types_use use, json_t *const *items,
                                 const struct types_type *types, size_t n, size_t dates);

#endif
