/* The state of a query from its text to its rows, which the files of this module share. */
#ifndef ROOST_ENGINE_SQL_QUERY_PRIV_H
#define ROOST_ENGINE_SQL_QUERY_PRIV_H

#include "engine/planner/bind/bind.h"
#include "engine/catalog/meta/readers.h"
#include "engine/catalog/meta/txn.h"
#include "engine/planner/placement/plan.h"
#include "engine/planner/placement/price.h"
#include "engine/scheduler/profile/profile.h"
#include "engine/sql/plancache/generic.h"
#include "engine/sql/plancache/plans.h"
#include "engine/sql/session/query.h"
#include "engine/sql/session/retry.h"

struct admit_limits;
struct admit_ticket;
struct coord_job;
struct xchg_reader;

#define SQL_SOURCE_ID (1LL << 61) /* This bit marks the table ID of a sql_source. */

enum sql_generic_state {
	SQL_GENERIC_UNSEEN,  /* No query with this key has run recently. */
	SQL_GENERIC_DUE,     /* If the key recurs, this run's binding becomes the generic plan. */
	SQL_GENERIC_REFUSED, /* No generic plan has a task for the query. */
	SQL_GENERIC_CACHED,
};

/* The result of the bind step. Later steps only read it, and it lasts until definitions or types change. */
struct sql_bind_result {
	/* The bound query, whose tables are outlines. It is NULL if is_generic, or before binding. */
	struct plan_query *query;
	bool is_generic;     /* The bound query is that of the generic plan. */
	bool wants_outlines; /* The binder is running for this step, and gets tables without files. */
	int64_t ddl_index;   /* The meta_ddl_index() before binding. */
	uint64_t schemas;    /* The sql_lake_schemas() that binding saw. */
	/* The state of a binding that was to become a generic plan; otherwise its `parameters` is NULL. */
	struct sql_marker marker;
	bool has_parameters; /* That binding has succeeded. */
	struct sql_policy_use policies;
	bool reads_entitlements; /* A policy or view has become constants, which loads can outdate. */
	bool reads_external_view;
};

/* A result of the optimize step, which depends on neither files nor nodes. */
struct sql_optimized {
	json_t *tables; /* The columns that DuckDB was given. */
	struct sql_logical input;
	json_t *plan;
};

struct sql_attempt {
	/* The result of the snapshot step. */
	struct plan_query *bound;             /* The query with its values and pruned files. */
	VEC(struct sql_external *) externals; /* The open tables of external catalogs. */
	struct types_type *types;             /* The result's types (sql/result/result.h). */
	struct {                              /* The choice of materialized views. */
		bool used;
		bool differs; /* True if a view has older or newer rows than the bound tables. */
		char *explanation;
		VEC(struct coord_version) versions; /* The tables that the choice depends on. */
	} views;
	int64_t ddl_index; /* The meta_ddl_index() before the snapshot. */
	/* True if the query is bound for planning, and not only to be described. */
	bool is_planned;
	bool defers; /* Tables of many partitions still lack their files. */
	/* True if pruning for these values narrowed the scans more than a generic task could. */
	bool prunes_each_run;

	/* The result of the place step, or a cached plan. */
	struct coord_node *nodes;
	size_t n_nodes;
	bool on_backends; /* BEs read external files, since there is no CN. */
	struct coord_dag *dag;
	bool is_scan_counted;     /* See cache_begin_scan(). */
	struct sql_plan *planned; /* The cached plan that dag comes from, or NULL. */
	const char *s3_json;      /* The built-in volume, with the keys that are in the plan. */

	/* The state of the run. */
	const struct cache_key *claimed; /* The query cache entry that dag computes, or NULL. */
	bool run_failed; /* The error came from the run, not from planning, admission or sending. */
};

