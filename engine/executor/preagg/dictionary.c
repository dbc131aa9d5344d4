#include "engine/executor/preagg/dictionary.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>

#include "engine/executor/scan/elements.h"
#include "lib/base/clock.h"

enum { HOMES = 4096, WAYS = 4, REFUSED_MS = 10 * 60 * 1000, AHEAD = 24 };
enum {
	OPEN_MAX = 2
}; /* times max_bytes, for all open dictionaries: the cache cannot evict those */

struct home {          /* a dictionary's place in the cache */
	uint64_t hash; /* of its name */
	int64_t opened_ms, refused_until_ms;
	struct scan_block *slot;
};

struct preagg_dictionary {
	char *name;
	uint64_t id;
	size_t max_bytes;
	size_t users;         /* under shared.lock */
	_Atomic size_t bytes; /* changes only while it has users */
	struct home *home;
	struct scan_block *block;
	pthread_rwlock_t lock; /* of the values */
	struct preagg_values *values;
};

static struct {
	pthread_mutex_t lock;
	uint64_t last_id;
	_Atomic size_t open_bytes; /* of the dictionaries that have users */
	struct home homes[HOMES + WAYS];
} shared = { .lock = PTHREAD_MUTEX_INITIALIZER };

static void dictionary_free(void *data)
{
	struct preagg_dictionary *d = data;
	preagg_values_free(d->values);
	pthread_rwlock_destroy(&d->lock);
	free(d->name);
	free(d);
}

static struct home *home_of(uint64_t hash)
{
	struct home *first = &shared.homes[hash % HOMES], *oldest = first;
	for (struct home *h = first; h < first + WAYS; h++) {
		if (h->hash == hash)
			return h;
		oldest = h->opened_ms < oldest->opened_ms ? h : oldest;
	}
	oldest->hash = hash;
	oldest->refused_until_ms = 0;
	return oldest;
}

static struct preagg_dictionary *open_at(struct home *home, const char *name, size_t max_bytes)
{
	struct scan_block *cached = scan_cache_get(&home->slot);
	struct preagg_dictionary *d = cached ? cached->data : NULL;
	if (d && strcmp(d->name, name) == 0)
		return d;
	scan_cache_release(cached);
	d = xmalloc(sizeof(*d));
	*d = (struct preagg_dictionary){ .name = xstrdup(name),
		                         .id = ++shared.last_id,
		                         .max_bytes = max_bytes,
		                         .home = home,
		                         .values = preagg_values_new() };
	pthread_rwlock_init(&d->lock, NULL);
	d->block = scan_cache_put(&home->slot, d, d->values->bytes);
	d->block->free_data = dictionary_free;
	return d;
}

struct preagg_dictionary *preagg_dictionary_open(int64_t table, const struct scan_column *column,
                                                 size_t max_bytes)
{
	autofree char *name =
		xasprintf("%" PRId64 " %s %s", table, column->type_name, column->name);
	pthread_mutex_lock(&shared.lock);
	struct home *home = home_of(segment_hash_bytes(str_of(name)));
	home->opened_ms = clock_mono_ms();
	struct preagg_dictionary *d =
		home->opened_ms < home->refused_until_ms ? NULL : open_at(home, name, max_bytes);
	if (d && !d->users && shared.open_bytes + d->bytes > OPEN_MAX * max_bytes) {
		scan_cache_release(d->block);
		d = NULL;
	}
	if (d && d->users++ == 0)
		shared.open_bytes += d->bytes;
	pthread_mutex_unlock(&shared.lock);
	return d;
}

void preagg_dictionary_close(struct preagg_dictionary *d)
{
	if (!d)
		return;
	pthread_mutex_lock(&shared.lock);
	if (--d->users == 0)
		shared.open_bytes -= d->bytes;
	pthread_mutex_unlock(&shared.lock);
	scan_cache_release(d->block);
}

const struct preagg_values *preagg_dictionary_values(const struct preagg_dictionary *d)
{
	return d->values;
}

uint64_t preagg_dictionary_id(const struct preagg_dictionary *d)
{
	return d->id;
}

static void refuse(struct preagg_dictionary *d)
{
	pthread_mutex_lock(&shared.lock);
	d->home->refused_until_ms = clock_mono_ms() + REFUSED_MS;
	scan_cache_drop(d->block);
	pthread_mutex_unlock(&shared.lock);
}

