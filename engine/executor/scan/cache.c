#include "engine/executor/scan/cache.h"

#include <fcntl.h>
#include <pthread.h>
#include <stdatomic.h>

#include "engine/common/segment/dictionary.h"
#include "engine/executor/scan/parquet.h"
#include "lib/base/clock.h"
#include "lib/base/fd.h"
#include "lib/base/invariant.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"

/* A full cache admits one new block in so many, so that a scan larger than the cache does not evict all that is hot. */
enum { ADMIT_ONE_IN = 5 };
/* A small cache keeps no large block: queries of such values need memory faster than the cache can give it back. */
enum { LARGE_BYTES = 4 << 20, LARGE_BLOCKS_MIN = 128 };
enum { COLUMN_SHARE = 4 }; /* of the capacity: the pages of a larger column are bulky */
/* A credit is added to the time of a block's last use. Costly blocks count as ordinary while they fill most of the cache, and retained
 * ones as costly while they fill half of it. */
enum { LASTING = SCAN_PRIORITIES, LISTS };
static const int64_t credit_us[LISTS] = {
	[SCAN_ORDINARY] = 120000000, [SCAN_COSTLY] = 900000000, [LASTING] = 86400000000
};

enum { SHARDS = 128, CACHE_LINE = 64 };

/* Guards the slots that hash to it and their blocks. A thread holds one shard's lock at a time. */
struct scan_shard {
	_Alignas(CACHE_LINE) pthread_mutex_t lock;
	struct map *files;                                /* by path: the slot */
	size_t swept;                                     /* the files that the last sweep left */
	struct scan_block *oldest[LISTS], *newest[LISTS]; /* the unpinned blocks */
};

static struct scan_shard shards[SHARDS] = { [0 ... SHARDS - 1].lock = PTHREAD_MUTEX_INITIALIZER };
/* The used_us of each shard's oldest block, or 0. They give all shards one LRU order. */
static _Atomic int64_t oldest_us[LISTS][SHARDS];
static _Atomic size_t capacity, used[SCAN_PRIORITIES], lasting, misses;

static struct scan_shard *lock_shard(uint64_t hash)
{
	struct scan_shard *s = &shards[hash % SHARDS];
	pthread_mutex_lock(&s->lock);
	return s;
}

static struct scan_shard *lock_slot(struct scan_block **slot)
{
	return lock_shard(segment_hash_int((int64_t)(uintptr_t)slot) >> 32);
}

static struct scan_shard *lock_path(const char *path)
{
	struct scan_shard *s = lock_shard(segment_hash_bytes(str_of(path)) >> 32);
	s->files = s->files ? s->files : map_new(free);
	return s;
}

static size_t list_of(const struct scan_block *b)
{
	if (b->lasting_bytes)
		return LASTING;
	return b->transient ? SCAN_PASSING : b->priority;
}

static void set_oldest(struct scan_shard *s, size_t list, struct scan_block *b)
{
	s->oldest[list] = b;
	atomic_store_explicit(&oldest_us[list][s - shards], b ? b->used_us : 0,
	                      memory_order_relaxed);
}

static void link_idle(struct scan_block *b, int64_t now_us)
{
	const size_t list = list_of(b);
	b->used_us = now_us;
	b->older = b->shard->newest[list];
	b->newer = NULL;
	b->shard->newest[list] = b;
	if (b->older)
		b->older->newer = b;
	else
		set_oldest(b->shard, list, b);
}

static void unlink_idle(struct scan_block *b)
{
	*(b->newer ? &b->newer->older : &b->shard->newest[list_of(b)]) = b->older;
	if (b->older)
		b->older->newer = b->newer;
	else
		set_oldest(b->shard, list_of(b), b->newer);
}

/* Under b's lock: empties its slot. Returns b if the caller is to destroy it; a pinned block is destroyed by its last release. */
static struct scan_block *detach(struct scan_block *b)
{
	if (!b || !b->slot)
		return NULL;
	__atomic_store_n(TAKE_PTR(b->slot), NULL, __ATOMIC_RELEASE);
	if (b->is_file)
		(void)map_del(b->shard->files, ((struct scan_file *)b)->path);
	if (b->pins)
		return NULL;
	unlink_idle(b);
	return b;
}

static void free_block(struct scan_block *b)
{
	used[b->priority] -= b->bytes;
	if (b->lasting_bytes)
		lasting -= b->lasting_bytes;
	(b->free_data ? b->free_data : free)(b->data);
	free(b);
}

