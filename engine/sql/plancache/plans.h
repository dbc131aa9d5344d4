/* The entries of the FE's plan cache (store.h).
 *
 * A repeated query gets a generic plan (generic.h), keyed by its text without the parameters. DuckDB's logical plans (logical.h) are blobs, keyed by
 * the bound statement. Neither holds files, so both survive loads. The tasks of a run are reused for the same text while its tables and
 * workers are unchanged. Entries expire after SQL_PLANS_MS.
 * Thread: safe. Limits: SQL_PLANS_BYTES in all, by estimate. One plan has at most SQL_PLANS_TEXT bytes of text, and about SQL_PLANS_FILES
 * rowsets and objects. */
#ifndef ROOST_ENGINE_SQL_PLANS_H
#define ROOST_ENGINE_SQL_PLANS_H

#include "engine/scheduler/coord/dag.h"
#include "engine/sql/plancache/store.h"

enum {
	SQL_PLANS_BYTES = 100 * 1024 * 1024,
	SQL_PLANS_TEXT = 64 * 1024,
	SQL_PLANS_FILES = 10000,
	SQL_PLANS_MS = 600000,
};

struct sql_policy_use {       /* of a plan */
	bool restricted;      /* by a policy of either kind */
	bool may_read_hidden; /* an expression may run before a row access policy */
};

/* A plan has at most one of dag and generic. An entry with neither records that no generic plan can be made. */
struct sql_plan {
	struct sql_entry entry;
	struct coord_dag *dag;
	struct sql_generic *generic;
	json_t *advice; /* warnings that each run repeats, or NULL */
	char **names;   /* of the result's columns */
	struct types_type *types;
	size_t n_names;
	struct sql_policy_use policies;
	size_t scan_width;   /* of the query that the dag was made for */
	uint64_t affinity;   /* likewise */
	bool repeatable;     /* its result is the same each time */
	const char *s3_json; /* the built-in volume, with the keys that are in the plan */
};
extern const struct sql_entry_type sql_plan_entry;
/* Returns a plan that borrows p's members, and has the dependencies of one run. It is not for the store. */
struct sql_plan *sql_plan_instance(struct sql_plan *p, const struct sql_dependencies *dependencies);
struct sql_plan *sql_plan_use(struct sql_plan *p); /* one more user */
void sql_plan_drop(struct sql_plan *p);            /* NULL is fine */
DEFINE_CLEANUP(struct sql_plan, sql_plan_drop)

struct sql_store *sql_plans_new(unsigned scale); /* `scale` multiplies SQL_PLANS_BYTES. */
/* The store takes ownership of p. */
void sql_plans_put(struct sql_store *s, const char *key, struct sql_plan *p);

#endif
