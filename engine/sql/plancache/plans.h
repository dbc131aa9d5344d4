/* Plans of whole statements, kept by their text: a dashboard's queries are planned once.
 *
 * For what kept.h is not for: statements of several stages, whose planning asks DuckDB and the samples of their tables, and those
 * of one that it refuses.
 * A plan serves while its tables have the rows that it was made for, the catalog is as it was and the same workers are there,
 * and at most SQL_PLANS_MS: newer statistics may know better.
 * Thread: safe. Limits: SQL_PLANS_MAX plans, the one that was used longest ago goes first; SQL_PLANS_TEXT bytes of text,
 * about SQL_PLANS_PIECES rowsets and objects in one. */
#ifndef ROOST_ENGINE_SQL_PLANS_H
#define ROOST_ENGINE_SQL_PLANS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/scheduler/coord/dag.h"

enum {
	SQL_PLANS_MAX = 256,
	SQL_PLANS_TEXT = 64 * 1024,
	SQL_PLANS_PIECES = 10000,
	SQL_PLANS_MS = 600000,
};

/* Shared: nobody changes one that was put. */
struct sql_plan {
	atomic_int users;
	struct coord_dag *dag;
	char **names; /* of the result's columns */
	bool *large;
	size_t n_names;
	bool repeatable; /* its result is the same each time */
	int64_t shaped;  /* meta_last_shaped() when it was made */
	int64_t made_ms;
	uint64_t used; /* the room's own */
};
void sql_plan_drop(struct sql_plan *p); /* NULL is fine */

struct sql_plans;
struct sql_plans *sql_plans_new(unsigned scale); /* multiplies SQL_PLANS_MAX */
void sql_plans_free(struct sql_plans *p);
/* The caller is a user of what it gets; NULL: none, or too old. */
struct sql_plan *sql_plans_get(struct sql_plans *p, const char *key);
/* Takes over plan's names and large, and becomes a user of its dag. */
void sql_plans_put(struct sql_plans *p, const char *key, const struct sql_plan *plan);
size_t sql_plans_count(struct sql_plans *p);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_plans, sql_plans_free)

#endif
