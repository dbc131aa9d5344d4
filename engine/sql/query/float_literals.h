/* A FLOAT column has about 7 digits, so it silently changes an amount such as 1234567.89. Thread: any. */
#ifndef ROOST_ENGINE_SQL_QUERY_FLOAT_LITERALS_H
#define ROOST_ENGINE_SQL_QUERY_FLOAT_LITERALS_H

#include <jansson.h>

#include "lib/base/err.h"

/* The alias of the rows that an UPDATE or MERGE matches, with their new values. */
#define SQL_CHANGE_MATCHED "__roost_matched"

/* Fails with SQL_ERR(1264) if the unbound query of a write, which has BIND_TARGETS, stores such a literal in one of the columns. */
int sql_check_float_literals(const json_t *query, const json_t *columns, struct err *err);

#endif
