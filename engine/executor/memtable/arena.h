/* Memory in huge pages, for batches that are read in another order than they were written in.
 *
 * Thread: safe. Ownership: a region is unmapped when its allocations are released and the arena has left it. */
#ifndef ROOST_ENGINE_MEMTABLE_ARENA_H
#define ROOST_ENGINE_MEMTABLE_ARENA_H

#include <pthread.h>
#include <stddef.h>

struct memtable_region;
struct memtable_arena {
	pthread_mutex_t lock;
	struct memtable_region *current;
};

/* Zeroed. NULL: it is too large, or there is no memory. */
void *memtable_arena_take(struct memtable_arena *a, size_t bytes, struct memtable_region **ret);
void memtable_region_release(struct memtable_region *r);
void memtable_arena_leave(struct memtable_arena *a);

#endif
