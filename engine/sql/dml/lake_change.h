/* UPDATE, DELETE and MERGE on an Iceberg table. They run the queries of a Duplicate Key table with delete vectors (change.h), whose
 * writers store position delete files instead. catalog/lake/change.h commits those. Thread: the statement's. */
#pragma once

#include "engine/sql/session/run.h"

struct sql_lake_change {
	const struct sql_statement *st;
	const char *db, *verb;
	const json_t *statement; /* of qp_parse_change() */
};
/* Runs again after a conflict. Error 1213: too many of those. */
int sql_lake_change(const struct sql_query_context *cx, const struct sql_lake_change *change,
                    uint64_t *ret_affected, struct err *err);
