#include "engine/executor/preagg/dictionary.h"

#include <errno.h>
#include <inttypes.h>
#include <pthread.h>

#include "engine/executor/preagg/expr.h"
#include "engine/executor/preagg/memo.h"
#include "engine/executor/scan/elements.h"
#include "lib/base/clock.h"

enum { HOMES = 4096, WAYS = 4, REFUSED_MS = 10 * 60 * 1000, AHEAD = 24 };
/* Lookups read spilled values at random, so those must not outgrow the page cache by far. */
enum { SPILL_FACTOR = 4 };
enum { CHEAP_ROWS_PER_LOOKUP = 32, MAXIMA_MIN = 4 };
enum {
	OPEN_MAX = 2
}; /* times max_bytes, for all open dictionaries: the cache cannot evict those */

struct home {          /* a dictionary's place in the cache */
	uint64_t hash; /* of its name */
	int64_t opened_ms, refused_until_ms;
	bool idle_spill; /* its dictionary had spilled when its last user left */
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

/* Evicts the least recently opened dictionary that holds spill space and has no user. */
static bool reclaim_spill(void)
{
	struct home *oldest = NULL;
	pthread_mutex_lock(&shared.lock);
	for (struct home *h = shared.homes; h < shared.homes + ARRAY_LEN(shared.homes); h++)
		if (h->idle_spill && (!oldest || h->opened_ms < oldest->opened_ms))
			oldest = h;
	struct scan_block *cached = oldest ? scan_cache_get(&oldest->slot) : NULL;
	if (oldest)
		oldest->idle_spill = false;
	if (cached && !((struct preagg_dictionary *)cached->data)->users)
		scan_cache_drop(cached);
	pthread_mutex_unlock(&shared.lock);
	scan_cache_release(cached);
	return oldest != NULL;
}

/* Under shared.lock. home: NULL for a private one. */
static struct preagg_dictionary *dictionary_new(struct home *home, const char *name,
                                                size_t max_bytes)
{
	enum { LEAST_VALUE_BYTES = 16 }; /* in its hash table */
	const size_t codes = home ? max_bytes / LEAST_VALUE_BYTES : 0;
	struct preagg_dictionary *d = xmalloc(sizeof(*d));
	*d = (struct preagg_dictionary){
		.name = xstrdup(name),
		.id = ++shared.last_id,
		.max_bytes = max_bytes,
		.home = home,
		.values = preagg_values_new(codes > PREAGG_CODES_USUAL ? codes : PREAGG_CODES_USUAL)
	};
	d->values->spill_from = max_bytes / SPILL_FACTOR;
	d->values->spill_max = max_bytes * SPILL_FACTOR;
	preagg_spill_set_reclaim(reclaim_spill);
	pthread_rwlock_init(&d->lock, NULL);
	d->block = scan_cache_put_as(SCAN_COSTLY, home ? &home->slot : NULL, d, d->values->bytes);
	d->block->free_data = dictionary_free;
	return d;
}

static struct preagg_dictionary *open_at(struct home *home, const char *name, size_t max_bytes)
{
	struct scan_block *cached = scan_cache_get(&home->slot);
	struct preagg_dictionary *d = cached ? cached->data : NULL;
	if (d && strcmp(d->name, name) == 0)
		return d;
	scan_cache_release(cached);
	return dictionary_new(home, name, max_bytes);
}

struct preagg_dictionary *preagg_dictionary_private(size_t max_bytes)
{
	pthread_mutex_lock(&shared.lock);
	struct preagg_dictionary *d = dictionary_new(NULL, "", max_bytes);
	d->users = 1;
	pthread_mutex_unlock(&shared.lock);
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
	if (--d->users == 0) {
		shared.open_bytes -= d->bytes;
		if (d->home)
			d->home->idle_spill |= d->values->spill.bytes > 0;
	}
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
	if (d->home)
		d->home->refused_until_ms = clock_mono_ms() + REFUSED_MS;
	scan_cache_drop(d->block);
	pthread_mutex_unlock(&shared.lock);
}

struct encoding { /* of one page */
	const struct segment_page *page;
	size_t n, number_bytes;
	uint32_t
		items[SEGMENT_GROUP_ROWS]; /* the n entries to look up; rows in a page of numbers */
	uint64_t hashes[SEGMENT_GROUP_ROWS + AHEAD];
	uint32_t codes[SEGMENT_GROUP_ROWS]; /* of the items */
	uint32_t rows[SEGMENT_GROUP_ROWS];  /* the result */
};

static struct encoding *encoding_new(const struct segment_page *page,
                                     const struct scan_column *about)
{
	struct encoding *e = xmalloc(sizeof(*e));
	e->page = page;
	e->number_bytes = about->type.kind == SEGMENT_WIDE ? sizeof(__int128) : sizeof(int64_t);
	return e;
}

SEGMENT_INLINE struct str value_at(const struct encoding *e, size_t i, __int128 *number)
{
	if (e->page->offsets)
		return segment_entry(e->page, e->items[i]);
	*number = segment_int(e->page, e->items[i]);
	return (struct str){ (const char *)number, e->number_bytes };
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
		e->codes[i] = preagg_values_find(d->values, value_at(e, i, &number), e->hashes[i]);
		all &= e->codes[i] != 0;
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
		if (e->codes[i])
			continue;
		preagg_values_prefetch(d->values, e->hashes[i + AHEAD]);
		e->codes[i] = preagg_values_add(d->values, value_at(e, i, &number), e->hashes[i]);
		fits = e->codes[i] && d->values->bytes <= d->max_bytes;
	}
	size_t added = d->values->bytes - before;
	pthread_rwlock_unlock(&d->lock);
	if (!fits)
		refuse(d);
	return account(d, added) && fits;
}

