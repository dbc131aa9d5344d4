/* Finds a table's partitions by name, value and range. Positions are those of p->v; p->n means none.
 *
 * Thread: lookups only read. Changes need partitions that are not shared (meta_partitions_own()). */
#ifndef ROOST_ENGINE_META_PARTITION_INDEX_H
#define ROOST_ENGINE_META_PARTITION_INDEX_H

#include "engine/catalog/state/meta.h"

struct meta_range {
	const char *from, *to; /* NULL: unbounded */
};
struct meta_range meta_partition_range(const struct meta_partition *one);

/* Takes over by. numeric: range bounds are integers. */
struct meta_partitions *meta_partitions_new(json_t *by, bool numeric);
/* Takes over the partition, without checks. */
void meta_partitions_append(struct meta_partitions *p, struct meta_partition made);
void meta_partitions_reindex(struct meta_partitions *p); /* after p->v was edited in place */

size_t meta_partition_with(const struct meta_partitions *p, struct str packed_tuple);
/* A partition that has a value in common with this one, or is of the other kind. */
size_t meta_partition_conflict(const struct meta_partitions *p, const struct meta_partition *made);
/* The greatest upper bound that is less than `to`, or NULL. */
const char *meta_partition_end_below(const struct meta_partitions *p, const char *to);

/* The positions in the order of one column's values; built on first use. Those from `sorted` on have NULL or several values. */
struct meta_partition_order {
	size_t sorted;
	uint32_t positions[];
};
const struct meta_partition_order *meta_partitions_order(const struct meta_partitions *p,
                                                         const struct meta_condition *c);
/* Sorted partitions outside [low, high) of that order have no row that passes c, which is not on a source column. */
struct meta_ranks {
	size_t low, high;
};
struct meta_ranks meta_partitions_seek(const struct meta_partitions *p,
                                       const struct meta_condition *c);

struct meta_file_index *meta_partitions_files(const struct meta_partitions *p); /* file_index.h */

/* The "partitions" of a write's OUTPUT: {by, routes?}. */
json_t *meta_partitions_output(const struct meta_partitions *p);

#endif
