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

/* `table` is one of information_schema; a query's references to it count together. */
struct sql_needs *sql_needs_of(json_t *query, const char *table);
void sql_needs_free(struct sql_needs *n);
DEFINE_CLEANUP(struct sql_needs, sql_needs_free)

/* With table NULL, whether any table of the database may be needed. A NULL n needs all. */
bool sql_needs_include(const struct sql_needs *n, const char *db, const char *table);
/* Returns a new list that has every needed table name, or NULL if the conditions do not list them. */
json_t *sql_needs_listed(const struct sql_needs *n);

/* This is sql_infoschema_rows(), but it may leave out rows that the query does not need.
 * It describes the catalog of `db` if that is external, or else the session's. */
int sql_infoschema_needed_rows(struct sql_session *s, const char *db, const char *table,
                               json_t *query, struct sql_rows *rows, struct err *err);

#endif