uint32_t preagg_dictionary_size(struct preagg_dictionary *d)
{
	pthread_rwlock_rdlock(&d->lock);
	const uint32_t n = d->values->n;
	pthread_rwlock_unlock(&d->lock);
	return n;
}

uint32_t preagg_dictionary_add(struct preagg_dictionary *d, struct str member)
{
	pthread_rwlock_wrlock(&d->lock);
	const size_t before = d->values->bytes;
	const uint32_t code = before <= d->max_bytes ? preagg_values_add(d->values, member,
	                                                                 segment_hash_bytes(member))
	                                             : 0;
	const size_t added = d->values->bytes - before;
	pthread_rwlock_unlock(&d->lock);
	return !added || account(d, added) ? code : 0;
}

static bool encode_items(struct preagg_dictionary *d, struct encoding *e)
{
	return find_values(d, e) || add_values(d, e);
}

/* Numbers, or strings without codes. A run of equal values is looked up once. */
static bool encode_rows(struct preagg_dictionary *d, struct encoding *e)
{
	const struct segment_page p = *e->page;
	uint32_t n = 0, last = 0;
	for (uint32_t row = 0; row < p.rows; row++) {
		e->rows[row] = 0;
		if (segment_is_null(&p, row))
			continue;
		e->items[n] = row;
		n += !n ||
		     !(p.offsets ? segment_equal(segment_entry(&p, row), segment_entry(&p, last))
		                 : segment_int(&p, row) == segment_int(&p, last));
		e->rows[row] = n - 1;
		last = row;
	}
	e->n = n;
	if (!encode_items(d, e))
		return false;
	for (size_t row = 0; n && row < p.rows; row++)
		e->rows[row] = e->codes[e->rows[row]];
	return true;
}

/* Other threads may be filling the map. */
SEGMENT_INLINE void translate(unsigned width, struct segment_page p, const uint32_t *map,
                              uint32_t *restrict out)
{
#pragma GCC unroll 8
	for (size_t row = 0; row < p.rows; row++)
		out[row] =
			__atomic_load_n(&map[segment_load(p.codes, width, row)], __ATOMIC_ACQUIRE);
}

static bool encode_entries(struct preagg_dictionary *d, struct encoding *e)
{
	for (e->n = 0; e->n < e->page->entries; e->n++)
		e->items[e->n] = (uint32_t)e->n;
	if (!encode_items(d, e))
		return false;
	SEGMENT_BY_WIDTH(e->page->width, translate, *e->page, e->codes, e->rows);
	return true;
}

