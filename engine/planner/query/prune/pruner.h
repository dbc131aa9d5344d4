/* The pruning that needs more than the bound query: DuckDB, a worker, or an external table's metadata.
 *
 * A step that fails is skipped and reports nothing, since its error could quote a hidden value. Thread: the session's. */
#pragma once

#include "engine/catalog/lake/lake.h"
#include "engine/planner/query/query.h"

struct exec;

struct plan_pruner_services {
	/* Returns the malloc'd cache key of a statement over the scans that the keys of `scans` name, or NULL if there is no cache. */
	char *(*key_of)(void *arg, const char *sql, json_t *scans);
	/* Returns the malloc'd text that is cached under the key, or NULL. */
	char *(*recall)(void *arg, const char *key);
	void (*remember)(void *arg, const char *key, const char *text);
	/* Runs a single-value query on a worker. Returns the value's malloc'd text, or NULL on failure. */
	char *(*run)(void *arg, struct plan_query *lookup, bool *ret_timed_out);
	/* Returns true if a policy may hide rows or values of the table from the user. */
	bool (*is_protected)(void *arg, const struct plan_table *t);
	/* Returns the table's lake metadata, or NULL unless it belongs to an external catalog. */
	struct lake_table *(*lake_of)(void *arg, const struct plan_table *t);
};

struct plan_pruner {
	struct plan_query *q;
	struct exec *parser;
	const struct plan_pruner_services *services;
	void *arg;
	/* True if the query will run, so that lookups are worthwhile and its tree may change. */
	bool looks_up;
	bool explains;  /* Scans get their `note`. */
	bool as_stored; /* True if the pruner must choose the same files as earlier releases. */
	/* The pruner sets this once it has pruned partitions that a cached task would read. */
	bool narrowed;
	/* The derived conditions, computed on first use. */
	struct plan_derived *derived;
	VEC(const struct plan_condition *) linked; /* Lookups have used these conditions. */
};
void plan_pruner_clear(struct plan_pruner *p);

/* stored.c: these two functions prune the partitions of Roost's own tables further. The second needs the tables' files. */
void plan_prune_stored(struct plan_pruner *p);
void plan_prune_stored_files(struct plan_pruner *p);
/* Returns a new reference to the condition, in which constants compared with a partition column are folded. */
json_t *plan_fold_partition_constants(struct plan_pruner *p, const struct plan_scan *s, json_t *e);

/* external.c: lists the files that the scans of an external table need. `batch` is as in struct lake_wanted. */
int plan_prune_external(struct plan_pruner *p, const struct plan_table *t, size_t batch,
                        struct lake_files *ret);
/* Estimates a table's number of files before listing. Small tables are listed first, so that lookups can read them. */
int64_t plan_external_files(const struct lake_table *t);

/* evaluate.c: marks the scans of files in object storage as empty if a constant condition fails. */
void plan_prune_by_constants(struct plan_pruner *p);
/* Runs a single-value bound SELECT without tables, and takes ownership of it. Returns the malloc'd text, or NULL on failure. */
char *plan_compute(struct exec *parser, json_t *select, int level);