struct encoding { /* of one page: its dictionary entries, or its rows */
	const struct segment_page *page;
	size_t n, number_bytes;
	uint64_t hashes[SEGMENT_GROUP_ROWS + AHEAD];
	uint32_t codes[SEGMENT_GROUP_ROWS];
};

SEGMENT_INLINE struct str value_at(const struct encoding *e, size_t i, __int128 *number)
{
	if (e->page->offsets)
		return segment_entry(e->page, i);
	*number = segment_int(e->page, i);
	return (struct str){ (const char *)number, e->number_bytes };
}

SEGMENT_INLINE bool is_absent(const struct encoding *e, size_t i)
{
	return !(e->page->offsets && e->page->codes) && segment_is_null(e->page, i);
}

/* Known values need only the read lock. Returns whether all are known. */
static bool find_values(struct preagg_dictionary *d, struct encoding *e)
{
	__int128 number;
	bool all = true;
	for (size_t i = 0; i < e->n + AHEAD; i++)
		e->hashes[i] = i < e->n ? segment_hash_bytes(value_at(e, i, &number)) : 0;
	pthread_rwlock_rdlock(&d->lock);
	for (size_t i = 0; i < e->n; i++) {
		preagg_values_prefetch(d->values, e->hashes[i + AHEAD]);
		preagg_values_expect(d->values,
		                     preagg_values_guess(d->values, e->hashes[i + AHEAD / 4]),
		                     preagg_values_guess(d->values, e->hashes[i + AHEAD / 2]));
		e->codes[i] = is_absent(e, i)
		                      ? 0
		                      : preagg_values_find(d->values, value_at(e, i, &number),
		                                           e->hashes[i]);
		all &= e->codes[i] || is_absent(e, i);
	}
	pthread_rwlock_unlock(&d->lock);
	return all;
}

/* Returns whether the open dictionaries are still within their limit. */
static bool account(struct preagg_dictionary *d, size_t added)
{
	scan_cache_grow(d->block, added);
	d->bytes += added;
	return (shared.open_bytes += added) <= OPEN_MAX * d->max_bytes;
}

static bool add_values(struct preagg_dictionary *d, struct encoding *e)
{
	__int128 number;
	bool fits = true;
	pthread_rwlock_wrlock(&d->lock);
	size_t before = d->values->bytes;
	for (size_t i = 0; fits && i < e->n; i++) {
		if (e->codes[i] || is_absent(e, i))
			continue;
		e->codes[i] = preagg_values_add(d->values, value_at(e, i, &number), e->hashes[i]);
		fits = e->codes[i] && d->values->bytes <= d->max_bytes;
	}
	size_t added = d->values->bytes - before;
	pthread_rwlock_unlock(&d->lock);
	if (!fits)
		refuse(d);
	return account(d, added) && fits;
}

static struct preagg_codes *pack(const struct encoding *e, uint64_t id, size_t *ret_bytes)
{
	const struct segment_page *p = e->page;
	uint32_t max = 0;
	for (size_t i = 0; i < e->n; i++)
		max = e->codes[i] > max ? e->codes[i] : max;
	unsigned width = max <= UINT8_MAX ? 1 : max <= UINT16_MAX ? 2 : 4;
	*ret_bytes = sizeof(struct preagg_codes) + (size_t)p->rows * width;
	struct preagg_codes *out = xmalloc(*ret_bytes);
	*out = (struct preagg_codes){ id, width, max };
	for (size_t row = 0; row < p->rows; row++) {
		size_t at = p->offsets && p->codes ? segment_load(p->codes, p->width, row) : row;
		segment_store(out->codes, width, row, segment_is_null(p, row) ? 0 : e->codes[at]);
	}
	return out;
}

static struct scan_block **slot_of(const struct scan_cursor *c, size_t column)
{
	return &scan_part_pages(c->part, column).codes[c->unit->group];
}

/* The page that is to be encoded; NULL if *ret has its codes already, or after a failure. */
static const struct segment_page *uncoded_page(const struct preagg_dictionary *d,
                                               struct scan_cursor *c, size_t column,
                                               struct scan_block **ret)
{
	*ret = scan_cache_get(slot_of(c, column));
	if (*ret && ((struct preagg_codes *)(*ret)->data)->dictionary == d->id)
		return NULL;
	scan_cache_release(TAKE_PTR(*ret));
	c->reader.once = true; /* the codes take its place in the cache */
	const struct segment_page *page = scan_cursor_page(c, column);
	c->reader.once = c->source->once;
	return page;
}