/* Of a file without pins: nobody can fill these slots, so an empty one needs no lock. */
static void empty_slots(struct scan_block **slots, size_t n)
{
	for (size_t i = 0; i < n; i++) {
		if (!__atomic_load_n(&slots[i], __ATOMIC_ACQUIRE))
			continue;
		struct scan_shard *s = lock_slot(&slots[i]);
		struct scan_block *b = detach(slots[i]);
		pthread_mutex_unlock(&s->lock);
		if (b)
			free_block(b);
	}
}

static void clear_file(struct scan_file *f)
{
	const size_t groups = f->segment->n_groups, n = f->segment->n_columns * groups;
	void *slots;
	empty_slots(f->pages, 3 * n);
	empty_slots(f->fingerprints, groups);
	empty_slots(&f->deletes, 1);
	empty_slots(&f->buckets, 1);
	for (size_t at = 0; f->paths && map_next(f->paths, &at, NULL, &slots);)
		empty_slots(slots, 2 * groups);
	map_freep(&f->paths);
	segment_free(f->segment);
	if (f->parquet) {
		size_t chunks = 0;
		slots = scan_parquet_slots(f->parquet, &chunks);
		empty_slots(slots, chunks);
		scan_parquet_free(f->parquet);
	}
	free(f->pages);
	free(f->path);
}

static void unlock_and_destroy(struct scan_shard *s, struct scan_block *b /* may be NULL */)
{
	pthread_mutex_unlock(&s->lock);
	if (b && b->is_file)
		clear_file((struct scan_file *)b);
	if (b)
		free_block(b);
}

struct victim {
	size_t list, shard;
	int64_t used_us; /* 0: all blocks are pinned */
};

static int64_t credit_of(size_t list)
{
	if (list == LASTING && lasting > capacity / 2)
		list = SCAN_COSTLY;
	if (list == SCAN_COSTLY && used[SCAN_COSTLY] > capacity - capacity / 4)
		list = SCAN_ORDINARY;
	return credit_us[list];
}

static struct victim choose_victim(void)
{
	struct victim v = { 0 };
	int64_t least = INT64_MAX;
	for (size_t list = 0; list < LISTS && (!v.used_us || v.list != SCAN_PASSING); list++) {
		const int64_t credit = credit_of(list);
		for (size_t i = 0; i < SHARDS; i++) {
			const int64_t us =
				atomic_load_explicit(&oldest_us[list][i], memory_order_relaxed);
			if (us && us + credit < least) {
				least = us + credit;
				v = (struct victim){ list, i, us };
			}
		}
	}
	return v;
}

static void evict(void)
{
	while (scan_cache_used() > capacity) {
		const struct victim v = choose_victim();
		if (!v.used_us)
			return;
		struct scan_shard *s = lock_shard(v.shard);
		struct scan_block *b = s->oldest[v.list];
		/* If another thread was faster, this shard's next block may be a hot one. */
		unlock_and_destroy(s, b && b->used_us == v.used_us ? detach(b) : NULL);
	}
}

static struct scan_block *pin(struct scan_block *b)
{
	if (b && b->pins++ == 0) {
		unlink_idle(b);
		b->transient = false;
	}
	return b;
}

static void attach(struct scan_shard *s, struct scan_block **slot, struct scan_block *b)
{
	b->shard = s;
	b->slot = slot;
	*slot = b;
}

void scan_cache_set_capacity(size_t bytes)
{
	capacity = bytes;
	evict();
}

size_t scan_cache_capacity(void)
{
	return capacity;
}

static size_t used_from(enum scan_priority least)
{
	size_t bytes = segment_dictionary_memory();
	for (size_t i = least; i < SCAN_PRIORITIES; i++)
		bytes += used[i];
	return bytes;
}

size_t scan_cache_used(void)
{
	return used_from(SCAN_PASSING);
}

void scan_cache_forget(const char *path)
{
	struct scan_shard *s = lock_path(path);
	struct scan_block **slot = map_get(s->files, path);
	unlock_and_destroy(s, slot ? detach(*slot) : NULL);
}

struct scan_block *scan_cache_get(struct scan_block **slot)
{
	struct scan_shard *s = lock_slot(slot);
	struct scan_block *b = pin(*slot);
	pthread_mutex_unlock(&s->lock);
	return b;
}

