/* Decimals above 38 digits in Parquet exports. Few readers take them, so each such column gets 38 digits unless its values need more.
 * Thread: the statement's. */
#pragma once

#include "engine/sql/query/query_priv.h"

struct sql_unload_decimals {
	json_t *columns; /* of the output; they get the types that are written */
	json_t *extents; /* of sql_unload_measure(); NULL: the values are assumed to be ordinary */
};

/* A query's shape, for a struct sql_unload_decimals. Without extents, it or the query may fail with an overflow. */
int sql_unload_narrow(struct plan_query *q, void *decimals, struct err *err);
/* Runs the query to find the digits that each column's values have before and after the point. */
int sql_unload_measure(const struct sql_query_context *cx, struct str query, json_t **ret,
                       struct err *err);
