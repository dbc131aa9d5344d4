/* partition_retention_condition: partitions in which no row can satisfy it are dropped. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_RETENTION_H
#define ROOST_ENGINE_SQL_JOBS_RETENTION_H

#include <jansson.h>

#include "engine/sql/session/session.h"

/* Checks the condition, if properties has one, against a table's definition. */
int sql_retention_check(struct sql_server *server, const json_t *definition,
                        const json_t *properties, struct err *err);
void sql_retention_upkeep(struct sql_server *server); /* on the leader */

#endif
