/* Running statements: one function a statement, declared from the table in statement.h.
 *
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_RUN_H
#define ROOST_ENGINE_SQL_RUN_H

#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/show.h"
#include "engine/sql/session/vars.h"

#define X(NAME, name)                                                             \
	int sql_run_##name(struct sql_session *s, const struct sql_statement *st, \
	                   struct sql_sink *sink, struct err *err);
SQL_STATEMENTS(X)
#undef X

/* frontends.c: ADD and DROP of FOLLOWER and OBSERVER. */
int sql_alter_frontends(struct sql_session *s, const struct sql_statement *st, struct err *err);

/* 1044 for information_schema, which nobody changes. */
int sql_refuse_system(const char *db, struct err *err);

/* The number that a query of one number gives, while the client waits. */
int sql_run_count(struct sql_session *s, struct str query, struct sql_sink *client, int64_t *ret,
                  struct err *err);
/* run_change.c: ALTER TABLE … COMPACT */
int sql_compact(struct sql_session *s, const char *db, const char *name, uint64_t *ret_rows,
                struct err *err);
/* unload.c: INSERT INTO FILES() */
int sql_unload(struct sql_session *s, const struct sql_statement *st, struct sql_sink *sink,
               struct err *err);
/* Gives it replicas: as many as the properties of a RESTORE say, else as it had, where there are so many backends. */
int sql_place_restored(struct sql_session *s, json_t *definition, const json_t *properties,
                       struct err *err);
/* 1064 for a table's property that StarRocks has not either. */
int sql_check_properties(const json_t *properties, struct err *err);

/* Answers a SELECT that needs no worker; SQL_NOT_MINE: it must be planned. */
enum { SQL_NOT_MINE = 1 };
int sql_local_select(struct sql_session *s, struct str sql, struct sql_sink *sink, struct err *err);
/* Its part for information_schema. node was parsed from sql, and is changed. */
int sql_infoschema_select(struct sql_session *s, struct str sql, json_t *node,
                          struct sql_sink *sink, struct err *err);

/* The rows of _statistics_.column_statistics: of tables whose statistics are known. */
void sql_stats_columns(struct sql_session *s, struct sql_rows *rows);

/* The profile of a query as people read it, malloc'd; NULL: none is kept. */
char *sql_profile_text(const struct sql_server *server, const char *query_id);

#endif
