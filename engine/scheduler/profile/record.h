/* What a query has waited for and used. Its profile shows this record; the audit log and the history show the sum over a statement.
 *
 * A plain value that starts zeroed. Thread: the query's. */
#pragma once

#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/admit/wait.h"

enum { PROFILE_TABLES_BYTES = 1024 };
/* Ordered by the work that a hit saves. */
enum profile_cache {
	PROFILE_NO_CACHE,
	PROFILE_PLAN_CACHE,
	PROFILE_QUERY_CACHE,
	PROFILE_RESULT_CACHE
};

struct profile_record {
	char group[64]; /* "": it never reached the queue */
	int64_t wait_us, longest_wait_us;
	enum admit_wait wait; /* the reason for the longest */
	int64_t cpu_ms, spill_bytes, scan_bytes, remote_bytes;
	int64_t mem_bytes;          /* of its largest task */
	int64_t cpu_cost, mem_cost; /* the planner's estimates */
	int64_t retries;
	enum profile_cache cache;
	double cost;
	uint64_t digest;                   /* of its text without literals */
	char tables[PROFILE_TABLES_BYTES]; /* "db.a,db.b"; ends in "..." if some do not fit */
};

void profile_record_wait(struct profile_record *r, enum admit_wait why, int64_t us);
/* Adds the names of a comma-separated list (or NULL) that the record lacks. */
void profile_record_tables(struct profile_record *r, const char *tables);
void profile_record_add(struct profile_record *sum, const struct profile_record *r);
const char *profile_cache_name(enum profile_cache cache);
/* Sets wait_reason, cpu_ms, mem_bytes, spill_bytes, scan_bytes, remote_bytes, cache and tables. */
void profile_record_describe(const struct profile_record *r, json_t *profile);
