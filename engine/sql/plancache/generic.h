/* A generic plan (planner/plan/generic.h) in the plan cache. One that runs as one task also has that task's statement.
 *
 * A literal that the binder did not accept as a parameter is pinned: the plan serves only queries that have the same value there.
 * Thread: read only once it is made, except for `declines` and `outdated`. */
#ifndef ROOST_ENGINE_SQL_GENERIC_H
#define ROOST_ENGINE_SQL_GENERIC_H

#include <stdatomic.h>

#include "engine/planner/plan/generic.h"
#include "engine/sql/plancache/computed.h"
#include "engine/sql/plancache/logical.h"
#include "engine/sql/plancache/parameters.h"

/* DuckDB's plan of the task's statement, from which each run derives its aggregation in the scan. */
struct sql_generic_logical {
	json_t *plan; /* NULL: the task does not aggregate in the scan */
	size_t bytes; /* of its text */
	struct sql_logical slots;
	uint64_t fixed; /* a bit for each parameter that is a constant in the plan */
	json_t *texts;  /* of the parameters that it was made for */
};

struct sql_generic {
	struct plan_generic *plan;
	json_t *parts; /* of the statement: SQL texts and numbers of parameters; NULL: each run is placed anew */
	json_t *form;    /* of the statement (engine/common/exec/form.h) */
	json_t *filters; /* the parts of the form's filters, or NULL */
	json_t *pinned;  /* for each parameter, its text or null */
	json_t *sources; /* The sources of the computed parameters, as in struct sql_marker. */
	enum types_kind types[SQL_PARAMETERS_MAX];
	bool plain;           /* it reads one table and joins nothing */
	json_t *lookup;       /* of point.h, or NULL */
	atomic_uint declines; /* lookups since the last that needed no ordinary query */
	int64_t scan_rows;    /* of the run that it was made for */
	struct sql_generic_logical logical;
	bool shared_data; /* it reads such a table */
	bool tried_task;  /* so `parts` is final */
	bool tried_cache,
		tried_aggregation; /* the planner considered the query cache; aggregation in the scan */
	size_t nodes;              /* The number of nodes in the bound tree and in `sources`. */
	uint64_t schemas;          /* A hash of the earlier schemas of the plan's Iceberg tables. */
	atomic_bool
		outdated; /* A run has found another schema of an external table, or a better task. */
	uint64_t digest; /* sql_statement_digest() */
};

extern _Atomic uint64_t sql_generic_used; /* plans that needed no parsing and binding */

/* Creates a generic plan, and takes ownership of q. `pruning` is as for plan_generic_task(); with NULL, the plan has no task statement. */
struct sql_generic *sql_generic_new(struct plan_query *q, json_t *pruning,
                                    const struct sql_marker *m);
void sql_generic_free(struct sql_generic *g);
size_t sql_generic_bytes(const struct sql_generic *g); /* The size is an estimate. */
/* Returns whether g serves p's written values and the policies' values (sql_computed_texts()). If so, p gets g's computed parameters.
 * Otherwise p is unchanged, and the values of the parameters that g has pinned are appended to `key`, which may be NULL. */
bool sql_generic_adopt(const struct sql_generic *g, struct sql_parameters *p,
                       const json_t *policies, struct buf *key);
/* The values of g->logical's plan for these parameters; NULL: that plan does not serve them. */
json_t *sql_generic_values(const struct sql_generic *g, const struct sql_parameters *p);
void sql_generic_print(const struct sql_generic *g, const struct sql_parameters *p,
                       struct coord_stage *stage);

#endif
