#include "engine/executor/scan/bloom.h"

enum {
	PROBES_MAX = 16,   /* Each probe has a false positive in about one of 3,000 pages. */
	KEYS_PER_WORD = 6, /* Each key is in both halves of a filter, so it takes 21 bits. */
	ROWS_MIN = 1024,
};

struct bloom {
	size_t n;         /* 0: the page has been read in vain once */
	uint64_t words[]; /* Each half of the filter has n words. */
};

/* A false match may cost the download of a column chunk. Two independent halves have far fewer than one filter of their size. */
static uint64_t second_hash(uint64_t hash)
{
	return segment_hash_int((int64_t)hash);
}

static bool may_have(const struct bloom *b, const struct scan_predicate *p)
{
	for (size_t i = 0, n = scan_predicate_probes(p); i < n; i++) {
		const uint64_t hash = scan_predicate_hash(p, i);
		if (segment_bloom_has(b->words, b->n, hash) &&
		    segment_bloom_has(b->words + b->n, b->n, second_hash(hash)))
			return true;
	}
	return false;
}

static void add_hash(uint64_t *words, size_t n, uint64_t hash)
{
	words[segment_bloom_word(hash, n)] |= segment_bloom_bits(hash);
}

/* NULL: a filter would not serve the predicate. */
static struct scan_block **slot_of(const struct scan_predicate *p, const struct scan_cursor *c)
{
	const size_t probes = scan_predicate_probes(p);
	if (!probes || probes > PROBES_MAX || c->rows < ROWS_MIN)
		return NULL;
	const struct scan_part *part = c->part;
	const size_t at = (size_t)part->map[p->column].column * part->n_groups + c->unit->group;
	return part->map[p->column].kind != SCAN_STORED ||
	                       (part->file->indexed && part->zones[at].bloom_words)
	               ? NULL
	               : &part->file->blooms[at];
}

bool scan_bloom_may_match(const struct scan_predicate *p, struct scan_cursor *c)
{
	struct scan_block **slot = slot_of(p, c), *block = slot ? scan_cache_get(slot) : NULL;
	const struct bloom *b = block ? block->data : NULL;
	const bool may = !b || !b->n || may_have(b, p);
	scan_cache_release(block);
	return may;
}

/* The lines of a document are adjacent, and count as one key. */
static struct bloom *bloom_of(enum segment_kind kind, const struct segment_page *page)
{
	autofree uint64_t *hashes = xmalloc(page->rows * sizeof(*hashes));
	size_t n = 0;
	for (size_t row = 0; row < page->rows; row++) {
		if (segment_is_null(page, row))
			continue;
		hashes[n] = segment_hash(kind, page, row);
		n += !n || hashes[n] != hashes[n - 1];
	}
	const size_t words = n / KEYS_PER_WORD + 1;
	struct bloom *b = xcalloc(1, sizeof(*b) + 2 * words * sizeof(*b->words));
	b->n = words;
	for (size_t i = 0; i < n; i++) {
		add_hash(b->words, words, hashes[i]);
		add_hash(b->words + words, words, second_hash(hashes[i]));
	}
	return b;
}

/* Narrow codes into a small dictionary are tested nearly as fast as a filter is fetched. */
static bool is_costly(const struct segment_page *page)
{
	enum { PAGES_PER_DICTIONARY = 64, ROWS_PER_ENTRY = 16 };
	const size_t entries = page->shared ? page->entries / PAGES_PER_DICTIONARY : page->entries;
	return !page->codes || page->width >= sizeof(uint32_t) ||
	       entries > page->rows / ROWS_PER_ENTRY;
}

void scan_bloom_note_miss(const struct scan_predicate *p, struct scan_cursor *c)
{
	struct scan_block **slot = c->source->once ? NULL : slot_of(p, c);
	const struct segment_page *page =
		slot && c->pages[p->column] ? c->pages[p->column]->data : NULL;
	if (!page || !is_costly(page))
		return;
	struct scan_block *block = scan_cache_get(slot);
	const bool first = !block, built = block && ((const struct bloom *)block->data)->n;
	scan_cache_release(block);
	if (built)
		return;
	struct bloom *b = first ? xcalloc(1, sizeof(*b))
	                        : bloom_of(c->source->columns.v[p->column].type.kind, page);
	const size_t bytes = sizeof(*b) + 2 * b->n * sizeof(*b->words);
	/* It spares reading a far larger page. */
	const enum scan_priority priority = scan_cache_priority(bytes, c->source->units.n) + 1;
	scan_cache_release(scan_cache_put_as(priority, slot, b, bytes));
}