struct sql_query {
	/* The caller sets these fields. */
	const struct sql_query_context *cx;
	/* The receiver of the result, or NULL for an INSERT. */
	struct sql_sink *sink;
	json_t *output;                           /* The OUTPUT of an INSERT. */
	json_t *rows;                             /* The rows of sql_insert, or NULL. */
	const struct sql_insert *external_insert; /* The INSERT, if it writes an external table. */
	/* The step of a materialized view's refresh, or NULL. */
	struct sql_mv_step *step;
	/* Further sets of files that the query reads by name, or NULL. */
	const struct sql_source *sources;
	const struct sql_subset *subset; /* The target's files to read, or NULL for all. */
	bool explains, analyzes;         /* True for EXPLAIN and for EXPLAIN ANALYZE. */
	/* True for a stored definition, which cannot use variables. */
	bool stored;
	bool sketches;       /* It sets bind_catalog.sketches; a write implies it. */
	bool uncached;       /* True if each binding reads external metadata again. */
	bool auto_increment; /* A copy of sql_insert.auto_increment. */
	/* An INSERT adapts the bound query to its target with this callback. */
	int (*shape)(struct plan_query *q, void *arg, struct err *err);
	void *shape_arg;
	/* This callback receives the result as part of an attempt. It may be NULL. */
	int (*receive)(struct sql_query *q, struct xchg_reader *rows);
	void *receive_arg;
	bool (*cancelled)(void *arg);
	void *cancelled_arg;
	struct err *err;

	/* These fields are derived from the query's text. */
	struct str source;           /* The text as the client sent it. */
	struct buf text;             /* The normalized text. */
	json_t *ast;                 /* The unbound tree, which has passed sql_query_allow(). */
	uint64_t statement;          /* The result of sql_statement_digest(). */
	struct cache_key text_claim; /* Identical queries wait for this one, unless n is 0. */
	uint64_t inlined;            /* A hash of the query's views and user-defined functions. */
	bool is_volatile; /* The query or one of its views calls a non-deterministic function. */
	unsigned reads;   /* The SQL_READS_… flags (allow.h) of the query and its views. */
	/* A constant raised a warning, which a cached plan or result would omit. */
	bool warned;
	bool in_view;                     /* The text that is being parsed is a view's. */
	struct sql_parameters parameters; /* The literals of a SELECT. */
	enum sql_generic_state generic_state;
	struct sql_plan *generic; /* The generic plan that serves the query, or NULL. */
	int64_t generic_index;    /* The meta_ddl_index() at which `generic` was valid. */
	bool generic_is_stale;    /* A snapshot has found `generic` outdated. */
	bool skips_lookups;       /* Validating an entry must not look up entitlements. */
	unsigned variant;         /* The variant among the cached plans of this text. */

	/* The results of the planning steps. sql_query_discard() frees them. */
	struct sql_bind_result bind;
	VEC(struct sql_optimized) optimized;
	struct sql_attempt attempt;

	/* These fields carry changes from one attempt to the next. */
	struct sql_retry retry;
	struct sql_retry_history history; /* It is unused if the context has a binding. */
	struct bind_fitting fitting;
	bool in_trial;    /* True during a trial run of query_fitting.c. */
	bool single_node; /* The query runs on a single node, without generated statements. */
	bool unmerged;    /* A merged attempt has failed, so views stay derived tables. */
	bool has_checks; /* The last binding has checks (planner/bind/strict.h). A cached plan may. */
	bool refused;    /* True if single_node was set because a worker rejected a statement. */
	struct coord_side oversized[2]; /* The broadcasts that exceeded their row limit. */
	size_t n_oversized;
	/* The batch of files that a query with a LIMIT reads (lake_limit.c). */
	struct {
		size_t files; /* The number of files to read, or 0 for all. */
		int64_t rows; /* The number of rows that complete the result. */
		bool partial; /* True if the plan omits some files. */
	} batch;

	/* These fields describe the query's resources. */
	int64_t warehouse, node_memory; /* node_memory is the query memory of the largest node. */
	int64_t least_cn_memory;        /* The query memory of the smallest CN. */
	int node_cores;
	struct meta_group group; /* The resource group, which is chosen after planning. */
	bool has_terms;
	struct coord_settings settings; /* The result of sql_query_exchange(). */
	size_t scan_width;              /* The number of CNs for the scans, or 0 for all. */
	uint64_t affinity;              /* A hash that selects those CNs. */
	size_t width;                   /* The maximum number of CNs, or 0 for all. */
	int64_t lookup_ms;        /* Lookups for pruning have used this much of query_timeout. */
	int64_t others_waited_us; /* The sql_query_others_waited_us() when the query began. */
	uint64_t pass;            /* The query's pass of the planning limit, or 0. */
	struct admit_ticket *ticket;
	struct meta_reader reader; /* It keeps the plan's files from being deleted. */

