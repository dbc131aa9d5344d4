/* One SELECT over a large table and small ones as two: partial results of any part of the large table, and what combines them;
 * for plan/ and rewrite/. Thread: one. */
#ifndef ROOST_ENGINE_PLAN_SPLIT_H
#define ROOST_ENGINE_PLAN_SPLIT_H

#include "engine/planner/placement/place.h"

#define PLAN_PARTIAL "__p" /* the name under which the second reads the partial rows */

struct plan_split {
	size_t fact;     /* number of the scan that is read in parts */
	bool aggregates; /* two steps of aggregation, not just rows */
	json_t *partial, *last;
};
/* NULL, or why it cannot be split. to_keep: aggregates only, also DISTINCT ones and grouping sets, with the partial columns in an order
 * that does not depend on the query's. */
const char *plan_split(struct planner *p, json_t *select, bool to_keep, struct plan_split *ret);
void plan_split_free(struct plan_split *s);
void plan_sort_trees(json_t *list); /* and each once */

/* twophase.c. The stage of partial results, the last one so far, with a task for each node of place: its first input is the fact. */
int plan_partial_stage(struct planner *p, const struct plan_split *f,
                       const struct plan_place *place);
/* last: stolen. At that node, unless the output needs another kind. */
struct coord_stage *plan_last_stage(struct planner *p, json_t *last, size_t node,
                                    const char *reason);

/* pieces.c: what the query cache has results of. */
struct plan_cached_piece {
	uint64_t id;
	int64_t partition, rows;
	size_t at,
		rowset; /* of tablets or objects; rowset is SIZE_MAX for all of the partition there */
	/* cached.c's */
	size_t variant, node;
	int tier;
	bool kept;
};
/* Those that the scan reads: rowsets or objects, or where a key counts once, all that may have the same key. malloc'd. */
struct plan_cached_piece *plan_pieces(const struct plan_scan *s, size_t *ret_n);
json_t *plan_pieces_input(const struct planner *p, const struct plan_scan *s,
                          const struct plan_cached_piece *some, size_t n);
void plan_keep_pieces(struct plan_table *t, const struct plan_cached_piece *some, size_t n);
uint64_t plan_table_rows_id(const struct plan_table *t); /* another when it has other pieces */

/* cached.c. PLAN_NOT: dag->cached.why says why. */
int plan_cached(struct planner *p);

#endif
