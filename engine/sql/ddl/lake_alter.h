/* ALTER TABLE and TRUNCATE TABLE in an external catalog. Thread: the session's. */
#pragma once

#include "engine/sql/query/external/lake.h"

/* x visits the table, which is not open yet. The statement has been authorized under the name that it gives. */
int sql_lake_alter(struct sql_session *s, const struct sql_statement *st, struct sql_external *x,
                   struct err *err);
