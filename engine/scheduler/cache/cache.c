#include "engine/scheduler/cache/cache.h"

#include <dirent.h>
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <sys/queue.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <openssl/sha.h>

#include "engine/scheduler/cache/uncached.h"
#include "lib/base/fd.h"
#include "lib/base/log.h"
#include "lib/base/lru.h"
#include "lib/base/map.h"
#include "lib/base/vec.h"

enum {
	NAME_LEN = CACHE_DIGEST_LEN + 17, /* "digest-ranges" */
	FILE_MAX = 2 * CACHE_ROWS_BYTES,
	REFUSED_MAX = 4096,
	LEFT_FREE = 1 << 30, /* of the disk: the catalog lies there too */
};

struct item {
	char name[NAME_LEN + 1];
	struct cache_key key;
	struct cache *owner;
	TAILQ_ENTRY(item) of_digest;
};
TAILQ_HEAD(items, item);

struct cache {
	char *dir, *salt;
	pthread_mutex_t lock;
	pthread_cond_t released;
	bool loaded, closing;
	struct lru *by_name;
	struct map *
		by_digest; /* struct items, oldest first, so that a query finds what it found before */
	struct map *claims;
	uint64_t refused[REFUSED_MAX], seen[REFUSED_MAX], undeferred[REFUSED_MAX];
	struct bypass {
		uint64_t hash;
		struct cache_uncached uncached;
	} bypasses[REFUSED_MAX];
	struct cache_stats stats;
};

static void hash(struct str bytes, uint64_t ret[2])
{
	unsigned char all[SHA256_DIGEST_LENGTH];
	SHA256((const unsigned char *)bytes.p, bytes.len, all);
	memcpy(ret, all, 2 * sizeof(*ret));
}

void cache_digest(const struct cache *c, const char *what, char ret[CACHE_DIGEST_LEN + 1])
{
	uint64_t h[2];
	autofree char *salted = xasprintf("%s\n%s", c->salt, what);
	hash(str_of(salted), h);
	(void)snprintf(ret, CACHE_DIGEST_LEN + 1, "%016" PRIx64 "%016" PRIx64, h[0], h[1]);
}

/* Names hold 128 random bits, so a plain hash tells them apart as well as any. */
uint64_t cache_range(uint64_t before, const char *name)
{
	return str_hash(str_of(name), before);
}

static struct str ranges_of(const struct cache_key *key)
{
	return (struct str){ (const char *)key->ranges, key->n * sizeof(*key->ranges) };
}

static void name_of(const char *digest, struct str ranges, char ret[NAME_LEN + 1])
{
	uint64_t h[2];
	hash(ranges, h);
	(void)snprintf(ret, NAME_LEN + 1, "%.32s-%016" PRIx64, digest, h[0]);
}

/* ---- files, without the lock ---- */

static void remove_file(const struct cache *c, const char *name)
{
	autofree char *path = xasprintf("%s/%s", c->dir, name);
	(void)unlink(path);
}

static bool read_file(const struct cache *c, const char *name, struct buf *bytes,
                      struct cache_entry *ret)
{
	struct err err = ERR_INIT;
	char its[NAME_LEN + 1];
	autofree char *path = xasprintf("%s/%s", c->dir, name);
	buf_reset(bytes);
	if (fd_read_file(path, bytes, &err) < 0 ||
	    !cache_entry_decode((struct str){ bytes->p, bytes->len }, ret))
		return false;
	name_of(name, ret->ranges, its);
	return strcmp(its, name) == 0;
}

/* Not synced: a torn one fails its checksum. */
static bool write_file(const struct cache *c, const char *name, const struct buf *bytes)
{
	struct err err = ERR_INIT;
	struct statvfs disk;
	if (statvfs(c->dir, &disk) < 0 ||
	    (disk.f_bavail * disk.f_frsize < LEFT_FREE && disk.f_bavail < disk.f_blocks / 2))
		return false;
	autofree char *path = xasprintf("%s/%s", c->dir, name),
		      *temp = xasprintf("%s/new-XXXXXX", c->dir);
	_cleanup_(fd_closep) int fd = mkostemp(temp, O_CLOEXEC);
	bool written = fd >= 0 && fd_write_all(fd, bytes->p, bytes->len, &err) == 0 &&
	               rename(temp, path) == 0;
	if (!written)
		(void)unlink(temp);
	return written;
}

/* ---- the index, with the lock ---- */

