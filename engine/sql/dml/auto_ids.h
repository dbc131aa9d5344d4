/* An INSERT that names its columns and leaves out an AUTO_INCREMENT one: the rows of its query get numbers.
 *
 * Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_AUTO_IDS_H
#define ROOST_ENGINE_SQL_AUTO_IDS_H

#include "engine/sql/session/query.h"

/* Fills text and names (n + 1, borrowed) and makes them in's, when the table has such a column. */
int sql_insert_ids(struct sql_server *server, struct sql_insert *in, struct buf *text,
                   const char **names, char **ret_column, struct err *err);

#endif