	/* These fields hold the query's progress and metrics. */
	bool streams, streamed;    /* The sink accepts rows during the run; it has received some. */
	unsigned steps[SQL_STEPS]; /* The number of times that each planning step has run. */
	struct coord_usage usage;
	struct profile_run watch; /* The state that other sessions can see. */
	struct buf redacted;      /* The buffer of watch.sql. */
	json_t *took;             /* The measurements of each stage, from coord_run(). */
};

static inline bool sql_query_is_profiled(const struct sql_query *q)
{
	return q->explains || q->analyzes || q->cx->keep_profile;
}

static inline unsigned sql_query_overflow(const struct sql_query *q)
{
	return q->cx->overflow | q->retry.overflow;
}

void sql_query_free(struct sql_query *q); /* It does not free q itself. */
int sql_query_normalise(struct sql_query *q, struct str sql);
/* Lists in q->attempt.nodes the workers that can take tasks now. */
void sql_query_list_nodes(struct sql_query *q);
/* A callback of coord_job. */
struct coord_node *sql_query_compute_nodes(const void *query, size_t *ret_n);
/* Plans, admits and runs the query, as often as session/retry.c allows. *ret_answer gets the answer of coord_run(); the pointer may be NULL. */
int sql_query_execute(struct sql_query *q, struct str sql, const char *run_id, json_t **ret_answer);
int sql_query_explain(struct sql_query *q, struct str sql, struct sql_sink *sink);
int sql_query_parse(struct sql_query *q); /* Parses q->text into q->ast. */
/* Replaces normalizing and parsing: copies `tree`, which was built from `sql`. */
int sql_query_take_tree(struct sql_query *q, struct str sql, const json_t *tree);
/* Parses another text that the query uses, such as a view's. *ret_ast has passed sql_query_allow(), and is unbound. */
int sql_query_parse_text(struct sql_query *q, const char *db, unsigned modes, struct str text,
                         json_t **ret_ast);
int sql_query_allow(struct sql_query *q, const char *db, json_t *node);
/* describe.c: returns the binder's catalog, which expands views to their queries. */
struct bind_catalog sql_query_catalog(struct sql_query *q);
int sql_query_open_view(struct sql_query *q, const struct meta_view *v, json_t **ret_node);
/* Runs q->shape, and gives a TIME that it stores in a date column the current day. */
int sql_query_shape(struct sql_query *q);
/* files.c: implements bind_catalog.files; `arg` is the query. */
int sql_files_table(void *arg, const char *text, struct plan_table **ret, struct err *err);
/* Returns the S3 (rpc.h) and the key that the options specify. *ret_key points into `options`. */
int sql_files_target(const struct sql_query_context *cx, const json_t *options, json_t **ret_s3,
                     const char **ret_key, struct err *err);

/* query.c: plans the query from that step on, and reuses the results of the earlier steps if they exist and still hold. */
int sql_query_plan(struct sql_query *q, enum sql_step from);
/* Frees the results of that step and of the later ones. */
void sql_query_discard(struct sql_query *q, enum sql_step from);

/* query_bind.c: sets q->bind, from the generic plan if the query has one. It parses the query first if necessary. */
int sql_step_bind(struct sql_query *q);
/* These two functions bind a query that is only inspected, into q->attempt.bound. The first keeps views as derived tables with all their
 * columns, and the second merges them. */
int sql_query_bind(struct sql_query *q);
int sql_query_bind_normalized(struct sql_query *q);

struct sql_snapshot_options {
	bool is_new_binding; /* The query was bound for this snapshot. */
	/* The read view, opened before a new binding. NULL reads the latest rows. */
	struct sql_txn *txn;
	unsigned disabled_rules; /* A mask of further rules that pruning does not apply. */
};
/* query_snapshot.c: fills the first part of q->attempt from q->bind. A positive outcome is the cause of a retry: RPC_CAUSE_SNAPSHOT if a table
 * has changed meanwhile, or RPC_CAUSE_STALE_BINDING if the binding no longer holds. */
