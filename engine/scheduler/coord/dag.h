/* What a planned query is: stages of tasks, and what flows between them.
 *
 * Thread: built by one thread (plan/), then only read, except by the coord_run() that it is given to.
 * Ownership: a dag owns everything in it. Limits: RPC_STAGES_MAX stages, RPC_TASKS_MAX tasks in one.
 * Order: a stage reads only stages before it; the last stage is the one whose output is the result. */
#ifndef ROOST_ENGINE_COORD_DAG_H
#define ROOST_ENGINE_COORD_DAG_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

#include "engine/scheduler/cache/cache.h"
#include "engine/catalog/state/meta.h"
#include "lib/base/buf.h"
#include "lib/base/err.h"
#include "lib/base/vec.h"

#define COORD_TASK_TABLE "__task" /* one row: this is task i (from 0) of the stage's n */
enum { COORD_DIGEST_LEN = 64 };
enum {
	COORD_INLINE_BYTES = 8 * 1024
}; /* a smaller output of one partition travels in the messages */

struct coord_node { /* a worker that this query may use */
	int64_t id;
	enum meta_role role;
	char rpc[META_NAME_MAX + 16];
	int threads;    /* The threads of the node's executors, or 0 if unknown. */
	int64_t memory; /* The node's memory for queries, or 0 if unknown. */
	bool spot;
	bool unwritable; /* Its disk is full or failing. */
};

struct coord_task {
	size_t node;    /* where the first attempt runs: index into dag.nodes */
	size_t *others; /* where else it may run, best first */
	size_t n_others;
	/* INPUTs of kind tablets or objects (rpc.h); exchanges are added when it starts. "objects" is the list's text: there may be a
	 * million, which as a tree take seconds to make, write and free. */
	json_t *inputs;
	int part; /* of hashed inputs; -1: none */
	int64_t est_bytes;
	/* The entries of the query cache that the task computes, in the order of their labels. */
	VEC(struct cache_labeled_key) entries;
	struct {
		int from, to;      /* partitions */
		size_t first, end; /* of these tasks */
	} combines;
};

enum coord_flow {
	COORD_WHOLE,    /* every output of the stage, to each task */
	COORD_SPLIT,    /* partition i of every output, to the task whose part is i */
	COORD_OWN,      /* outputs of the stage's tasks on the same node */
	COORD_COMBINED, /* what the task `combines`; its stage has no statement */
	COORD_BALANCED, /* a range of partitions of every output, with an equal share of the rows */
};

struct coord_link { /* outputs of an earlier stage under a name */
	size_t stage;
	enum coord_flow flow;
	char name[32];
};

struct coord_side {    /* rows of one side of a join */
	size_t number; /* the planner's */
	int64_t rows;
};

struct coord_stage {
	char name[32];    /* "scan lineorder", "aggregate", "final": for people */
	char reason[160]; /* why it is so, for EXPLAIN */
	char digest[COORD_DIGEST_LEN + 1];
	enum meta_role place;
	json_t *ast;       /* the statement, in json_serialize_sql()'s form; NULL: sql */
	char *sql;         /* the statement as text */
	json_t *form;      /* of sql (engine/common/exec/form.h), or NULL */
	json_t *kept;      /* and with ? for its values (rpc.h), or NULL */
	json_t *reads;     /* base tables: [name in the statement, id, version, columns…] each */
	json_t *described; /* planner/distribute/describe.h, or NULL */
	json_t *gathers; /* it only returns the columns at these positions of its one input; or NULL */
	bool keep_join_order; /* the planner has ordered the joins itself */
	bool numbered;        /* sql reads COORD_TASK_TABLE */
	bool splits;          /* its tasks are handed to nodes as these become idle */
	bool is_volatile;     /* a task that runs again gives other rows */
	json_t *output;       /* OUTPUT (rpc.h) */
	struct coord_link *links;
	size_t n_links;
	struct coord_task *tasks;
	size_t n_tasks;
	int64_t est_bytes;
	int64_t est_rows; /* that it makes; 0: not estimated */
	/* Of one that goes to every node: with more rows it is cheaper to begin again with another plan. 0: never. */
	struct coord_side most;
};

struct coord_version { /* an input of the query, as it was when planned */
	int64_t table, version;
};

