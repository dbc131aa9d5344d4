/* The AUTO_INCREMENT values of one INSERT or MERGE.
 *
 * Each attempt numbers its rows from the start of a reserved range. If it has needed more, it extends the range before it commits. That
 * fails if another write has reserved values meanwhile; the statement then runs again, and knows how many it needs.
 * Thread: the statement's, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_DML_IDS_H
#define ROOST_ENGINE_SQL_DML_IDS_H

#include "engine/sql/session/query.h"

#define SQL_ID_COLUMN "id"

struct sql_ids { /* starts zeroed */
	int64_t table, first, reserved;
	int64_t wanted; /* by the next attempt */
};

/* Values that are reserved from now on are above the column SQL_ID_COLUMN of `from`, a table reference, which is stolen.
 * with: its WITH entries, or NULL. text: the statement that they were parsed from. */
int sql_ids_skip(const struct sql_query_context *cx, int64_t table, struct str text, json_t *from,
                 const json_t *with, struct err *err);
int sql_ids_reserve(struct meta *m, struct sql_ids *ids, int64_t table, int64_t n, struct err *err);
/* The expression that gives each row its value. */
int sql_ids_expression(int64_t first, json_t **ret, struct err *err);
/* For a write whose greatest value is a generated one. Error 1213: the range is too small, and cannot be extended. */
int sql_ids_extend(struct meta *m, struct sql_ids *ids, const json_t *data_files, uint64_t rows,
                   struct err *err);
/* Adds the ranges to the pieces, for the leader to check at the commit (meta/ids_conflict.h). stated: the user has given values. */
void sql_ids_declare(const struct sql_ids *ids, bool stated, json_t *data_files);

#endif
