/* information_schema.query_history: the stored table together with the rows that are still in the FEs' spools. */
#pragma once

#include "engine/sql/history/row.h"
#include "engine/sql/result/rows.h"
#include "engine/sql/session/session.h"

#define SQL_HISTORY_VIEW "query_history"

/* This FE's answer to sql_history_recent(). */
json_t *sql_history_inspect(const struct sql_server *server);
/* Initializes rows with SQL_HISTORY_STORED, and adds the spooled rows of all FEs that the session may see. */
void sql_history_recent(struct sql_session *s, struct sql_rows *rows);
bool sql_history_is_stored(struct sql_session *s);
/* The view's query. relation: those rows as a table reference with the given columns, [name…]. */
struct sql_history_view {
	const struct sql_rows *recent;
	json_t *relation, *columns;
};
int sql_history_query(struct sql_session *s, const struct sql_history_view *view, json_t **ret,
                      struct err *err);

/* infoschema_rewrite.c: whether a parsed query names the view. */
bool sql_history_is_read(const char *db, json_t *query);
