/* What the FE knows of the rows in its tables: for the planner's choices, and for who asks with SHOW.
 *
 * Workers make statistics of each rowset and object once (engine/common/colstats); here those of a table's pieces are fetched and
 * merged in the background, right after a load has committed and when a query first meets a table, and kept in memory.
 * Of a table with very many pieces only some are asked for, and the rest is estimated.
 * Thread: safe; one thread of its own. stats_get() may be called with meta's read lock held.
 * Limits: STATS_TABLES_MAX tables and STATS_COLUMNS_MAX columns, scaled by tables_max; the one that was used longest ago goes first. */
#ifndef ROOST_ENGINE_STATS_STATS_H
#define ROOST_ENGINE_STATS_STATS_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/clock.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"

enum { STATS_TABLES_MAX = 1000, STATS_COLUMNS_MAX = 100000, STATS_WAIT_MS = 20 };

struct meta;
struct cluster;
struct stats; /* of the whole FE */

struct stats_column {
	double distinct, nulls;
	char *min, *max; /* text; NULL: unknown. Long texts are cut */
	bool absent;     /* of an external table: it was not read, and the sample lacks it */
};

struct stats_table {
	int64_t table, version, schema;
	int64_t rows;     /* of that version */
	int64_t bytes;    /* of an external table: of the files that have those rows */
	int64_t seen;     /* so many of them were looked at */
	int64_t taken_ts; /* ms since 1970 */
	size_t n_columns;
	struct stats_column *columns; /* as the table's */
	char *sample_path; /* an exchange file with the table's columns, rows in random order; NULL: none */
	int64_t sample_rows;
	unsigned users; /* the room's own */
	bool dropped;
	bool complete; /* of all files, so min and max bound the values of fixed-width columns */
};

struct stats_config {
	struct meta *meta;
	struct cluster *cluster;
	const char *s3_json; /* rpc.h's S3 object, for tables in a bucket; may be NULL */
	const char *dir;     /* for samples; emptied at start */
	size_t tables_max;   /* 0: STATS_TABLES_MAX */
};
int stats_start(const struct stats_config *config, struct stats **ret, struct err *err);
void stats_stop(struct stats *s); /* nothing may be borrowed any more; NULL is fine */
DEFINE_CLEANUP(struct stats, stats_stop)

/* What is known of that version of a table, borrowed until stats_put(). Until a new version's are there, those of the one
 * before it: `version` and `rows` tell. NULL: nothing yet, and it is being fetched; only who asks first waits for
 * that, at most STATS_WAIT_MS. s may be NULL: nothing is known. */
const struct stats_table *stats_get(struct stats *s, int64_t table, int64_t version);
/* The same without asking for anything. */
const struct stats_table *stats_peek(struct stats *s, int64_t table);
void stats_put(struct stats *s, const struct stats_table *t /* may be NULL */);

/* Fetches them now and waits: ANALYZE. The reason of a failure is the worker's; -ETIMEDOUT, and -ECANCELED when
 * should_stop (may be NULL) said so. */
int stats_refresh(struct stats *s, int64_t table, struct deadline by,
                  bool (*should_stop)(void *arg), void *arg, struct err *err);
void stats_refresh_async(struct stats *s, int64_t table);

/* External tables are not in the catalog, so queries supply their files. stats_peek() returns the result. */
struct stats_source {
	int64_t version, schema;
	int64_t rows, bytes; /* of the files that the objects stand for; 0 rows: not known */
	size_t n_columns;    /* of the table */
	bool *absent;        /* by column: the input lacks it */
	json_t *input;       /* rpc.h's INPUT, without objects */
	json_t *objects, *weights;
};
/* Each schema, which includes the session's time zone, has its own statistics. */
int64_t stats_external_id(int64_t table, int64_t schema);
/* Marks the table as used. False: a request is pending, or has just failed. */
bool stats_external_is_due(struct stats *s, int64_t id);
void stats_external_request(struct stats *s, int64_t id, struct stats_source *source /* stolen */);
/* False: a request is still pending at the deadline. s may be NULL. */
bool stats_external_await(struct stats *s, int64_t id, struct deadline by);

struct stats_round { /* the last fetch of a table, or the one that waits or runs */
	int64_t table, began_ts, ended_ts; /* ms since 1970; 0: not yet */
	bool asked;                        /* by ANALYZE, rather than after a load or for a query */
	char *failed;                      /* NULL: it did not */
};
/* Sorted by beginning. */
size_t stats_rounds(struct stats *s, struct stats_round **ret);
void stats_rounds_free(struct stats_round *rounds, size_t n);

#endif