static void evict(void *p)
{
	struct item *item = p;
	struct cache *c = item->owner;
	struct items *family = map_get(c->by_digest, item->key.digest);
	TAILQ_REMOVE(family, item, of_digest);
	if (TAILQ_EMPTY(family))
		(void)map_del(c->by_digest, item->key.digest);
	if (!c->closing)
		remove_file(c, item->name);
	free(item->key.ranges);
	free(item);
}

static void add(struct cache *c, const char *name, struct str ranges, size_t bytes)
{
	if (lru_get(c->by_name, name))
		return;
	struct item *item = xcalloc(1, sizeof(*item));
	memcpy(item->name, name, NAME_LEN);
	memcpy(item->key.digest, name, CACHE_DIGEST_LEN);
	item->key.n = ranges.len / sizeof(uint64_t);
	item->key.ranges = memcpy(xmalloc(ranges.len), ranges.p, ranges.len);
	item->owner = c;
	struct items *family = map_get(c->by_digest, item->key.digest);
	if (!family) {
		family = xmalloc(sizeof(*family));
		TAILQ_INIT(family);
		map_put(c->by_digest, item->key.digest, family);
	}
	TAILQ_INSERT_TAIL(family, item, of_digest);
	lru_put(c->by_name, name, item, bytes < CACHE_ENTRY_LEAST ? CACHE_ENTRY_LEAST : bytes);
	if (lru_weight(c->by_name) > (size_t)c->stats.capacity)
		lru_del(c->by_name, name);
}

struct found {
	char name[NAME_LEN + 1];
	int64_t order;
};

static int by_order(const void *a, const void *b)
{
	const struct found *x = a, *y = b;
	return x->order < y->order ? -1 : x->order > y->order;
}

static void load(struct cache *c)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(FILE_MAX);
	VEC(struct found) all = { 0 };
	struct cache_entry e;
	struct stat st;
	DIR *dir = opendir(c->dir);
	for (const struct dirent *d = dir ? readdir(dir) : NULL; d; d = readdir(dir)) {
		if (strlen(d->d_name) != NAME_LEN || fstatat(dirfd(dir), d->d_name, &st, 0) < 0) {
			remove_file(c, d->d_name);
			continue;
		}
		struct found *f = vec_more(&all);
		memcpy(f->name, d->d_name, sizeof(f->name));
		f->order = st.st_mtim.tv_sec * 1000000 + st.st_mtim.tv_nsec / 1000;
	}
	if (dir)
		(void)closedir(dir);
	if (all.n)
		qsort(all.v, all.n, sizeof(*all.v), by_order);
	for (size_t i = 0; i < all.n; i++) {
		if (read_file(c, all.v[i].name, &bytes, &e))
			add(c, all.v[i].name, e.ranges, bytes.len);
		else
			remove_file(c, all.v[i].name);
	}
	vec_free(&all);
}

static void lock_loaded(struct cache *c)
{
	pthread_mutex_lock(&c->lock);
	if (!c->loaded)
		load(c);
	c->loaded = true;
}

int cache_open(const char *dir, int64_t capacity, const char *salt, struct cache **ret,
               struct err *err)
{
	int rc = fd_mkdir_p(dir, 0700, err);
	if (rc < 0)
		return rc;
	struct cache *c = xcalloc(1, sizeof(*c));
	c->dir = xstrdup(dir);
	c->salt = xstrdup(salt);
	c->stats.capacity = capacity;
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->released, NULL);
	c->by_name = lru_new((size_t)capacity, evict);
	c->by_digest = map_new(free);
	c->claims = map_new(NULL);
	*ret = c;
	return 0;
}

void cache_close(struct cache *c)
{
	if (!c)
		return;
	c->closing = true;
	lru_free(c->by_name);
	map_free(c->by_digest);
	map_free(c->claims);
	pthread_cond_destroy(&c->released);
	pthread_mutex_destroy(&c->lock);
	free(c->dir);
	free(c->salt);
	free(c);
}

void cache_clear(struct cache *c)
{
	lock_loaded(c);
	lru_expire(c->by_name, 0);
	memset(c->refused, 0, sizeof(c->refused));
	pthread_mutex_unlock(&c->lock);
}

/* ---- finding and keeping ---- */

int cache_range_order(const void *a, const void *b)
{
	const uint64_t *x = a, *y = b;
	return *x < *y ? -1 : *x > *y;
}

