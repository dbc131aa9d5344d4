/* Partitions that come and go with time, as a table's properties say: partition_ttl ("7 DAY"), partition_live_number (so many of
 * those that have begun stay), and dynamic_partition.* (ranges ahead of time, and how long they stay).
 *
 * Times are UTC. Thread: sql_partition_upkeep() one at a time, the rest any. */
#ifndef ROOST_ENGINE_SQL_PARTITION_LIFE_H
#define ROOST_ENGINE_SQL_PARTITION_LIFE_H

#include <time.h>

#include "engine/catalog/state/meta.h"
#include "engine/sql/session/session.h"

/* 1064 names the property whose value is none, and what is allowed. */
int sql_partition_check(const json_t *properties, struct err *err);
/* Of a new table: whether what its properties ask for can be. */
int sql_partition_check_table(const json_t *properties, const json_t *partitions, struct err *err);
/* The names of partitions that are to go at that time; a new list. */
json_t *sql_partitions_old(const struct meta_table *t, time_t now);
/* Those that are to be there and are not, as add_partitions has them; a new list. */
json_t *sql_partitions_new(const struct meta_table *t, time_t now);
/* Does both for all tables. */
void sql_partition_upkeep(struct sql_server *server);

#endif
