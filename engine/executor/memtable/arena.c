#include "engine/executor/memtable/arena.h"

#include <stdatomic.h>
#include <sys/mman.h>

enum { REGION_BYTES = 16 << 20, TAKE_MAX = REGION_BYTES / 8, LINE_BYTES = 64 };

struct memtable_region {
	atomic_size_t references;
	size_t used;
};

static struct memtable_region *region_new(void)
{
	struct memtable_region *r = mmap(NULL, REGION_BYTES, PROT_READ | PROT_WRITE,
	                                 MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
	if (r == MAP_FAILED)
		return NULL;
	(void)madvise(r, REGION_BYTES, MADV_HUGEPAGE);
	*r = (struct memtable_region){ 1, LINE_BYTES };
	return r;
}

void memtable_region_release(struct memtable_region *r)
{
	if (r && --r->references == 0)
		(void)munmap(r, REGION_BYTES);
}

void *memtable_arena_take(struct memtable_arena *a, size_t bytes, struct memtable_region **ret)
{
	void *p = NULL;
	if (bytes > TAKE_MAX)
		return NULL;
	/* An odd number of cache lines spreads batches of equal size over the cache's sets. */
	bytes = ((bytes + LINE_BYTES - 1) / LINE_BYTES | 1) * LINE_BYTES;
	pthread_mutex_lock(&a->lock);
	if (!a->current || a->current->used + bytes > REGION_BYTES) {
		memtable_region_release(a->current);
		a->current = region_new();
	}
	if (a->current) {
		*ret = a->current;
		p = (char *)a->current + a->current->used;
		a->current->used += bytes;
		a->current->references++;
	}
	pthread_mutex_unlock(&a->lock);
	return p;
}

void memtable_arena_leave(struct memtable_arena *a)
{
	pthread_mutex_lock(&a->lock);
	memtable_region_release(a->current);
	a->current = NULL;
	pthread_mutex_unlock(&a->lock);
}
