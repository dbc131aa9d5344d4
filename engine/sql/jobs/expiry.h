/* Applies partition_ttl.h and the retention conditions to all tables. Dropped partitions go to the recycle bin.
 *
 * A DATETIME has no zone, so a partition expires only once it has expired in every zone that its rows may be in: the global one,
 * those of the sessions that set the property or wrote rows, and that of the partition expression. dynamic_partition.time_zone
 * replaces all but the last. A table that records no zone is treated as if it were 12 hours behind UTC. Thread: any. */
#ifndef ROOST_ENGINE_SQL_JOBS_EXPIRY_H
#define ROOST_ENGINE_SQL_JOBS_EXPIRY_H

#include <jansson.h>

#include "engine/sql/session/session.h"

#define SQL_EXPIRY_PAUSED "roost.expiry_paused" /* a property; "": it is not */

/* For CREATE and ALTER: validates dynamic_partition.time_zone, and records the session's zone if a property expires partitions. */
int sql_expiry_prepare(struct sql_session *s, json_t *properties, struct err *err);
/* For ALTER of a view: if a property changes its expiry, refreshes cover the expired partitions again. */
void sql_expiry_reset_view(json_t *properties);
/* For RESTORE: no partition of these tables (catalog/state/snapshot/stored.h) expires until a retention property is set again. Warns of that. */
void sql_expiry_pause(struct sql_session *s, const json_t *tables);
/* Warns if the properties expire partitions by age, but the table's partitions have none; or if one rule overrides another. */
void sql_expiry_warn(struct sql_session *s, const char *db, const char *name,
                     const json_t *properties);
void sql_maintain_partitions(struct sql_server *server);

#endif