int sql_step_snapshot(struct sql_query *q, struct sql_snapshot_options options);
/* query_place.c: sets q->attempt.dag for the live nodes, at the best width. */
int sql_step_place(struct sql_query *q);

/* query_retry.c: the cause of an attempt's outcome, and the changes for the next attempt, which resumes at q->retry.resume. */
enum rpc_cause sql_query_cause(const struct sql_query *q, int rc);
void sql_query_adapt(struct sql_query *q, enum rpc_cause cause);
void sql_query_adapt_catalog(struct sql_query *q, struct bind_catalog *catalog);
bool sql_query_aggregates_in_scan(const struct sql_query *q);
bool sql_query_restarts_clock(const struct sql_query *q, enum rpc_cause cause);
/* The outcome of a query whose last attempt has returned rc. */
int sql_query_outcome(const struct sql_query *q, int rc);
/* query_fitting.c: sets q->fitting after the first decimal overflow. It fails only if the query is cancelled. */
int sql_query_find_fitting(struct sql_query *q);
/* Runs a query with q->in_trial in the slots that it holds, and discards the result. */
int sql_query_trial(struct sql_query *q, struct deadline by);

/* mv_rewrite.c: rewrites the bound query to read materialized views. */
void sql_query_rewrite(struct sql_query *q);
/* mv_state.c: fails with 1356 if the query reads a materialized view whose automatic refresh has stopped. */
int sql_mv_check_running(const struct sql_query *q);
int sql_mv_step_plan(struct sql_query *q);
int sql_mv_step_commit(struct sql_query *q, int64_t table, struct meta_txn_part part);

/* query_limits.c. Chooses the resource group of a query with this cost, and fails if the group refuses it. */
int sql_query_classify(struct sql_query *q, const struct coord_cost *cost);
/* Classifies a planned query, and returns its limits. */
int sql_query_limits(struct sql_query *q, struct admit_limits *ret);
/* Returns the milliseconds of query_timeout that planning has left. Time in a queue does not count. */
int64_t sql_query_time_left(const struct sql_query *q);
int sql_query_check_time(const struct sql_query *q); /* Fails with 3024 if none is left. */
void sql_query_limit_job(const struct sql_query *q, struct coord_job *job);
/* Reports the usage of a run that returned rc to the queue, the history and the audit log. */
void sql_query_account(struct sql_query *q, int rc, int64_t ran_ms);

/* query_insert.c: the functions that write.c uses. */
bool sql_query_has_one_writer(const struct sql_query *q);
int sql_insert_parse(struct sql_query *q, const struct sql_insert *in);
int sql_insert_execute(struct sql_query *q, const struct sql_insert *in,
                       const struct meta_txn_begun *txn, json_t **ret_answer);
int sql_insert_external(const struct sql_query_context *cx, const struct sql_insert *in,
                        uint64_t *ret_rows, struct err *err);
struct plan_target sql_insert_target(const json_t *column,
                                     int from); /* `column` is one of meta_txn_begun. */

/* query_goal.c */
const struct coord_settings *sql_query_exchange(struct sql_query *q);
struct plan_width sql_query_width(struct sql_query *q); /* Call it after planning for all nodes. */
/* Records a run under a deadline or budget. Call it before the run enters the statement's own history. */
void sql_query_account_goal(struct sql_query *q, int64_t work_ms);
/* Returns whether the plan's shuffles between CNs cost more than all its other work. */
bool sql_query_shuffle_dominates(const struct sql_query *q);
void sql_query_narrow(struct sql_query *q); /* Keeps only q->width CNs in q->attempt.nodes. */
void sql_query_explain_choice(struct sql_query *q, const struct plan_width *w);

