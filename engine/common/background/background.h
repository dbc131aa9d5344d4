/* The contract of the FE's background jobs (docs/monitoring.md#background-jobs): which errors are retried and when, and the history, log
 * line and metrics of each run.
 *
 * Thread: safe; the state is the process's, in memory. Limits: BACKGROUND_HISTORY runs of each type and result. */
#ifndef ROOST_ENGINE_COMMON_BACKGROUND_BACKGROUND_H
#define ROOST_ENGINE_COMMON_BACKGROUND_BACKGROUND_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/err.h"

#define BACKGROUND_TYPE_LIST(X)                   \
	X(TASK, "task")                           \
	X(PIPE, "pipe")                           \
	X(ROUTINE_LOAD, "routine_load")           \
	X(BROKER_LOAD, "broker_load")             \
	X(EXPORT, "export")                       \
	X(REFRESH, "view_refresh")                \
	X(COMPACTION, "compaction")               \
	X(PARTITIONS, "partition_maintenance")    \
	X(RECYCLE_BIN, "recycle_bin")             \
	X(REPAIR, "replica_repair")               \
	X(GARBAGE, "garbage_collection")          \
	X(CATALOG_SNAPSHOT, "catalog_snapshot")   \
	X(CATALOG_COPY, "catalog_copy")           \
	X(CONTINUOUS_BACKUP, "continuous_backup") \
	X(STATISTICS, "statistics")               \
	X(AUDIT_LOG, "audit_log")                 \
	X(DIRECTORY, "directory_refresh")         \
	X(QUERY_HISTORY, "query_history")         \
	X(KEYS, "key_rotation")

enum background_type {
#define X(id, name) BACKGROUND_##id,
	BACKGROUND_TYPE_LIST(X)
#undef X
		BACKGROUND_TYPES
};

enum {
	BACKGROUND_HISTORY = 100,
	BACKGROUND_PATIENCE_MS =
		15 * 60 * 1000, /* of a run that has to end, with transient errors */
};

const char *background_type_name(enum background_type type);

/* Whether the same work may succeed later without a change to the job or its data. */
bool background_is_transient(const struct err *err);
/* The same for a job that runs once. Its credentials have never worked, and its owner chose its time limit. */
bool background_is_outage(const struct err *err);
/* The pause after so many consecutive failures: 0.5 s, doubling up to 30 s. */
int64_t background_backoff_ms(unsigned failures);

/* Reports a run of the named job. failure: NULL after a success; otherwise the job will try again. */
void background_report(enum background_type type, const struct err *failure, const char *name, ...)
	__attribute__((format(printf, 3, 4)));
/* Reports work that stays undone until a person acts. */
void background_give_up(enum background_type type, const struct err *failure, const char *name, ...)
	__attribute__((format(printf, 3, 4)));
/* The job no longer runs here, so it is not retrying. Without this call that is assumed after an hour. */
void background_forget(enum background_type type, const char *name);

/* A new [{type, name, state, runs, first, last, error_type?, code?, error?}…]. A job's consecutive equal results share an entry. */
json_t *background_history(void);
void background_metrics(struct buf *out);

#endif
