/* A table stores its expressions as DuckDB's SQL, which the executors of an older release must be able to run after a rollback.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_SQL_QUERY_EXPRESSION_LEVEL_H
#define ROOST_ENGINE_SQL_QUERY_EXPRESSION_LEVEL_H

#include <jansson.h>

#include "lib/base/err.h"

/* Fails if the bound tree calls a function that the release of that feature level lacks. */
int sql_expression_check_level(json_t *tree, int level, struct err *err);

#endif
