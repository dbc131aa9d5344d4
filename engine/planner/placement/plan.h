/* From a bound query to stages and tasks, with the reason of each choice kept for EXPLAIN.
 *
 * Router: one node holds all that is read, or may fetch it, so the whole query is one task there. Distributed: DuckDB's
 * optimised plan with moves of rows where an operator needs them elsewhere. Gather, the last resort: filtered scans are
 * sent to one node.
 * Placement: tablets on BEs with a live replica, objects on CNs only (rendezvous hashing, so that caches stay warm).
 * Thread: any; pure. Errors: SQL_ERR 5905 (no worker for it), 1105 (a tablet without a live replica), 1064. */
#ifndef ROOST_ENGINE_PLAN_PLAN_H
#define ROOST_ENGINE_PLAN_PLAN_H

#include "engine/scheduler/coord/dag.h"
#include "engine/scheduler/coord/settings.h"
#include "engine/planner/query/query.h"
#include "lib/base/err.h"

#define PLAN_BROADCAST_BYTES ((int64_t)256 * 1024 * 1024) /* of one table that is sent to all */
#define PLAN_ROUTER_BYTES ((int64_t)64 * 1024 * 1024)     /* more is worth several nodes */
#define PLAN_TOO_MANY_IDS                                                                         \
	"Cannot generate so many AUTO_INCREMENT values in one statement; insert fewer rows at a " \
	"time"

struct plan_input {
	const struct coord_node *nodes; /* alive and not draining */
	size_t n_nodes;
	const char *s3_json; /* rpc.h's S3 object, for tables in a bucket; may be NULL */
	uint64_t spread;     /* which of equally good nodes: the query's number */
	/* Where the final stage writes (rpc.h's OUTPUT, borrowed); NULL: an exchange, for the client. */
	json_t *output;
	bool describes;          /* distributed stages get `described` */
	bool explains;           /* so does a query on one node, which costs a call of optimise */
	bool one_writer;         /* however many rows there are */
	bool auto_increment;     /* the query's outermost window generates such values */
	int64_t router_bytes;    /* 0: as above; tests set it */
	bool paths;              /* workers can read path columns */
	bool shards;             /* and some of the buckets of a mixed object */
	int64_t preagg_rows;     /* the scan of a table with so many may aggregate; 0: never */
	int summaries;           /* of enum preagg_summaries */
	int64_t everywhere_rows; /* of a table that every node may keep; 0: 1,000,000 */
	/* DuckDB's optimised plan (json_serialize_plan) of a statement over empty tables: ddl is [{table, columns}…]. NULL: queries
	 * that need it are gathered on one node. */
	int (*optimise)(void *arg, const json_t *ddl, const json_t *ast, json_t **ret_plan,
	                struct err *err);
	void *optimise_arg; /* of count as well */
	/* The text of a statement's only value; inputs: as a task's, of kind exchange. NULL: what filters keep is guessed. */
	int (*count)(void *arg, const json_t *inputs, const char *sql, char **ret, struct err *err);
	const struct coord_cache *cache;       /* NULL: the query cache is off */
	const struct coord_settings *settings; /* NULL: all is direct */
	struct stats *stats;                   /* NULL: nothing is known of tables */
	const struct coord_side *oversized;    /* what runs of the same query have found */
	size_t n_oversized;
	uint64_t random; /* not 0: strategies are chosen by it instead of by cost (tests) */
};

/* Leaves the query unchanged, so it can be planned again for other nodes. */
int plan_make(const struct plan_query *bound, const struct plan_input *in, struct coord_dag **ret,
              struct err *err);

/* For INSERT: the query's columns cast to these types under these names, in this order; from[i] is the query's column
 * or -1 for constant texts[i] (NULL: NULL). Replaces q->node. lenient: rows that would fail the statement are left out. */
struct plan_target {
	const char *name, *type, *constant;
	int from;
	int64_t max_bytes;    /* a longer text fails the statement; 0: any */
	const char *declared; /* StarRocks' name of the type; may be NULL */
	bool required;        /* it is never NULL */
	bool never_nulled; /* when lenient, an invalid value filters out its row instead of becoming NULL */
	const json_t
		*instants; /* {field, zone} if it has instants, or is their UTC copy; else NULL */
};
/* Returns the value of targets[i] without its checks. A UTC copy reads the texts of the last target before it that it copies. */
json_t *plan_target_value(const struct plan_query *q, const struct plan_target *targets, size_t i);
void plan_cast_columns(struct plan_query *q, const struct plan_target *targets, size_t n,
                       bool lenient);

/* EXPLAIN's lines, each with PLAN_EXPLAIN_COLUMNS texts: an array of arrays of strings. */
enum { PLAN_EXPLAIN_COLUMNS = 9 };
extern const char *const plan_explain_columns[PLAN_EXPLAIN_COLUMNS];
json_t *plan_explain(const struct coord_dag *d);
/* The same after it ran; profile: of coord.h. */
enum { PLAN_ANALYZE_COLUMNS = 14 };
extern const char *const plan_analyze_columns[PLAN_ANALYZE_COLUMNS];
json_t *plan_analyze(const struct coord_dag *d, const json_t *profile);
/* The stages of a profile (engine/scheduler/profile/profile.h); profile may be NULL. */
json_t *plan_profile(const struct coord_dag *d, const json_t *profile);

#endif
