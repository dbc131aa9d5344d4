/* The FE's background jobs for tables: compaction, dynamic partitioning and the recycle bin. */
#ifndef ROOST_ENGINE_SQL_JOBS_MAINTENANCE_H
#define ROOST_ENGINE_SQL_JOBS_MAINTENANCE_H

#include "engine/sql/jobs/compaction.h"

struct sql_maintenance;
struct sql_maintenance *sql_maintenance_start(struct sql_server *server, uint64_t vector_rows);
void sql_maintenance_stop(struct sql_maintenance *u);                         /* NULL is fine */
struct sql_compaction_stats sql_maintenance_stats(struct sql_maintenance *u); /* NULL is fine */

#endif
