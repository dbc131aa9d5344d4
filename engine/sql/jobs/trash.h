/* What was dropped and can be recovered for a while (catalog_trash_expire_second in fe.conf); RECOVER is here as well.
 *
 * Thread: any. */
#ifndef ROOST_ENGINE_SQL_TRASH_H
#define ROOST_ENGINE_SQL_TRASH_H

#include "engine/sql/session/session.h"

/* Gives up what has been there for long enough, at the leader. hurry: where a disk is short, the oldest goes sooner; whether it did. */
bool sql_trash_maintenance(struct sql_server *server, bool hurry);

#endif
