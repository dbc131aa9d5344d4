#include "engine/executor/scan/cache.h"

#include <fcntl.h>
#include <pthread.h>

#include "lib/base/fd.h"
#include "lib/base/map.h"

/* A full cache admits one new block in so many, so that a scan larger than the cache does not evict all that is hot. */
enum { ADMIT_ONE_IN = 5 };
/* A small cache keeps no large block: queries of such values need memory faster than the cache can give it back. */
enum { LARGE_BYTES = 4 << 20, LARGE_BLOCKS_MIN = 128 };
enum { LONG_VALUE_BYTES = 16 << 10 };

static struct {
	pthread_mutex_t lock;
	struct map *files;
	struct scan_block idle; /* ring of unpinned blocks: idle.newer is the oldest */
	size_t capacity, used, misses;
} cache = { .lock = PTHREAD_MUTEX_INITIALIZER,
	    .idle = { .newer = &cache.idle, .older = &cache.idle } };

static void unlink_idle(struct scan_block *b)
{
	b->newer->older = b->older;
	b->older->newer = b->newer;
}

static void destroy(struct scan_block *b);

/* A block that is still pinned is destroyed by its last release. */
static void empty_slot(struct scan_block **slot)
{
	struct scan_block *b = TAKE_PTR(*slot);
	if (!b)
		return;
	b->slot = NULL;
	if (b->pins)
		return;
	unlink_idle(b);
	destroy(b);
}

static void destroy_paths(struct scan_file *f)
{
	const char *name;
	void *slots;
	for (size_t at = 0; f->paths && map_next(f->paths, &at, &name, &slots);)
		for (size_t i = 0; i < 2 * (size_t)f->segment->n_groups; i++)
			empty_slot((struct scan_block **)slots + i);
	map_freep(&f->paths);
}

static void destroy(struct scan_block *b)
{
	cache.used -= b->bytes;
	if (b->is_file) {
		struct scan_file *f = (struct scan_file *)b;
		size_t n = (size_t)f->segment->n_columns * f->segment->n_groups;
		for (size_t i = 0; i < (f->blooms ? 3 * n : 2 * n); i++)
			empty_slot(&f->pages[i]);
		for (size_t i = 0; i < f->segment->n_groups; i++)
			empty_slot(&f->fingerprints[i]);
		empty_slot(&f->deletes);
		destroy_paths(f);
		segment_free(f->segment);
		free(f->pages);
		free(f->path);
	}
	(b->free_data ? b->free_data : free)(b->data);
	free(b);
}

static void forget(const char *path)
{
	autofree struct scan_block **slot = cache.files ? map_take(cache.files, path) : NULL;
	if (slot)
		empty_slot(slot);
}

