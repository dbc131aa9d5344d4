/* The FE's background thread for tables: compaction, dynamic partitioning and the recycle bin. */
#ifndef ROOST_ENGINE_SQL_UPKEEP_H
#define ROOST_ENGINE_SQL_UPKEEP_H

#include "engine/sql/jobs/compaction.h"

struct sql_upkeep;
struct sql_upkeep *sql_upkeep_start(struct sql_server *server);
void sql_upkeep_stop(struct sql_upkeep *u);                         /* NULL is fine */
struct sql_compaction_stats sql_upkeep_stats(struct sql_upkeep *u); /* NULL is fine */

#endif
