/* Which pieces of a table whose rows only come are worth being put together, so that each row is written a few times at most: those
 * that are small beside the others of their tablet and partition.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_PLAN_SMALL_H
#define ROOST_ENGINE_PLAN_SMALL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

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
/* The piece of an object. One that is half full or more counts as large: written again it would be cut as it was. */
struct plan_piece plan_object_piece(int64_t partition, int64_t bytes, int64_t rows, size_t at);
/* Of one tablet; puts them into another order. How many are small. */
size_t plan_small(struct plan_piece *v, size_t n);
/* Leaves out what is not small, and tablets whose turn comes later. */
void plan_table_small(struct plan_table *t);

#endif
