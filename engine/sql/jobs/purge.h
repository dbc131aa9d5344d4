/* Purges the recycle bin early for a BE that is short of disk space.
 *
 * The BE reports how many bytes of rowsets it can hold, and the catalog says how many it has to hold. Files that await deletion
 * count in neither, so a purge is not repeated while they do, not even by a new leader. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_PURGE_H
#define ROOST_ENGINE_SQL_JOBS_PURGE_H

#include "engine/sql/session/session.h"

void sql_purge_for_space(struct sql_server *server);

#endif
