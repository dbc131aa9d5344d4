/* Materialized views (docs/materialized-views.md).
 *
 * In the catalog one is a table whose properties (mv_priv.h) hold its query, base tables and refresh schedule.
 * Thread: the refresher runs in the background pool; the others are the session's. */
#ifndef ROOST_ENGINE_SQL_MATERIALIZED_H
#define ROOST_ENGINE_SQL_MATERIALIZED_H

#include "engine/parser/grammar/statement.h"
#include "engine/sql/session/query.h"

bool sql_is_materialized(const struct meta_table *t);
bool sql_is_synchronous(const struct meta_table *t);
/* Such a one is read as its query, which it then answers together with what it lacks. Under meta's lock. */
struct meta_view *sql_synchronous_view(const struct meta_table *t);
/* Gives st the properties that make a table one; reads: "db.table"… of its query. 1462: it would read itself. */
int sql_materialized_describe(const struct sql_query_context *cx, const struct sql_statement *st,
                              const char *db, const json_t *columns, const json_t *reads,
                              struct err *err);
/* sql_check_properties() with those that only such views have. */
int sql_materialized_properties(const json_t *properties, struct err *err);
/* 1064 when it is one (wanted false), or is none (true). Nothing that is not there is refused. */
int sql_check_materialized(struct sql_server *server, const char *db, const char *name, bool wanted,
                           struct err *err);
/* CREATE MATERIALIZED VIEW as it would be written. */
void sql_materialized_ddl(struct buf *b, const struct meta_table *t);
int sql_materialized_refresh(struct sql_session *s, const struct sql_statement *st, const char *db,
                             struct err *err);

struct sql_refresher;
struct sql_refresher *sql_refresher_start(struct sql_server *server, size_t concurrency);
/* "bucket/key" has changed; views gets {"db.name": true} of those that are refreshed for it. Does not wait. */
void sql_refresher_event(struct sql_refresher *r, const char *path, json_t *views);
void sql_refresher_stop(struct sql_refresher *r); /* NULL is fine */

#endif
