/* CREATE TABLE … LIKE an external table. Thread: the session's. */
#pragma once

#include "engine/sql/session/run.h"

/* Returns whether the statement's LIKE names an external table. */
bool sql_lake_is_like(const struct sql_session *s, const struct sql_statement *st);
/* Builds the definition of the new table, with the source table's policies. An Iceberg table (`external`) also gets the partitioning and the sort
 * order. *ret_fields gets the FIELDs of the source table. */
int sql_lake_like(struct sql_session *s, const struct sql_statement *st, bool external,
                  struct sql_create_table **ret, json_t **ret_fields, struct err *err);
