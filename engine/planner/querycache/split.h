/* The query cache rewrites an aggregate as two queries: one for any part of its largest table, and one that merges the results.
 * Thread: one. */
#ifndef ROOST_ENGINE_PLAN_SPLIT_H
#define ROOST_ENGINE_PLAN_SPLIT_H

#include "engine/planner/placement/place.h"

#define PLAN_PARTIAL "__p" /* the name under which the second reads the partial rows */

struct plan_split {
	size_t fact; /* number of the scan that is read in parts */
	json_t *partial, *last;
};
/* NULL, or why it cannot be split. The order of the partial columns does not depend on the query's. */
const char *plan_split(struct planner *p, json_t *select, struct plan_split *ret);
void plan_split_free(struct plan_split *s);
/* Takes over e, and gives it the name that a distributed stage would. */
void plan_add_partial_column(json_t *list, json_t *e);
/* Gives a SELECT one grouping set with all its group expressions. */
void plan_group_by_all(json_t *select);
void plan_sort_trees(json_t *list); /* and each once */

/* lookup.c: cache_find() across compactions. covered must begin false. */
void plan_cache_find(struct cache *store, const struct cache_key *wanted, bool *covered,
                     struct cache_rows *rows);

/* ranges.c: what the query cache has results of. */
struct plan_cached_range {
	uint64_t id, origin; /* only the second survives compaction */
	int64_t partition, rows;
	size_t at,
		rowset; /* of tablets or objects; rowset is SIZE_MAX for all of the partition there */
	/* cached.c's */
	size_t variant, node;
	int tier;
	uint32_t label; /* See labels.h. */
	bool kept;
};
/* Those that the scan reads: rowsets or objects, or where a key counts once, all that may have the same key. malloc'd. */
struct plan_cached_range *plan_ranges(const struct plan_scan *s, size_t *ret_n);
/* Like plan_ranges(), but for the query cache. Ranges of an external table get no id, and only plan_set_origins() computes their costly
 * origins. */
struct plan_cached_range *plan_unnamed_ranges(const struct plan_scan *s, size_t *ret_n);
void plan_set_origins(const struct plan_table *t, struct plan_cached_range *some, size_t n);
/* Sorts the missing ranges first, ordered by task. */
void plan_sort_ranges(struct plan_cached_range *all, size_t n);
/* Makes an INPUT of the scan read only these. */
void plan_ranges_input(const struct planner *p, const struct plan_scan *s,
                       const struct plan_cached_range *some, size_t n, json_t *input);
void plan_keep_ranges(struct plan_table *t, const struct plan_cached_range *some, size_t n);
/* Tells apart Iceberg files of one name; 0 for others. The id of a scan range has it as a summand, and plan_table_rows_id() omits it. */
uint64_t plan_file_version(const struct plan_table *t, size_t object);
uint64_t plan_table_rows_id(const struct plan_table *t); /* another when it has other scan ranges */
uint64_t plan_scan_origin(const struct plan_scan *s);

/* cached.c. stages plans the partial query. PLAN_NOT: dag->cached.why says why. */
int plan_cached(struct planner *p, int (*stages)(struct planner *p));

#endif
