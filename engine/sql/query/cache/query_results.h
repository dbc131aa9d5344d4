/* Keys for other entries of the result cache. */
#pragma once

#include "engine/sql/query/query_priv.h"

/* A malloc'd digest of kind, the bound query and its tables' versions. NULL: these do not determine its result. */
char *sql_query_bound_key(const struct sql_query *q, const char *kind);