/* query_admit.c: takes the first plan from a cache, or else plans under the planning limit. */
int sql_query_first_plan(struct sql_query *q);
/* These functions take and return a pass of the planning limit. The second returns whether the query had one. */
int sql_query_enter_planning(struct sql_query *q);
bool sql_query_leave_planning(struct sql_query *q);
/* Waits in the queue, and plans again if nodes or tables have changed meanwhile. */
int sql_query_admit(struct sql_query *q, struct str sql);
void sql_query_narrow_reader(struct sql_query *q); /* Limits q->reader to the plan's tables. */
enum { SQL_REPLAN_PAUSE_MS = 250 };

/* query_cached.c: claims the admitted query's entry in the query cache. If another query has claimed it, this one releases its slots, waits, and
 * is planned and admitted again. */
int sql_query_claim(struct sql_query *q, struct str sql);
void sql_query_unclaim(struct sql_query *q);

/* query_generic.c: looks up the query's generic plan. sql_query_from_generic() plans from it, or returns false, and sql_query_keep_generic()
 * creates one after a run. */
void sql_query_find_generic(struct sql_query *q);
/* Looks up the generic plan again after a wait. DDL outdates the plans of all waiting queries, and only the first needs to make a new one. */
void sql_query_refresh_generic(struct sql_query *q);
bool sql_query_from_generic(struct sql_query *q);
/* Returns whether the query has recurred, so that its binding should have parameters and be cached. */
bool sql_query_wants_generic(const struct sql_query *q);
void sql_query_keep_generic(struct sql_query *q);
/* Returns whether q->generic's definitions and entitlements are still current. Call it after reading the tables' files. */
bool sql_query_generic_holds(struct sql_query *q);
/* query_logical.c: the optimize step, which is exec_plan() for the planner; arg is the query. */
int sql_query_optimise(void *arg, const json_t *ddl, const json_t *ast, json_t **ret_plan,
                       struct err *err);
void sql_query_clear_optimized(struct sql_query *q);
/* Optimizes the statement of a generic plan, which has parameters. */
int sql_query_make_logical(struct sql_query *q, const json_t *ddl, const json_t *ast,
                           struct sql_generic_logical *ret, struct err *err);

/* Gives the tables outside the built-in volume their own location and credentials. */
void sql_query_add_volumes(struct sql_query *q);
/* A `shape` callback that casts the result to the columns in `arg`: [{name, type}…]. */
int sql_query_cast(struct plan_query *q, void *arg, struct err *err);

/* query_plans.c: returns a new cache entry with the query's columns, still without a plan. */
struct sql_plan *sql_query_entry(const struct sql_query *q,
                                 const struct sql_dependencies *dependencies);
/* These functions find and store plans that are cached by the whole text. */
bool sql_query_from_plans(struct sql_query *q);
void sql_query_keep_plan(struct sql_query *q);
/* Takes a cached plan or creates one. Planning dominates a query cache hit, so identical concurrent hits plan once. They also wait
 * briefly for an identical query that computes their entries, until it calls sql_query_release_text(). */
int sql_query_plan_shared(struct sql_query *q);
void sql_query_release_text(struct sql_query *q);

/* query_results.c: sends the cached result of the query's text, and sets *ret_found if there is one. sql_query_keep_result() caches a result that
 * was sent, if the query is repeatable. */
int sql_query_from_results(struct sql_query *q, bool *ret_found);
bool sql_query_is_repeatable(const struct sql_query *q);
void sql_query_keep_result(struct sql_query *q, struct xchg_reader *rows);

/* query_profile.c: other sessions can see the query between these two calls. `into` is the target of an INSERT. The second call returns rc. */
void sql_query_watch(struct sql_query *q, struct str sql, const char *into);
int sql_query_watched(struct sql_query *q, int rc);
/* Returns the time that the statement's finished queries have spent in queues. */
int64_t sql_query_others_waited_us(const struct sql_query *q);
/* The progress callback of coord_job; `arg` is the query. */
void sql_query_progress(void *arg, const size_t *done, size_t n_stages);

/* Gives the session the warnings of q->attempt.bound. */
void sql_query_warn(struct sql_query *q);
/* Returns a copy of the warnings for a cache entry, or NULL. A query that uses the entry reports them. */
json_t *sql_query_advice(const struct sql_query *q);
void sql_query_report(const struct sql_query *q, const json_t *warnings);

#endif