struct scan_block *scan_cache_put_as(enum scan_priority priority, struct scan_block **slot,
                                     void *data, size_t bytes)
{
	struct scan_block *b = xmalloc(sizeof(*b));
	/* The allocator's size classes add an eighth on average. */
	const size_t takes = sizeof(*b) + bytes + bytes / 8, most = capacity;
	*b = (struct scan_block){ .data = data, .bytes = takes, .pins = 1 };
	b->priority = priority;
	used[priority] += takes;
	const bool full = priority != SCAN_COSTLY && used_from(priority) > most - most / 64;
	b->transient = full && segment_hash_int((int64_t)misses++) % ADMIT_ONE_IN;
	if (slot && !(full && priority == SCAN_PASSING) &&
	    (takes <= LARGE_BYTES || takes <= most / LARGE_BLOCKS_MIN)) {
		struct scan_shard *s = lock_slot(slot);
		struct scan_block *replaced = detach(*slot);
		attach(s, slot, b);
		unlock_and_destroy(s, replaced);
	}
	evict();
	return b;
}

struct scan_block *scan_cache_put(struct scan_block **slot, void *data, size_t bytes)
{
	return scan_cache_put_as(SCAN_ORDINARY, slot, data, bytes);
}

enum scan_priority scan_cache_priority(size_t bytes, size_t n)
{
	return bytes * n > capacity                  ? SCAN_PASSING
	       : bytes * n > capacity / COLUMN_SHARE ? SCAN_BULKY
	                                             : SCAN_ORDINARY;
}

struct scan_block *scan_cache_put_page(struct scan_block **slot, struct segment_page *page,
                                       size_t n)
{
	enum { PAGES_PER_DICTIONARY = 32 }; /* roughly */
	const size_t share = page->shared ? page->shared->memory / PAGES_PER_DICTIONARY : 0;
	struct scan_block *b = scan_cache_put_as(scan_cache_priority(page->memory + share, n), slot,
	                                         page, page->memory);
	b->free_data = segment_page_free;
	return b;
}

void scan_cache_grow(struct scan_block *b, size_t bytes)
{
	b->bytes += bytes;
	used[b->priority] += bytes;
	evict();
}

void scan_cache_drop(struct scan_block *b)
{
	if (!b->shard)
		return;
	pthread_mutex_lock(&b->shard->lock);
	(void)detach(b);
	pthread_mutex_unlock(&b->shard->lock);
}

void scan_cache_retain(struct scan_block *b)
{
	if (!b->shard)
		return;
	pthread_mutex_lock(&b->shard->lock);
	const size_t bytes = b->bytes;
	if (INVARIANT_HOLDS(b->pins > 0) && bytes > b->lasting_bytes) {
		lasting += bytes - b->lasting_bytes;
		b->lasting_bytes = bytes;
	}
	pthread_mutex_unlock(&b->shard->lock);
}

void scan_cache_pin(struct scan_block *b)
{
	pthread_mutex_lock(&b->shard->lock);
	(void)pin(b);
	pthread_mutex_unlock(&b->shard->lock);
}

void scan_cache_release(struct scan_block *b)
{
	if (b && !b->shard) {
		free_block(b);
	} else if (b) {
		const int64_t now_us = clock_mono_us();
		pthread_mutex_lock(&b->shard->lock);
		const bool pinned = INVARIANT_HOLDS(b->pins > 0);
		b->pins -= pinned;
		const bool idle = pinned && b->pins == 0;
		if (idle && b->slot)
			link_idle(b, now_us);
		unlock_and_destroy(b->shard, idle && !b->slot ? b : NULL);
		evict();
	}
}

static struct scan_file *file_new(const char *path, struct segment *s)
{
	const size_t n = (size_t)s->n_columns * s->n_groups, slots = 3 * n;
	struct scan_file *f = xmalloc(sizeof(*f));
	*f = (struct scan_file){ .segment = s,
		                 .path = xstrdup(path),
		                 .id = segment_hash_bytes(str_of(path)),
		                 .pages = xcalloc(slots + s->n_groups + 1, sizeof(void *)) };
	static _Atomic uint64_t last_serial;
	f->serial = ++last_serial;
	f->codes = f->pages + n;
	f->fingerprints = f->pages + slots;
	f->blooms = f->pages + 2 * n;
	for (size_t i = 0; i < s->n_columns; i++)
		f->indexed |= s->columns[i].indexed;
	for (size_t i = 0; s->pages && i < n; i++)
		f->long_values |=
			s->pages[i].entries &&
			s->pages[i].raw_bytes / s->pages[i].entries > SCAN_LONG_VALUE_BYTES;
	f->block.is_file = true;
	f->block.priority = SCAN_ORDINARY;
	f->block.pins = 1;
	f->block.bytes =
		sizeof(*f) + s->memory + (slots + s->n_groups) * sizeof(void *) + 2 * strlen(path);
	return f;
}

