/* Column types with room for later values, for tables that are created from a query. */
#pragma once

#include "engine/sql/session/query.h"

/* columns: of sql_query_describe(). Decimals for which types_is_tight() holds get their full precision.
 * can_retry: the table is created again after an overflow, so only those with very few integer digits do. */
int sql_add_headroom(struct sql_query_context cx, struct str query, json_t *columns, bool can_retry,
                     struct err *err);
