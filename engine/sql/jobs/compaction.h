/* Runs compaction jobs (compaction_policy.h) on the leader. Each is an INSERT that replaces the files it has read.
 *
 * Thread: the scheduler and the jobs run in the background pool; stats may be read by any. */
#ifndef ROOST_ENGINE_SQL_COMPACTION_H
#define ROOST_ENGINE_SQL_COMPACTION_H

#include "engine/sql/session/session.h"

struct sql_compaction;
/* vector_rows: roost_delete_vector_rows */
struct sql_compaction *sql_compaction_start(struct sql_server *server, uint64_t vector_rows);
void sql_compaction_stop(struct sql_compaction *c); /* cancels the jobs and waits for them */

struct sql_compaction_stats {
	uint64_t backlog_files, backlog_bytes, running;
	uint64_t succeeded, failed, bytes; /* since the start */
};
struct sql_compaction_stats sql_compaction_stats(struct sql_compaction *c);

#endif
