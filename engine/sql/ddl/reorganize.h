/* Temporary partitions, and changes that rewrite a table. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_DDL_REORGANIZE_H
#define ROOST_ENGINE_SQL_DDL_REORGANIZE_H

#include "engine/sql/session/run.h"

/* After the privilege check: points a statement on temporary partitions at the hidden table that holds them. */
int sql_staging_resolve(struct sql_session *s, struct sql_statement *st, struct err *err);
/* run_ddl.c. definition: create_table's payload without replicas; borrowed. */
int sql_create_placed(struct sql_session *s, json_t *definition, struct err *err);

#endif