/* Lists the rows without a code, and makes their distinct entries the items. */
static size_t list_missing(struct encoding *e, uint16_t *restrict missing)
{
	const struct segment_page p = *e->page;
	uint64_t mask[SEGMENT_GROUP_WORDS];
	scan_mask_fill(mask, p.rows);
	memset(e->rows + p.rows, 0, -p.rows % 64 * sizeof(*e->rows));
	scan_kernels()->range(&(struct segment_page){ .rows = p.rows,
	                                              .width = sizeof(*e->rows),
	                                              .codes = e->rows },
	                      0, 0, mask);
	const size_t n = scan_kernels()->select(mask, segment_words(p.rows), missing);
	autofree uint64_t *listed = xcalloc(n ? segment_words(p.entries) : 1, sizeof(*listed));
	size_t items = 0;
	for (size_t i = 0; i < n; i++) {
		const uint32_t entry = e->items[items] =
			(uint32_t)segment_load(p.codes, p.width, missing[i]);
		items += !segment_bit(listed, entry);
		segment_set_bit(listed, entry);
	}
	e->n = items;
	return n;
}

/* An entry is looked up for the first page that has it. Its code then stays in the block cache, apart from the pages. */
static bool encode_shared(struct preagg_dictionary *d, struct encoding *e)
{
	const struct segment_page p = *e->page;
	uint16_t missing[SEGMENT_GROUP_ROWS + 8];
	uint32_t *map = NULL;
	struct scan_block *block = preagg_memo_open(d->id, p.shared->id, p.entries, &map);
	SEGMENT_BY_WIDTH(p.width, translate, p, map, e->rows);
	const size_t n = list_missing(e, missing);
	const bool fits = !n || encode_items(d, e);
	for (size_t i = 0; fits && i < e->n; i++)
		__atomic_store_n(&map[e->items[i]], e->codes[i], __ATOMIC_RELEASE);
	for (size_t i = 0; i < n; i++)
		e->rows[missing[i]] = __atomic_load_n(
			&map[segment_load(p.codes, p.width, missing[i])], __ATOMIC_RELAXED);
	scan_cache_release(block);
	return fits;
}

SEGMENT_INLINE void narrow(unsigned width, const uint32_t *codes, size_t n, void *restrict out)
{
	for (size_t row = 0; row < n; row++)
		segment_store(out, width, row, codes[row]);
}

SEGMENT_INLINE struct preagg_codes *pack(const uint32_t *codes, size_t n, uint64_t id)
{
	uint32_t max = 0;
	for (size_t row = 0; row < n; row++)
		max = codes[row] > max ? codes[row] : max;
	const unsigned width = segment_width_of(max);
	struct preagg_codes *out = xmalloc(sizeof(*out) + 64 * segment_words(n) * width);
	*out = (struct preagg_codes){ id, width, max };
	memset(out->codes + n * width, 0, -n % 64 * width);
	SEGMENT_BY_WIDTH(width, narrow, codes, n, out->codes);
	return out;
}

PREAGG_FAST static struct preagg_codes *pack_fast(const uint32_t *codes, size_t n, uint64_t id)
{
	return pack(codes, n, id);
}

static struct scan_block **slot_of(const struct scan_cursor *c, size_t column)
{
	return &scan_part_pages(c->part, column).codes[c->unit->group];
}

/* By row group of the cursor's file. The address of its slots tells the column from the file's others. */
static struct scan_block *open_maxima(const struct preagg_dictionary *d,
                                      const struct scan_cursor *c, size_t column, uint32_t **ret)
{
	const struct segment_digest subject = { segment_hash_int((int64_t)c->part->file->serial),
		                                (uintptr_t)scan_part_pages(c->part, column).codes };
	return c->part->n_groups < MAXIMA_MIN
	               ? NULL
	               : preagg_memo_open(d->id, subject, c->part->n_groups, ret);
}

uint32_t preagg_dictionary_max(const struct preagg_dictionary *d, const struct scan_cursor *c,
                               size_t column)
{
	uint32_t *maxima = NULL;
	struct scan_block *block = scan_cache_get(slot_of(c, column));
	const struct preagg_codes *page = block ? block->data : NULL;
	if (!block)
		block = open_maxima(d, c, column, &maxima);
	const uint32_t max = maxima ? __atomic_load_n(&maxima[c->unit->group], __ATOMIC_ACQUIRE)
	                     : page && page->dictionary == d->id ? page->max
	                                                         : 0;
	scan_cache_release(block);
	return max;
}

