/* Column types for tables that cannot be created again after an overflow: materialized views and external tables. */
#pragma once

#include "engine/sql/session/query.h"

/* columns: of sql_query_describe(). Decimals for which types_is_tight() holds get their full precision. */
int sql_add_headroom(struct sql_query_context cx, struct str query, json_t *columns,
                     struct err *err);