/* Gives the item's scan ranges that owner, if all are wanted and have none. */
static bool take(const struct cache_key *wanted, const struct cache_key *has, int64_t *owners,
                 int64_t owner)
{
	for (int marks = 0; marks < 2; marks++) {
		for (size_t i = 0; i < has->n; i++) {
			const uint64_t *at = bsearch(&has->ranges[i], wanted->ranges, wanted->n,
			                             sizeof(*at), cache_range_order);
			if (!at || owners[at - wanted->ranges])
				return false;
			owners[at - wanted->ranges] = marks ? owner : 0;
		}
	}
	return true;
}

void cache_find(struct cache *c, const struct cache_key *wanted, bool *covered,
                struct cache_rows *rows)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(FILE_MAX);
	autofree int64_t *owners =
		xcalloc(wanted->n + 1, sizeof(*owners)); /* 1 + the place in found */
	VEC(struct found) found = { 0 };
	struct cache_entry e;
	lock_loaded(c);
	struct items *family = map_get(c->by_digest, wanted->digest);
	for (struct item *item = family ? TAILQ_FIRST(family) : NULL; item;
	     item = TAILQ_NEXT(item, of_digest)) {
		if (!take(wanted, &item->key, owners, (int64_t)found.n + 1))
			continue;
		struct found *f = vec_more(&found);
		memcpy(f->name, item->name, sizeof(f->name));
		(void)lru_get(c->by_name, item->name);
	}
	pthread_mutex_unlock(&c->lock);
	autofree bool *added = xcalloc(found.n + 1, sizeof(*added));
	for (size_t i = 0; i < found.n; i++) {
		if (!rows || read_file(c, found.v[i].name, &bytes, &e)) {
			added[i + 1] = !rows || cache_rows_add(rows, &e);
			continue;
		}
		pthread_mutex_lock(&c->lock);
		lru_del(c->by_name, found.v[i].name);
		pthread_mutex_unlock(&c->lock);
	}
	for (size_t i = 0; i < wanted->n; i++)
		covered[i] = added[owners[i]];
	vec_free(&found);
}

void cache_put(struct cache *c, const struct cache_key *key, struct str columns, struct str rows)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(FILE_MAX), old_bytes = BUF_INIT(FILE_MAX);
	struct cache_entry e = { ranges_of(key), columns, rows }, old;
	char name[NAME_LEN + 1];
	name_of(key->digest, e.ranges, name);
	bool there = read_file(c, name, &old_bytes, &old),
	     differs = there && !cache_entry_same(&e, &old);
	if (differs)
		log_error("query_cache=%s an entry differs from what was computed anew", name);
	bool written = (!there || differs) && cache_entry_encode(&e, &bytes) == 0 &&
	               write_file(c, name, &bytes);
	lock_loaded(c);
	c->stats.compared += there;
	c->stats.differed += differs;
	if (written)
		add(c, name, e.ranges, bytes.len);
	else if (differs)
		lru_del(c->by_name, name);
	pthread_mutex_unlock(&c->lock);
}

bool cache_has_entries(struct cache *c, const char *digest)
{
	lock_loaded(c);
	const bool any = map_get(c->by_digest, digest) != NULL;
	pthread_mutex_unlock(&c->lock);
	return any;
}

uint64_t *cache_ranges(struct cache *c, const char *digest, size_t *ret_n)
{
	VEC(uint64_t) all = { 0 };
	lock_loaded(c);
	struct items *family = map_get(c->by_digest, digest);
	for (struct item *item = family ? TAILQ_FIRST(family) : NULL; item;
	     item = TAILQ_NEXT(item, of_digest))
		for (size_t i = 0; i < item->key.n; i++)
			vec_push(&all, item->key.ranges[i]);
	pthread_mutex_unlock(&c->lock);
	if (all.n)
		qsort(all.v, all.n, sizeof(*all.v), cache_range_order);
	*ret_n = all.n;
	return all.v;
}

static bool is_marked(struct cache *c, uint64_t *marks, const char *digest, bool set)
{
	uint64_t h = str_hash(str_of(digest), 0);
	pthread_mutex_lock(&c->lock);
	if (set)
		marks[h % REFUSED_MAX] = h;
	bool marked = marks[h % REFUSED_MAX] == h;
	pthread_mutex_unlock(&c->lock);
	return marked;
}

void cache_refuse(struct cache *c, const char *digest)
{
	(void)is_marked(c, c->refused, digest, true);
}

