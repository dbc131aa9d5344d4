#include <stdatomic.h>

#define XXH_INLINE_ALL
#include <xxhash.h>

#include "engine/common/segment/segment_priv.h"

static _Atomic size_t all_memory;
static pthread_mutex_t homes_lock = PTHREAD_MUTEX_INITIALIZER;

struct segment_dictionary *segment_dictionary_new(uint32_t entries, size_t bytes)
{
	const size_t offset_bytes = (entries + 1UL) * sizeof(uint32_t) + SEGMENT_PADDING,
		     memory = sizeof(struct segment_dictionary) + offset_bytes + bytes +
	                      SEGMENT_PADDING;
	struct segment_dictionary *d = xmalloc(memory);
	*d = (struct segment_dictionary){ .entries = entries,
		                          .offsets = (uint32_t *)(d + 1),
		                          .bytes = (char *)(d + 1) + offset_bytes,
		                          .memory = memory,
		                          .refs = 1 };
	d->offsets[0] = 0;
	all_memory += memory;
	return d;
}

void segment_dictionary_finish(struct segment_dictionary *d)
{
	const size_t bytes = d->offsets[d->entries];
	const XXH128_hash_t text = XXH3_128bits(d->bytes, bytes),
			    ends = XXH3_128bits(d->offsets + 1, d->entries * sizeof(*d->offsets));
	/* With the count in the ID, not even a collision lets a code exceed an array that was sized for the other. */
	d->id = (struct segment_digest){ text.low64 + 3 * ends.low64,
		                         (text.high64 + 3 * ends.high64) << 32 | d->entries };
	memset(d->bytes + bytes, 0, SEGMENT_PADDING);
}

struct segment_dictionary *segment_dictionary_ref(struct segment_dictionary *d)
{
	d->refs++;
	return d;
}

void segment_dictionary_release(struct segment_dictionary *d)
{
	if (!d || --d->refs)
		return;
	pthread_mutex_lock(&homes_lock);
	if (d->home)
		*d->home = NULL;
	pthread_mutex_unlock(&homes_lock);
	all_memory -= d->memory;
	free(d);
}

size_t segment_dictionary_memory(void)
{
	return all_memory;
}

struct segment_dictionary *segment_home_get(struct segment_dictionary **home)
{
	pthread_mutex_lock(&homes_lock);
	struct segment_dictionary *d = *home;
	size_t refs = d ? d->refs : 0;
	while (refs && !atomic_compare_exchange_weak(&d->refs, &refs, refs + 1))
		continue;
	pthread_mutex_unlock(&homes_lock);
	return refs ? d : NULL;
}

void segment_home_set(struct segment_dictionary **home, struct segment_dictionary *d)
{
	pthread_mutex_lock(&homes_lock);
	if (*home)
		(*home)->home = NULL;
	*home = d;
	if (d)
		d->home = home;
	pthread_mutex_unlock(&homes_lock);
}

void segment_page_share(struct segment_page *p, struct segment_dictionary *d)
{
	p->shared = segment_dictionary_ref(d);
	p->entries = d->entries;
	p->offsets = d->offsets;
	p->bytes = d->bytes;
}

void segment_page_free(void *page)
{
	if (page)
		segment_dictionary_release(((struct segment_page *)page)->shared);
	free(page);
}

/* Updates of the same word wait for each other, so a few entries are marked in bytes first. */
SEGMENT_INLINE void mark_used(unsigned width, bool nulls, struct segment_page p,
                              uint64_t *restrict used)
{
	enum { FEW = 8192 };
	bool seen[FEW];
	if (p.entries > FEW) {
		for (size_t row = 0; row < p.rows; row++) {
			const uint64_t code = segment_load(p.codes, width, row);
			used[code / 64] |= (uint64_t)(!nulls || segment_bit(p.valid, row))
			                   << code % 64;
		}
		return;
	}
	memset(seen, 0, p.entries);
	for (size_t row = 0; row < p.rows; row++) {
		bool *one = &seen[segment_load(p.codes, width, row)];
		*one = !nulls || ((int)*one | (int)segment_bit(p.valid, row));
	}
	for (size_t i = 0; i < p.entries; i++)
		used[i / 64] |= (uint64_t)seen[i] << i % 64;
}

uint64_t *segment_page_used(const struct segment_page *p)
{
	uint64_t *used = xcalloc(segment_words(p->entries), sizeof(*used));
	if (p->valid)
		SEGMENT_BY_WIDTH(p->width, mark_used, true, *p, used);
	else
		SEGMENT_BY_WIDTH(p->width, mark_used, false, *p, used);
	return used;
}

void segment_hold(struct segment_holder *h, size_t column, const struct segment_page *p)
{
	if (!p->shared)
		return;
	while (h->columns.n <= column)
		vec_push(&h->columns, NULL);
	struct segment_dictionary *before = h->columns.v[column];
	h->columns.v[column] = segment_dictionary_ref(p->shared);
	segment_dictionary_release(before);
}

void segment_holder_release(struct segment_holder *h)
{
	for (size_t i = 0; i < h->columns.n; i++)
		segment_dictionary_release(h->columns.v[i]);
	vec_free(&h->columns);
}
