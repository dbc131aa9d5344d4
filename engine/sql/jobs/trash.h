/* What was dropped and can be recovered for a while (catalog_trash_expire_second in fe.conf); RECOVER is here as well.
 *
 * Thread: any. */
#ifndef ROOST_ENGINE_SQL_TRASH_H
#define ROOST_ENGINE_SQL_TRASH_H

#include "engine/sql/session/session.h"

/* On the leader, deletes the entries that have expired, and those whose space a BE needs. */
void sql_trash_maintenance(struct sql_server *server);

#endif