static int read_file(const char *path, struct scan_file **ret, struct err *err)
{
	struct segment *s = NULL;
	struct scan_parquet *parquet = NULL;
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if (fd >= 0 && !str_ends(str_of(path), SEGMENT_SUFFIX) && scan_is_parquet(fd)) {
		if (scan_parquet_open(path, fd, &parquet, &s, err) < 0)
			return err_wrap(err, "%s", path);
	} else if ((fd < 0 ? err_errno(err, "open") : segment_open(fd, &s, err)) < 0) {
		return err_wrap(err, "segment %s", path);
	}
	*ret = file_new(path, s);
	(*ret)->parquet = parquet;
	(*ret)->long_values |= parquet && scan_parquet_has_long_values(parquet);
	return 0;
}

/* Nobody tells the executor of deleted files, whose blocks would fill the cache. A shard looks for them whenever its files have
 * doubled. An object's file may only have left the data cache, so its blocks stay while queries use them. */
static void forget_deleted(struct scan_shard *s)
{
	enum { OBJECT_IDLE_US = 60 * 1000 * 1000 };
	const int64_t idle_us = clock_mono_us() - OBJECT_IDLE_US;
	VEC(char *) paths = { 0 };
	void *slot;
	pthread_mutex_lock(&s->lock);
	const bool due = map_count(s->files) > 2 * s->swept;
	s->swept = due ? map_count(s->files) : s->swept;
	for (size_t at = 0; due && map_next(s->files, &at, NULL, &slot);) {
		const struct scan_file *f = (struct scan_file *)*(struct scan_block **)slot;
		if (!f->block.pins && (!f->parquet || f->block.used_us < idle_us))
			vec_push(&paths, xstrdup(f->path));
	}
	pthread_mutex_unlock(&s->lock);
	if (!paths.n)
		return;
	for (size_t i = 0; i < paths.n; i++) {
		if (!fd_exists(paths.v[i]))
			scan_cache_forget(paths.v[i]);
		free(paths.v[i]);
	}
	vec_free(&paths);
	pthread_mutex_lock(&s->lock);
	s->swept = map_count(s->files);
	pthread_mutex_unlock(&s->lock);
}

bool scan_cache_has(const char *path)
{
	struct scan_shard *shard = lock_path(path);
	const bool has = map_get(shard->files, path) != NULL;
	pthread_mutex_unlock(&shard->lock);
	return has;
}

int scan_cache_open(const char *path, struct scan_file **ret, struct err *err)
{
	struct scan_shard *shard = lock_path(path);
	struct scan_block **slot = map_get(shard->files, path);
	if (slot)
		*ret = (struct scan_file *)pin(*slot);
	pthread_mutex_unlock(&shard->lock);
	if (slot)
		return 0;

	const int rc = read_file(path, ret, err);
	if (rc < 0)
		return rc;
	used[SCAN_ORDINARY] += (*ret)->block.bytes;
	shard = lock_path(path);
	slot = map_get(shard->files, path);
	struct scan_block *replaced = slot ? detach(*slot) : NULL;
	slot = xcalloc(1, sizeof(void *));
	map_put(shard->files, path, slot);
	attach(shard, slot, &(*ret)->block);
	unlock_and_destroy(shard, replaced);
	forget_deleted(shard);
	evict();
	return 0;
}

struct scan_pages scan_cache_derived(struct scan_file *f, const char *key, scan_zone_fn zone,
                                     const void *arg)
{
	enum { ENTRY_BYTES = 128 }; /* of the map, roughly */
	const size_t n = f->segment->n_groups,
		     bytes = n * (2 * sizeof(void *) + sizeof(struct segment_page_info));
	pthread_mutex_lock(&f->block.shard->lock);
	f->paths = f->paths ? f->paths : map_new(free);
	struct scan_block **known = map_get(f->paths, key),
			  **slots = known ? known : xcalloc(1, bytes + 1);
	struct segment_page_info *zones = (struct segment_page_info *)(slots + 2 * n);
	for (uint32_t g = 0; !known && g < n; g++)
		zones[g] = zone(arg, g);
	if (!known)
		map_put(f->paths, key, slots);
	pthread_mutex_unlock(&f->block.shard->lock);
	if (!known)
		scan_cache_grow(&f->block, bytes + strlen(key) + ENTRY_BYTES);
	return (struct scan_pages){ zones, slots, slots + n };
}
