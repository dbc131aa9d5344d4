/* The databases and tables that a parsed query may need from a table of information_schema. An external catalog then loads only those.
 *
 * The query still applies its conditions, so any answer errs towards more names. Conditions count if they compare the name of a database or
 * table with string constants, in the WHERE or ON of the SELECT that reads the table, also through a join within information_schema.
 * Thread: one. Ownership: it holds references into the query. */
#ifndef ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_NEEDS_H
#define ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_NEEDS_H

#include "engine/sql/result/rows.h"

struct sql_session;
struct sql_needs;

/* Finds the names that the query needs from `table` of information_schema, over all references to it. A NULL result means all names. */
struct sql_needs *sql_needs_of(json_t *query, const char *table);
void sql_needs_free(struct sql_needs *n);
DEFINE_CLEANUP(struct sql_needs, sql_needs_free)

/* Returns whether the table may be needed. A NULL table means any table of the database, and a NULL n includes everything. */
bool sql_needs_include(const struct sql_needs *n, const char *db, const char *table);
/* Returns a new list that has every needed table name, or NULL if the conditions do not list them. */
json_t *sql_needs_listed(const struct sql_needs *n);

/* Returns rows as sql_infoschema_rows() does, but may omit those that the query does not need. The rows describe the catalog of `db`. */
int sql_infoschema_needed_rows(struct sql_session *s, const char *db, const char *table,
                               json_t *query, struct sql_rows *rows, struct err *err);

#endif
