/* The life cycle of the query history's table (catalog/state/history.h). Thread: any, outside the catalog's lock. */
#pragma once

#include "engine/sql/session/session.h"

/* Does nothing if the cluster has no place for it yet. */
int sql_history_create(struct sql_server *server, struct err *err);
/* Adapts replication_num to the BEs, and drops the days that exceed the limits. */
int sql_history_maintain(struct sql_server *server, struct err *err);
