/* What written and computed parameters share. */
#pragma once

#include "engine/sql/plancache/parameters.h"

/* Returns the value of AST_CANDIDATE for a parameter. */
json_t *sql_parameter_candidate(size_t number, enum types_kind type);
/* Returns whether every constant below this key of a tree may be a parameter. */
bool sql_parameter_clause(const char *key);
