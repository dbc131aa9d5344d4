/* The entries of the FE's result cache (store.h): a dashboard that everybody opens is computed once.
 *
 * The same store holds blobs that queries have computed for planning: entitlements, lookups for pruning, and proofs that decimals fit.
 * Thread: safe. Limits: SQL_RESULT_BYTES in one, SQL_RESULTS_BYTES in all. */
#ifndef ROOST_ENGINE_SQL_RESULTS_H
#define ROOST_ENGINE_SQL_RESULTS_H

#include <jansson.h>

#include "engine/scheduler/coord/dag.h"
#include "engine/sql/plancache/store.h"

enum { SQL_RESULT_BYTES = 1024 * 1024, SQL_RESULTS_BYTES = 64 * 1024 * 1024 };

struct sql_result {
	struct sql_entry entry;
	void *rows; /* in the exchange format */
	size_t len;
	char **names;
	struct types_type *types; /* by column: see result.h */
	size_t n_names;
	json_t *advice;         /* as in struct sql_plan */
	struct coord_cost cost; /* A hit gets the resource group and the tables of a run. */
};
extern const struct sql_entry_type sql_result_entry;
void sql_result_drop(struct sql_result *r); /* NULL is fine */
DEFINE_CLEANUP(struct sql_result, sql_result_drop)

extern _Atomic uint64_t sql_results_used;

struct sql_store *sql_results_new(unsigned scale); /* multiplies SQL_RESULTS_BYTES */
/* The store takes ownership of r. */
void sql_results_put(struct sql_store *s, const char *key, struct sql_result *r);

#endif