static struct scan_block *too_large(struct scan_cursor *c, size_t column)
{
	(void)err_set(&c->reader.err, -E2BIG, "the dictionary of '%s' exceeds its memory",
	              c->source->columns.v[column].name);
	return NULL;
}

struct scan_block *preagg_dictionary_page(struct preagg_dictionary *d, struct scan_cursor *c,
                                          size_t column)
{
	struct scan_block *cached = NULL;
	const struct segment_page *page = uncoded_page(d, c, column, &cached);
	if (!page)
		return cached;
	const struct scan_column *about = &c->source->columns.v[column];
	autofree struct encoding *e = xmalloc(sizeof(*e));
	e->page = page;
	e->n = page->offsets ? page->entries : page->rows;
	e->number_bytes = about->type.kind == SEGMENT_WIDE ? sizeof(__int128) : sizeof(int64_t);
	if (!find_values(d, e) && !add_values(d, e))
		return too_large(c, column);
	size_t bytes;
	struct preagg_codes *codes = pack(e, d->id, &bytes);
	return scan_cache_put(slot_of(c, column), codes, bytes);
}

/* Under the write lock. 0: NULL, or the set is full. */
static uint32_t add_element(struct preagg_dictionary *d, struct str value, unsigned width)
{
	const int64_t number = value.p && width ? segment_load_signed(width, value.p) : 0;
	const struct str member =
		width ? (struct str){ (const char *)&number, sizeof(number) } : value;
	return value.p ? preagg_values_add(d->values, member, segment_hash_bytes(member)) : 0;
}

/* 0 after a failure. Each position in the arrays takes a pass, which a few long ones would leave nearly empty. */
static size_t count_codes(struct scan_cursor *c, const struct segment_page *page, unsigned width)
{
	enum { ROWS_PER_PASS = 64, FEW_PASSES = 256 };
	size_t n = (size_t)page->rows + 1, longest = 0;
	for (size_t row = 0; row < page->rows; row++) {
		const size_t len =
			segment_is_null(page, row)
				? 0
				: scan_elements_of(segment_string(page, row), width).left;
		longest = len > longest ? len : longest;
		n += len;
	}
	if (longest <= FEW_PASSES + n / ROWS_PER_PASS)
		return n;
	(void)err_set(&c->reader.err, -E2BIG, "a few arrays are much longer than the others");
	return 0;
}

struct scan_block *preagg_dictionary_elements(struct preagg_dictionary *d, struct scan_cursor *c,
                                              size_t column, unsigned width)
{
	struct scan_block *cached = NULL;
	const struct segment_page *page = uncoded_page(d, c, column, &cached);
	if (!page)
		return cached;
	const size_t n = count_codes(c, page, width);
	if (!n)
		return NULL;
	if (n > d->max_bytes / sizeof(uint32_t) || n > UINT32_MAX)
		return too_large(c, column);
	const size_t bytes = sizeof(struct preagg_codes) + n * sizeof(uint32_t);
	autofree struct preagg_codes *out = xmalloc(bytes);
	uint32_t *codes = (uint32_t *)(void *)out->codes, at = page->rows + 1;
	bool fits = true;
	pthread_rwlock_wrlock(&d->lock);
	const size_t before = d->values->bytes;
	for (size_t row = 0; fits && row < page->rows; row++) {
		struct scan_elements e = { 0 };
		if (!segment_is_null(page, row))
			e = scan_elements_of(segment_string(page, row), width);
		codes[row] = at;
		for (struct str one; fits && scan_elements_next(&e, &one); at++) {
			codes[at] = add_element(d, one, width);
			fits = (codes[at] || !one.p) && d->values->bytes <= d->max_bytes;
		}
	}
	codes[page->rows] = at;
	*out = (struct preagg_codes){ d->id, sizeof(uint32_t), d->values->n };
	const size_t added = d->values->bytes - before;
	pthread_rwlock_unlock(&d->lock);
	if (!fits)
		refuse(d);
	/* A damaged array has fewer elements than it claims. DuckDB's scan then reports it. */
	if (!account(d, added) || !fits || at != n)
		return too_large(c, column);
	return scan_cache_put(slot_of(c, column), TAKE_PTR(out), bytes);
}