struct coord_cost {     /* the planner's estimate */
	int64_t values; /* that are read: rows times columns */
	int64_t columns; /* a bit for each that it reads of large tables in object storage; tables share the 63 bits */
	int64_t work_ms;
	int64_t bytes, scan_rows; /* on one node */
	json_t *dbs;              /* [name…] of its tables */
	char *tables;             /* "db.a,db.b," */
};

struct coord_cache {                     /* how a session uses the query cache */
	struct cache *store;             /* NULL: it has no capacity */
	int64_t least_rows;              /* that are worth an entry */
	int64_t entry_rows, entry_bytes; /* at most */
	int64_t scan_rows;               /* a query that reads fewer bypasses the cache */
	bool adaptive;                   /* a first run makes coarse entries */
	bool defers; /* entries that would slow the query down are left to the background */
	bool labels; /* A statement may contain the bounds of partitions. */
	bool verify; /* all is computed, and compared with what is kept */
};

struct coord_dag {
	atomic_int users; /* besides the first */
	struct coord_node *nodes;
	size_t n_nodes;
	struct coord_stage *stages;
	size_t n_stages;
	struct coord_version *versions;
	size_t n_versions;
	/* What admission is asked for. With needs_cn (a table in a bucket while there is no CN) there are no stages:
	 * the query waits for slots_cn and is planned again. */
	int slots_be, slots_cn;
	struct coord_cost cost;
	struct { /* the stage before the last computes the scan ranges that are not kept */
		size_t ranges, hits; /* 0 scan ranges: the query cache is not used */
		const char *why;     /* not, although it is on; static */
		bool deferred;       /* see coord_cache */
		bool postponed;      /* until the query recurs */
		json_t *input;       /* of the last stage: the rows of the hits, or NULL */
		char family[CACHE_DIGEST_LEN + 1]; /* the digest without ranges of partitions */
	} cached;
	char choice[160];  /* of medium and tasks, for EXPLAIN; "": direct and fast */
	char *views;       /* what EXPLAIN adds of materialized views, or NULL */
	int64_t oversized; /* rows of the side for which it was planned again; 0: it was not */
	bool needs_cn;
	/* True if the query reads a table of which each CN can cache only its own share. */
	bool has_owners;
	bool has_narrow_column, merged, may_fail_early; /* of struct plan_query */
	bool may_stream; /* no value makes the query run again, so rows can be sent early */
	bool guessed;    /* planned before the statistics of its tables were there */
	char fallback
		[120]; /* why DuckDB's plan was not spread over nodes, when that was tried; "" */
};

struct coord_dag *coord_dag_new(void);
/* One task on that node, still without a statement and inputs. It needs no coord_dag_finish(). output is shared. */
struct coord_dag *coord_dag_single(const struct coord_node *node, json_t *output);
void coord_dag_free(struct coord_dag *d);             /* once by each user */
struct coord_dag *coord_dag_use(struct coord_dag *d); /* one more; nobody changes it from now on */
struct coord_stage *coord_dag_stage(struct coord_dag *d, enum meta_role place); /* appends */
void coord_dag_drop_last(struct coord_dag *d); /* the stage that was appended last */
struct coord_task *coord_stage_task(struct coord_stage *s, size_t node); /* appends */
void coord_inputs_dump(const json_t *inputs, struct buf *out);           /* as a request has them */
void coord_tasks_free(struct coord_task *tasks, size_t n);
void coord_stage_link(struct coord_stage *s, size_t stage, const char *name, enum coord_flow flow);
static inline bool coord_stage_combines(const struct coord_stage *s)
{
	return s->n_links && s->links[0].flow == COORD_COMBINED;
}
/* Names a table that the statement reads, for the digest. columns: [{name…}…], as in an INPUT. */
void coord_stage_reads(struct coord_stage *s, const char *name, int64_t table, int64_t version,
                       const json_t *columns);
void coord_dag_version(struct coord_dag *d, int64_t table, int64_t version); /* once a table */
/* Fills slots, the digests of all stages, and checks the limits. */
int coord_dag_finish(struct coord_dag *d, struct err *err);
/* ERR_INVARIANT unless each stage reads only earlier stages, and each task is on one of the nodes. */
int coord_dag_verify(const struct coord_dag *d, struct err *err);
/* For golden tests and logs: everything, as JSON; the caller owns it. */
json_t *coord_dag_json(const struct coord_dag *d);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct coord_dag, coord_dag_free)

#endif