static void evict(void)
{
	while (cache.used > cache.capacity && cache.idle.newer != &cache.idle) {
		struct scan_block *b = cache.idle.newer;
		if (b->is_file)
			forget(((struct scan_file *)b)->path);
		else
			empty_slot(b->slot);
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

static void insert(struct scan_block **slot, struct scan_block *b)
{
	if (slot) {
		empty_slot(slot);
		*slot = b;
	}
	b->slot = slot;
	b->pins = 1;
	cache.used += b->bytes;
	evict();
}

void scan_cache_set_capacity(size_t bytes)
{
	pthread_mutex_lock(&cache.lock);
	cache.capacity = bytes;
	evict();
	pthread_mutex_unlock(&cache.lock);
}

size_t scan_cache_used(void)
{
	pthread_mutex_lock(&cache.lock);
	size_t used = cache.used;
	pthread_mutex_unlock(&cache.lock);
	return used;
}

void scan_cache_forget(const char *path)
{
	pthread_mutex_lock(&cache.lock);
	forget(path);
	pthread_mutex_unlock(&cache.lock);
}

struct scan_block *scan_cache_get(struct scan_block **slot)
{
	pthread_mutex_lock(&cache.lock);
	struct scan_block *b = pin(*slot);
	pthread_mutex_unlock(&cache.lock);
	return b;
}

struct scan_block *scan_cache_put(struct scan_block **slot, void *data, size_t bytes)
{
	struct scan_block *b = xmalloc(sizeof(*b));
	/* The allocator's size classes add an eighth on average. */
	*b = (struct scan_block){ .data = data, .bytes = sizeof(*b) + bytes + bytes / 8 };
	pthread_mutex_lock(&cache.lock);
	bool full = cache.used + b->bytes > cache.capacity - cache.capacity / 64;
	b->transient = full && segment_hash_int((int64_t)cache.misses++) % ADMIT_ONE_IN;
	insert(b->bytes > LARGE_BYTES && b->bytes > cache.capacity / LARGE_BLOCKS_MIN ? NULL : slot,
	       b);
	pthread_mutex_unlock(&cache.lock);
	return b;
}

void scan_cache_grow(struct scan_block *b, size_t bytes)
{
	pthread_mutex_lock(&cache.lock);
	b->bytes += bytes;
	cache.used += bytes;
	evict();
	pthread_mutex_unlock(&cache.lock);
}

void scan_cache_drop(struct scan_block *b)
{
	pthread_mutex_lock(&cache.lock);
	if (b->slot)
		empty_slot(b->slot);
	pthread_mutex_unlock(&cache.lock);
}

void scan_cache_release(struct scan_block *b)
{
	if (!b)
		return;
	pthread_mutex_lock(&cache.lock);
	if (--b->pins == 0 && !b->slot) {
		destroy(b);
	} else if (b->pins == 0) {
		b->older = b->transient ? &cache.idle : cache.idle.older;
		b->newer = b->older->newer;
		b->older->newer = b->newer->older = b;
		evict();
	}
	pthread_mutex_unlock(&cache.lock);
}

static struct scan_file *file_new(const char *path, struct segment *s)
{
	size_t n = (size_t)s->n_columns * s->n_groups, slots = 2 * n;
	for (size_t i = 0; i < s->n_columns; i++)
		slots = s->columns[i].indexed ? 3 * n : slots;
	struct scan_file *f = xmalloc(sizeof(*f));
	*f = (struct scan_file){ .segment = s,
		                 .path = xstrdup(path),
		                 .id = segment_hash_bytes(str_of(path)),
		                 .pages = xcalloc(slots + s->n_groups + 1, sizeof(void *)) };
	f->codes = f->pages + n;
	f->fingerprints = f->pages + slots;
	f->blooms = slots > 2 * n ? f->pages + 2 * n : NULL;
	for (size_t i = 0; i < n; i++)
		f->long_values |= s->pages[i].entries &&
		                  s->pages[i].raw_bytes / s->pages[i].entries > LONG_VALUE_BYTES;
	f->block.is_file = true;
	f->block.bytes =
		sizeof(*f) + s->memory + (slots + s->n_groups) * sizeof(void *) + 2 * strlen(path);
	return f;
}

int scan_cache_open(const char *path, struct scan_file **ret, struct err *err)
{
	pthread_mutex_lock(&cache.lock);
	cache.files = cache.files ? cache.files : map_new(free);
	struct scan_block **slot = map_get(cache.files, path);
	if (slot)
		*ret = (struct scan_file *)pin(*slot);
	pthread_mutex_unlock(&cache.lock);
	if (slot)
		return 0;

	struct segment *s = NULL;
	_cleanup_(fd_closep) int fd = open(path, O_RDONLY | O_CLOEXEC);
	if ((fd < 0 ? err_errno(err, "open") : segment_open(fd, &s, err)) < 0)
		return err_wrap(err, "segment %s", path);
	*ret = file_new(path, s);
	slot = xcalloc(1, sizeof(void *));
	pthread_mutex_lock(&cache.lock);
	forget(path);
	map_put(cache.files, path, slot);
	insert(slot, &(*ret)->block);
	pthread_mutex_unlock(&cache.lock);
	return 0;
}

struct scan_pages scan_cache_path(struct scan_file *f, uint32_t column, const char *name,
                                  const struct scan_path *path)
{
	enum { ENTRY_BYTES = 128 }; /* of the map, roughly */
	autofree char *key = xasprintf("%u %s", column, name);
	const size_t n = f->segment->n_groups,
		     bytes = n * (2 * sizeof(void *) + sizeof(struct segment_page_info));
	pthread_mutex_lock(&cache.lock);
	f->paths = f->paths ? f->paths : map_new(free);
	struct scan_block **known = map_get(f->paths, key),
			  **slots = known ? known : xcalloc(1, bytes + 1);
	struct segment_page_info *zones = (struct segment_page_info *)(slots + 2 * n);
	for (uint32_t g = 0; !known && g < n; g++)
		zones[g] = scan_path_zone(path, f->segment, column, g);
	if (!known)
		map_put(f->paths, key, slots);
	pthread_mutex_unlock(&cache.lock);
	if (!known)
		scan_cache_grow(&f->block, bytes + strlen(key) + ENTRY_BYTES);
	return (struct scan_pages){ zones, slots, slots + n };
}
