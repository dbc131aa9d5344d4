/* The waits and resource usage of a query. Its profile shows this record; the audit log and the history show the sum over a statement.
 *
 * A record is a plain value that starts zeroed. Thread: the query's. */
#pragma once

#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/admit/wait.h"

enum { PROFILE_TABLES_BYTES = 1024 };
/* The caches, ordered by the work that a hit saves. */
enum profile_cache {
	PROFILE_NO_CACHE,
	PROFILE_PLAN_CACHE,
	PROFILE_QUERY_CACHE,
	PROFILE_RESULT_CACHE
};

/* The reasons for a miss in the result cache. A later reason replaces an earlier one. */
#define PROFILE_MISSES(X)                    \
	X(NONE, "")                          \
	X(ABSENT, "not stored")              \
	X(VARIANT, "other date or rights")   \
	X(DATA, "data changed")              \
	X(DEFINITION, "definition changed")  \
	X(LOOKUP, "point lookup")            \
	X(SIZE, "too large")                 \
	X(WARNING, "warning")                \
	X(VOLATILE, "non-deterministic")     \
	X(SESSION, "time or session value")  \
	X(FUNCTION, "user-defined function") \
	X(STALE_VIEW, "stale view")          \
	X(SOURCE, "unversioned source")      \
	X(PROFILE, "profile")                \
	X(TRANSACTION, "transaction")        \
	X(DISABLED, "disabled")
enum profile_miss {
#define X(NAME, text) PROFILE_MISS_##NAME,
	PROFILE_MISSES(X)
#undef X
};

struct profile_record {
	char group[64]; /* The resource group, or "" if the query never reached the queue. */
	int64_t wait_us, longest_wait_us;
	enum admit_wait wait; /* The reason for the longest wait. */
	int64_t cpu_ms, spill_bytes, scan_bytes, remote_bytes;
	int64_t mem_bytes;          /* The memory of the query's largest task. */
	int64_t cpu_cost, mem_cost; /* The planner's estimates. */
	int64_t retries;
	enum profile_cache cache;
	enum profile_miss miss;
	double cost;
	uint64_t digest; /* A digest of the query's text without literals. */
	/* A list such as "db.a,db.b". It ends in "..." if some names do not fit. */
	char tables[PROFILE_TABLES_BYTES];
};

void profile_record_wait(struct profile_record *r, enum admit_wait why, int64_t us);
/* Adds the names of a comma-separated list (or NULL) that the record lacks. */
void profile_record_tables(struct profile_record *r, const char *tables);
void profile_record_add(struct profile_record *sum, const struct profile_record *r);
const char *profile_cache_name(enum profile_cache cache);
/* Replaces a weaker reason. It does nothing for a query that has not asked the result cache. */
void profile_record_miss(struct profile_record *r, enum profile_miss why);
const char *profile_miss_name(enum profile_miss miss);
/* Sets wait_reason, cpu_ms, mem_bytes, spill_bytes, scan_bytes, remote_bytes, cache and tables. */
void profile_record_describe(const struct profile_record *r, json_t *profile);
