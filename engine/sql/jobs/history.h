/* Stores the query history. Each FE loads its own spool, and the leader maintains the table.
 *
 * Loads go straight to a worker that is running anyway. They bypass the queue, so the scaler sees no demand. */
#pragma once

#include "engine/sql/session/session.h"

struct sql_history;
struct sql_history *sql_history_start(struct sql_server *server); /* NULL without a spool */
void sql_history_stop(struct sql_history *h);
