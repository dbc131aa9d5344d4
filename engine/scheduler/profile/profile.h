/* Profiles of running and recent queries.
 *
 * Thread: safe. A query's struct profile_run is on its session's stack and belongs to that thread, except for fields read under the
 * lock here. Limits: `capacity` profiles, and PROFILE_BYTES_MAX for each PROFILE_RETAINED_MAX of them; the oldest are evicted.
 * A profile: {query_id, user, db, into, sql, sql_truncated, state: Planning|Queued|Running|Sending|Finished|Error, error, start_ts, total_ms,
 * plan_ms, queue_ms, queue_us, run_ms, send_ms, group, fallback, attempts, retries: {CAUSE: count},
 * steps: {bindings, snapshots, optimizations, placements},
 * stages: [{name, on, tasks, done, inputs, links: [{stage, flow}], est_rows,
 * est_bytes, reason, rows, task_rows, bytes, input_bytes, wall_ms, cpu_ms, retries, stored, task_ms, spill_bytes, remote_bytes,
 * operators, operator_tasks}…], cause, cost: {gets, puts, hedged, bytes_read,
 * bytes_written, node_seconds, money: {requests, bytes, nodes, total}}}. Unknown fields are omitted. */
#ifndef ROOST_ENGINE_PROFILE_PROFILE_H
#define ROOST_ENGINE_PROFILE_PROFILE_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/profile/record.h"
#include "lib/base/str.h"

enum {
	PROFILE_RETAINED_MAX = 500,
	PROFILE_BYTES_MAX = 32 * 1024 * 1024,
	PROFILE_SQL_MAX = 256 * 1024, /* of a statement's text */
	PROFILE_ID_MAX = 40,
	PROFILE_FALLBACKS_MAX = 64, /* different reasons that are counted apart */
};

struct profiles;
struct profiles *profile_open(size_t capacity);
size_t profile_count(struct profiles *p); /* live and retained */
void profile_close(struct profiles *p);

enum profile_phase {
	PROFILE_PLANNING,
	PROFILE_QUEUED,
	PROFILE_RUNNING,
	PROFILE_SENDING,
	PROFILE_PHASES
};

struct profile_scan { /* rows read or skipped so far, of those of the stages that have begun */
	_Atomic int64_t rows, total;
};

struct profile_run {
	/* By the caller, valid until profile_end(). */
	const char *query_id, *user, *db;
	const char *into; /* the table of an INSERT, or NULL */
	struct str sql;
	struct profile_record record; /* shown once it has ended */
	/* By the functions below. */
	int64_t start_ts;        /* ms since 1970 */
	int64_t began_us, at_us; /* monotonic: of the query, of its phase */
	_Atomic int64_t took_us[PROFILE_PHASES];
	atomic_int phase;
	json_t *stages; /* once it has run for a while */
	struct profile_scan scan;
	struct profile_run *next, *prev;
};
void profile_begin(struct profiles *p, struct profile_run *r);
void profile_enter(struct profile_run *r, enum profile_phase phase);
int64_t profile_age_ms(const struct profile_run *r);
/* The stages of its plan (stolen; NULL: it is planned again), and how many tasks of each are done. */
void profile_set_stages(struct profiles *p, struct profile_run *r, json_t *stages);
void profile_progress(struct profiles *p, struct profile_run *r, const size_t *done, size_t n);

struct profile_end {
	bool keep;
	const char *error; /* NULL: it went well */
	const char *group; /* NULL: it never came to the queue */
	const char *
		fallback; /* why it was planned the older way, or NULL; counted also when nothing is kept */
	json_t *stages;  /* stolen */
	json_t *cost;    /* may be NULL */
	json_t *retries; /* by cause; may be NULL */
	json_t *steps;   /* The counts of the planning steps, or NULL. */
};
void profile_end(struct profiles *p, struct profile_run *r, struct profile_end *end);

/* The profile as JSON text, malloc'd; NULL: there is none. Dashes in the id are ignored, as in StarRocks' form of it. */
char *profile_text(struct profiles *p, const char *query_id);

/* Whether it is kept and the user's. */
bool profile_is_of(struct profiles *p, const char *query_id, const char *user);

struct profile_row { /* of SHOW PROFILELIST and the web page */
	char query_id[PROFILE_ID_MAX], user[64];
	const char *state;
	int64_t start_ts, total_ms;
	size_t tasks, done; /* 0 tasks: not known */
	int64_t scanned, to_scan;
	char sql[132]; /* its beginning, whole characters */
};
/* Newest first: what runs, then what ended, as far as each is asked for. */
enum { PROFILE_LIVE = 1, PROFILE_ENDED = 2 };
size_t profile_list(struct profiles *p, int which, struct profile_row *out, size_t max);

struct profile_fallback {
	char reason[120];
	uint64_t queries;
};
size_t profile_fallbacks(struct profiles *p, struct profile_fallback out[PROFILE_FALLBACKS_MAX]);

#endif
