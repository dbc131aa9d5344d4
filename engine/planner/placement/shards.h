/* A shared-data table that is placed by bucket: its shards take the place of tablets.
 *
 * A shard is one bucket of the partitions in one lane. There is one lane, unless a key table has at least twice as many CNs as buckets.
 * A mixed object belongs to every shard of its lane, and each task reads only the rows of its own buckets.
 * A smaller table on BEs that is joined with one has a shard for each tablet: CNs fetch and cache its rowsets, and it has no groups.
 * Thread: one, while a query is planned. */
#ifndef ROOST_ENGINE_PLANNER_PLACEMENT_SHARDS_H
#define ROOST_ENGINE_PLANNER_PLACEMENT_SHARDS_H

#include "engine/planner/placement/place.h"

struct plan_shards {
	size_t n, lanes;
	size_t *node; /* by shard */
	/* Group g has the objects order[first[g]] to order[first[g + 1] - 1]: the shards' own, then each lane's mixed ones. */
	size_t *first, *order;
};

/* Sets t->shards for the tables that are better placed by bucket than by object. */
void plan_shard_tables(struct planner *p);
/* By bucket, the node that reads it in a table with one lane; malloc'd. NULL: nothing is placed by bucket. */
size_t *plan_bucket_readers(const struct planner *p, size_t buckets);
size_t plan_shard_of(const struct plan_table *t, size_t bucket, int64_t partition);
/* Whether all rows with equal distribution columns are read by one node. */
bool plan_has_buckets(const struct plan_table *t);
/* Whether equal values of their distribution columns are on the same node. */
bool plan_shards_meet(const struct plan_table *a, const struct plan_table *b);

struct plan_size {
	double bytes, rows, files;
	/* True if some lake files are not Parquet, and so are downloaded whole. */
	bool has_whole_files;
};
/* Adds the shard's objects and its part of the mixed ones. s: whose pruned partitions do not count; may be NULL. */
void plan_shard_size(const struct plan_table *t, const struct plan_scan *s, size_t shard,
                     struct plan_size *sum);
/* The positions of the objects that have rows of these shards, oldest first; malloc'd. */
size_t *plan_shard_objects(const struct plan_table *t, const size_t *shards, size_t n,
                           size_t *ret_n);

#endif
