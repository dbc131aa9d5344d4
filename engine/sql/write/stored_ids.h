/* Keeps generated AUTO_INCREMENT values above those that a table already holds. Thread: the session's, without the catalog's lock. */
#ifndef ROOST_ENGINE_SQL_QUERY_STORED_IDS_H
#define ROOST_ENGINE_SQL_QUERY_STORED_IDS_H

#include "engine/sql/session/session.h"

/* column: one that is about to become AUTO_INCREMENT; NULL: the one that is, if any. */
int sql_skip_stored_ids(struct sql_session *s, const char *db, const char *name, const char *column,
                        struct sql_sink *client, struct err *err);

#endif
