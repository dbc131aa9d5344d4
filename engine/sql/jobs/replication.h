/* Raises the replication_num of tables whose owner chose none, as BEs are added. Thread: any.
 *
 * An increase first records its goal in the table, so that the tablet mover adds the replicas. The number changes once they exist, so a pending
 * increase makes no tablet unhealthy. */
#pragma once

#include "engine/sql/session/query.h"

/* Does nothing on an FE that is not the leader. */
void sql_raise_replication(struct sql_server *server);
