/* The databases, tables and columns of an external catalog, as far as the user may see them.
 * Thread: the session's. Errors: as in sql/query/external/lake.h. */
#ifndef ROOST_ENGINE_SQL_SHOW_LAKE_CATALOG_H
#define ROOST_ENGINE_SQL_SHOW_LAKE_CATALOG_H

#include "engine/sql/query/external/lake.h"
#include "engine/sql/show/infoschema_needs.h"

/* Returns whether the user may see the table, or the database if `name` is NULL. */
bool sql_lake_sees(struct sql_session *s, const char *db, const char *name);

/* Returns whether db is the information_schema of an external catalog. In a JDBC catalog, that name is the server's own database. */
bool sql_lake_is_infoschema(const struct sql_session *s, const char *db);

/* Gives t a column for each FIELD, which must outlive it. */
void sql_lake_columns_init(struct meta_table *t, const json_t *fields);
void sql_lake_columns_release(struct meta_table *t);

/* Calls add() for each needed database in the catalog of the database `beside`, for each table, for each table with its columns, or
 * for each view with its query. A database or table that the catalog denies gives a warning. The session's query_timeout applies. */
enum sql_lake_depth { SQL_LAKE_DATABASES, SQL_LAKE_TABLES, SQL_LAKE_COLUMNS, SQL_LAKE_VIEWS };
int sql_lake_each(struct sql_session *s, const char *beside, enum sql_lake_depth depth,
                  const struct sql_needs *needed,
                  void (*add)(struct sql_rows *rows, const struct meta_table *t),
                  struct sql_rows *rows, struct err *err);

#endif
