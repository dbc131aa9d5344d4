/* Which pieces of a table whose rows only come are worth being put together, so that each row is written a few times at most: those
 * that are small beside the others of their tablet and partition.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_PLAN_SMALL_H
#define ROOST_ENGINE_PLAN_SMALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct meta_object;
struct plan_table;

enum {
	PLAN_SMALL_LEAST = 10,         /* as many must be there */
	PLAN_SMALL_SHARE = 4,          /* as large as so many times all that are smaller */
	PLAN_SMALL_BYTES = 1073741824, /* a larger one stays as it is */
	PLAN_SMALL_AT_ONCE =
		32
		<< 20, /* bytes after which further tablets wait: unpacked rows take many times that */
};

struct plan_piece {
	int64_t partition, bytes;
	size_t at;
	bool small; /* the answer */
};
/* Of one tablet; puts them into another order. How many are small. */
size_t plan_small(struct plan_piece *v, size_t n);
/* The same of a table in the bucket. None if one write has left them all, an object for each of its tasks: the next would leave as many. */
size_t plan_small_objects(const struct meta_object *objects, size_t n);
/* Leaves out what is not small, and tablets whose turn comes later. */
void plan_table_small(struct plan_table *t);

#endif