uint32_t preagg_dictionary_max_of_all(const struct preagg_dictionary *d, struct scan_source *s,
                                      size_t column)
{
	_cleanup_(scan_cursor_freep) struct scan_cursor *c = scan_cursor_new(s);
	struct scan_block *block = NULL;
	uint32_t *maxima = NULL, all = 0, max = 1;
	for (const struct scan_unit *u = s->units.v; max && u != vec_end(&s->units); u++) {
		scan_cursor_point(c, u);
		if (u == s->units.v || u->part != u[-1].part) {
			scan_cache_release(block);
			block = open_maxima(d, c, column, &maxima);
		}
		max = block ? __atomic_load_n(&maxima[u->group], __ATOMIC_ACQUIRE)
		            : preagg_dictionary_max(d, c, column);
		all = max > all ? max : all;
	}
	scan_cache_release(block);
	return max ? all : 0;
}

static void note_max(const struct preagg_dictionary *d, const struct scan_cursor *c, size_t column,
                     uint32_t max)
{
	uint32_t *maxima = NULL;
	struct scan_block *block = open_maxima(d, c, column, &maxima);
	if (maxima)
		__atomic_store_n(&maxima[c->unit->group], max, __ATOMIC_RELEASE);
	scan_cache_release(block);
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
	autofree struct encoding *e = encoding_new(page, &c->source->columns.v[column]);
	if (!(page->shared                   ? encode_shared
	      : page->offsets && page->codes ? encode_entries
	                                     : encode_rows)(d, e))
		return too_large(c, column);
	preagg_clear_nulls(page, e->rows);
	struct preagg_codes *codes = scan_kernels() == &scan_kernels_portable
	                                     ? pack(e->rows, page->rows, d->id)
	                                     : pack_fast(e->rows, page->rows, d->id);
	const size_t bytes = sizeof(*codes) + (size_t)page->rows * codes->width;
	note_max(d, c, column, codes->max);
	const bool cheap = page->shared || e->n < page->rows / CHEAP_ROWS_PER_LOOKUP;
	const enum scan_priority priority = scan_cache_priority(bytes, c->source->units.n);
	return scan_cache_put_as(cheap ? priority : priority + 1, slot_of(c, column), codes, bytes);
}

uint32_t preagg_dictionary_rows(struct preagg_dictionary *d, struct scan_cursor *c, size_t column,
                                const uint16_t *rows, size_t n, uint32_t *codes)
{
	autofree struct segment_page *few = n ? scan_cursor_rows(c, column, rows, n) : NULL;
	const struct segment_page *p = few ? few : scan_cursor_page(c, column);
	if (!p)
		return 0;
	autofree struct encoding *e = encoding_new(p, &c->source->columns.v[column]);
	const bool coded = p->offsets && p->codes;
	uint32_t max = 0;
	e->n = 0;
	for (size_t i = 0; i < n; i++) {
		const uint32_t row = few ? (uint32_t)i : rows[i];
		e->items[e->n] = coded ? (uint32_t)segment_load(p->codes, p->width, row) : row;
		e->n += !segment_is_null(p, row);
	}
	for (size_t i = 0; p->offsets && i < e->n; i++) /* Scattered values miss the caches. */
		__builtin_prefetch(p->bytes + p->offsets[e->items[i]]);
	if (!encode_items(d, e)) {
		(void)too_large(c, column);
		return 0;
	}
	for (size_t i = 0, item = 0; i < n; i++) {
		const uint32_t code = codes[rows[i]] =
			segment_is_null(p, few ? i : rows[i]) ? 0 : e->codes[item++];
		max = code > max ? code : max;
	}
	return max;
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
	uint32_t *codes = (uint32_t *)(void *)out->codes, at = page->rows + 1, max = 0;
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
			max = codes[at] > max ? codes[at] : max;
			fits = (codes[at] || !one.p) && d->values->bytes <= d->max_bytes;
		}
	}
	codes[page->rows] = at;
	*out = (struct preagg_codes){ d->id, sizeof(uint32_t), max };
	const size_t added = d->values->bytes - before;
	pthread_rwlock_unlock(&d->lock);
	if (!fits)
		refuse(d);
	/* A damaged array has fewer elements than it claims. DuckDB's scan then reports it. */
	if (!account(d, added) || !fits || at != n)
		return too_large(c, column);
	return scan_cache_put(slot_of(c, column), TAKE_PTR(out), bytes);
}
