/* Transactions in information_schema, of the tables that the user can see. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_TXNS_H
#define ROOST_ENGINE_SQL_SHOW_INFOSCHEMA_TXNS_H

#include "engine/sql/result/rows.h"
#include "engine/sql/session/session.h"

/* The rowsets that have the version of a retained load, on each replica. */
void sql_infoschema_be_txns(struct sql_session *s, struct sql_rows *rows);
void sql_infoschema_running_txns(struct sql_session *s, struct sql_rows *rows);

#endif
