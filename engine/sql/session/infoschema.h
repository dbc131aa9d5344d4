/* information_schema: its tables, whose rows the FE builds and DuckDB queries.
 *
 * Thread: the session's. A query of these tables alone can run in the FE's roost-duck, so clients connect without
 * a worker. Any other goes to the planner with the rows in its tree. */
#ifndef ROOST_ENGINE_SQL_INFOSCHEMA_H
#define ROOST_ENGINE_SQL_INFOSCHEMA_H

#include "engine/sql/result/rows.h"
#include "engine/sql/session/session_priv.h"

/* Whether db.table is answered here: all of information_schema, and _statistics_.column_statistics, whose name *table
 * (malloc'd) then becomes what the functions below know it by. */
bool sql_infoschema_is(const char *db, char **table);
const char *sql_infoschema_table(size_t i); /* lower case; NULL behind the last */
/* SHOW COLUMNS of one of them; 1146. rows has the columns of SHOW [FULL] COLUMNS. */
int sql_infoschema_columns(const char *table, bool full, struct sql_rows *rows, struct err *err);
/* All rows of one of them; 1146, or 1235 for one that is known but not built. */
int sql_infoschema_rows(struct sql_session *s, const char *table, struct sql_rows *rows,
                        struct err *err);

/* In these, db is the database of unqualified names. Whether the query may read one of these tables. */
bool sql_infoschema_reads(const char *db, struct str sql);
/* Replaces each of them in a parsed query by its rows. */
int sql_infoschema_rewrite(struct sql_session *s, const char *db, json_t *query, struct err *err);

/* infoschema_config.c: the rows of the tables about configuration, tablets, rights and variables. */
void sql_infoschema_trash(struct sql_session *s, struct sql_rows *rows);     /* trash.c */
void sql_infoschema_loads(struct sql_session *s, struct sql_rows *rows);     /* show_admin.c */
void sql_infoschema_task_runs(struct sql_session *s, struct sql_rows *rows); /* task_runs.c */
void sql_infoschema_refresh_jobs(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_materialized(struct sql_session *s, struct sql_rows *rows); /* materialized.c */
void sql_infoschema_partitions(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_tasks(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_stream_loads(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_user_grants(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_role_grants(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_role_edges(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_dependencies(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_config(struct sql_session *s, struct sql_rows *rows);
#define SQL_CONFIG_COLUMNS                                                                       \
	"TABLE_SCHEMA,TABLE_NAME,TABLE_ENGINE,TABLE_MODEL,PRIMARY_KEY,PARTITION_KEY,DISTRIBUTE_" \
	"KEY,"                                                                                   \
	"DISTRIBUTE_TYPE,DISTRIBUTE_BUCKET:l,SORT_KEY,PROPERTIES,TABLE_ID:l"
/* Initializes rows as tables_config for a migration tool, which would reset an undeclared replication_num to
 * StarRocks' default. A small cluster rejects that, so any other undeclared number is omitted. */
void sql_infoschema_declared_config(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_tablets(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_roles(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_user_privileges(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_global_variables(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_session_variables(struct sql_session *s, struct sql_rows *rows);

#endif
