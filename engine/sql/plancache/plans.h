/* The FE's plan cache.
 *
 * A repeated query gets a generic plan (generic.h), keyed by its text without the parameters. DuckDB's logical plans (logical.h) are keyed by the
 * bound statement. Neither holds files, so both survive loads. The tasks of a run are reused for the same text while its tables and
 * workers are unchanged; the users of the cache check that, and that no definition has changed. Entries expire after SQL_PLANS_MS.
 * Thread: safe. Limits: SQL_PLANS_MAX plans with files, or SQL_PLANS_LIGHT times as many short ones; the least recently used goes first.
 * SQL_PLANS_TEXT bytes of text, and about SQL_PLANS_FILES rowsets and objects, in one. */
#ifndef ROOST_ENGINE_SQL_PLANS_H
#define ROOST_ENGINE_SQL_PLANS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/scheduler/coord/dag.h"

enum {
	SQL_PLANS_MAX = 512,
	SQL_PLANS_LIGHT = 8,
	SQL_PLANS_TEXT = 64 * 1024,
	SQL_PLANS_FILES = 10000,
	SQL_PLANS_MS = 600000,
};

struct sql_policy_use {                   /* of a plan */
	struct coord_version versions[8]; /* of the tables whose entitlements it has as constants */
	size_t n;
	bool restricted;      /* by a policy of either kind */
	bool may_read_hidden; /* an expression may run before a row access policy */
};

/* Shared: nobody changes one that was put. It has at most one of dag, generic and logical. Without any, it records that the key has
 * been seen. */
struct sql_plan {
	atomic_int users;
	struct coord_dag *dag;
	struct sql_generic *generic;
	char *logical;  /* DuckDB's optimized plan, as JSON */
	json_t *advice; /* warnings that each run repeats, or NULL */
	bool refused;   /* no generic plan can be made */
	char **names;   /* of the result's columns */
	struct types_type *types;
	size_t n_names;
	struct sql_policy_use policies;
	size_t scan_width;   /* of the query that the dag was made for */
	uint64_t affinity;   /* likewise */
	bool repeatable;     /* its result is the same each time */
	int64_t ddl_index;   /* meta_ddl_index() when it was made */
	const char *s3_json; /* the built-in volume, with the keys that are in the plan */
	int64_t made_ms;     /* set by the cache */
};
struct sql_plan *sql_plan_use(struct sql_plan *p); /* one more user */
void sql_plan_drop(struct sql_plan *p);            /* NULL is fine */

struct sql_plans;
struct sql_plans *sql_plans_new(unsigned scale); /* multiplies SQL_PLANS_MAX */
void sql_plans_free(struct sql_plans *p);
/* The caller is a user of what it gets; NULL: none, or too old. */
struct sql_plan *sql_plans_get(struct sql_plans *p, const char *key);
/* Becomes a user of plan's dag, and takes over its other members. */
void sql_plans_put(struct sql_plans *p, const char *key, const struct sql_plan *plan);
size_t sql_plans_count(struct sql_plans *p);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_plans, sql_plans_free)
DEFINE_CLEANUP(struct sql_plan, sql_plan_drop)

#endif
