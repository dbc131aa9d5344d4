/* Results of whole statements, kept while the rows that they were made of are there: a dashboard that everybody opens is
 * computed once.
 *
 * Only for sessions with enable_query_cache, and for statements that give the same each time they run. The key is the text with
 * all that its meaning depends on; a load into one of its tables, or any change of the catalog, ends it.
 * Thread: safe. Limits: SQL_RESULT_BYTES in one, SQL_RESULTS_BYTES in all; what was used longest ago goes first. */
#ifndef ROOST_ENGINE_SQL_RESULTS_H
#define ROOST_ENGINE_SQL_RESULTS_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "engine/scheduler/coord/dag.h"

enum { SQL_RESULT_BYTES = 1024 * 1024, SQL_RESULTS_BYTES = 64 * 1024 * 1024 };

/* Shared: nobody changes one that was put. */
struct sql_result {
	atomic_int users;
	void *rows; /* in the exchange format */
	size_t len;
	char **names;
	struct types_type *types; /* by column: see result.h */
	size_t n_names;
	struct coord_version *versions; /* of its tables */
	size_t n_versions;
	json_t *advice;    /* as in struct sql_plan */
	char *tables;      /* as in struct coord_cost */
	int64_t ddl_index; /* meta_ddl_index() when it was planned */
};
void sql_result_drop(struct sql_result *r); /* NULL is fine */

struct sql_results;
struct sql_results *sql_results_new(unsigned scale); /* multiplies SQL_RESULTS_BYTES */
void sql_results_free(struct sql_results *r);
/* The caller is a user of what it gets, whose tables it looks at; NULL: none. */
struct sql_result *sql_results_get(struct sql_results *r, const char *key);
/* It was still right, and sent. */
void sql_results_hit(struct sql_results *r);
/* result is taken over. */
void sql_results_put(struct sql_results *r, const char *key, struct sql_result *result);
/* How often one was sent, and how many bytes are kept. */
void sql_results_count(struct sql_results *r, uint64_t *ret_hits, size_t *ret_bytes);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_results, sql_results_free)
DEFINE_CLEANUP(struct sql_result, sql_result_drop)

#endif
