/* Raises the replication_num of tables whose owner chose none, as BEs are added. Thread: any.
 *
 * A rise first records its goal in the table, so that the mover adds the replicas. The number follows once they exist, so a pending
 * rise makes no tablet unhealthy. */
#pragma once

#include "engine/sql/session/query.h"

/* Does nothing on an FE that is not the leader. */
void sql_raise_replication(struct sql_server *server);