bool cache_is_refused(struct cache *c, const char *digest)
{
	return is_marked(c, c->refused, digest, false);
}

/* Under the lock. It replaces the record of another digest. */
static struct cache_uncached *claim_bypass(struct cache *c, const char *digest)
{
	const uint64_t h = str_hash(str_of(digest), 0);
	struct bypass *b = &c->bypasses[h % REFUSED_MAX];
	if (b->hash != h)
		*b = (struct bypass){ .hash = h };
	return &b->uncached;
}

void cache_see(struct cache *c, const char *digest)
{
	pthread_mutex_lock(&c->lock);
	claim_bypass(c, digest)->runs = 0;
	pthread_mutex_unlock(&c->lock);
	(void)is_marked(c, c->seen, digest, true);
}

bool cache_has_seen(struct cache *c, const char *digest)
{
	return is_marked(c, c->seen, digest, false);
}

void cache_count_uncached(struct cache *c, const char *digest, double row_ms, int64_t result_rows)
{
	pthread_mutex_lock(&c->lock);
	struct cache_uncached *u = claim_bypass(c, digest);
	u->runs++;
	u->row_ms = row_ms;
	u->result_rows = result_rows;
	pthread_mutex_unlock(&c->lock);
}

void cache_begin_scan(struct cache *c, const char *digest)
{
	pthread_mutex_lock(&c->lock);
	claim_bypass(c, digest)->running++;
	pthread_mutex_unlock(&c->lock);
}

void cache_end_scan(struct cache *c, const char *digest)
{
	pthread_mutex_lock(&c->lock);
	struct cache_uncached *u = claim_bypass(c, digest);
	u->running -= u->running > 0; /* Another digest may have replaced the record. */
	pthread_mutex_unlock(&c->lock);
}

struct cache_uncached cache_uncached(struct cache *c, const char *digest)
{
	const uint64_t h = str_hash(str_of(digest), 0);
	pthread_mutex_lock(&c->lock);
	const struct bypass b = c->bypasses[h % REFUSED_MAX];
	pthread_mutex_unlock(&c->lock);
	return b.hash == h ? b.uncached : (struct cache_uncached){ 0 };
}

void cache_stop_deferring(struct cache *c, const char *digest)
{
	(void)is_marked(c, c->undeferred, digest, true);
}

bool cache_may_defer(struct cache *c, const char *digest)
{
	return !is_marked(c, c->undeferred, digest, false);
}

enum cache_claim cache_claim(struct cache *c, const struct cache_key *key)
{
	char name[NAME_LEN + 1];
	name_of(key->digest, ranges_of(key), name);
	lock_loaded(c);
	enum cache_claim is = lru_get(c->by_name, name) ? CACHE_THERE : CACHE_MINE;
	if (map_get(c->claims, name))
		is = CACHE_BUSY;
	if (is == CACHE_MINE)
		map_put(c->claims, name, c);
	pthread_mutex_unlock(&c->lock);
	return is;
}

void cache_release(struct cache *c, const struct cache_key *key)
{
	char name[NAME_LEN + 1];
	name_of(key->digest, ranges_of(key), name);
	pthread_mutex_lock(&c->lock);
	(void)map_del(c->claims, name);
	pthread_cond_broadcast(&c->released);
	pthread_mutex_unlock(&c->lock);
}

bool cache_wait(struct cache *c, const struct cache_key *key, int64_t ms)
{
	char name[NAME_LEN + 1];
	struct timespec at = clock_timespec(clock_mono_ms() + ms);
	name_of(key->digest, ranges_of(key), name);
	pthread_mutex_lock(&c->lock);
	if (map_get(c->claims, name))
		(void)pthread_cond_clockwait(&c->released, &c->lock, CLOCK_MONOTONIC, &at);
	bool claimed = map_get(c->claims, name) != NULL;
	pthread_mutex_unlock(&c->lock);
	return claimed;
}

void cache_count(struct cache *c, uint64_t lookups, uint64_t hits)
{
	pthread_mutex_lock(&c->lock);
	c->stats.lookups += lookups;
	c->stats.hits += hits;
	pthread_mutex_unlock(&c->lock);
}

struct cache_stats cache_stats(struct cache *c)
{
	if (!c)
		return (struct cache_stats){ 0 };
	pthread_mutex_lock(&c->lock);
	struct cache_stats stats = c->stats;
	stats.usage = (int64_t)lru_weight(c->by_name);
	pthread_mutex_unlock(&c->lock);
	return stats;
}
