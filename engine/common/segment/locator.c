#include "engine/common/segment/locator.h"

#include <stdatomic.h>
#include <sys/param.h>

#include "engine/common/segment/segment_priv.h"
#include "lib/base/crc.h"

enum { BLOCK = 4096, MARK_ENTRIES = 256 };
enum {
	NEAR_ROWS = 64, /* Rows within this distance mostly share their reads. */
	/* Once small reads have cost so many large ones, the page is read whole, and may enter the block cache. */
	WHOLE_READS = 4,
	WHOLE_BYTES_MIN = 8 * BLOCK,
};

struct array { /* A packed array. */
	uint32_t at;
	unsigned bits;
};

struct locator { /* The locator of a page or a shared dictionary. */
	struct array codes, lengths;
	uint32_t text_at, entries, bytes;
	uint32_t dictionary; /* The number of the page's shared dictionary. */
	_Atomic size_t spent;
	uint32_t *marks; /* the bytes of text before every MARK_ENTRIES-th entry */
	uint32_t sums[]; /* the checksum of the first i blocks */
};

struct segment_locators {
	uint32_t groups;
	size_t read_bytes;
	_Atomic size_t growth;
	struct locator *_Atomic slots[]; /* of the pages, then of at most as many dictionaries */
};

struct segment_locators *segment_locators_new(uint32_t groups, size_t read_bytes)
{
	const size_t bytes = sizeof(struct segment_locators) + 2 * sizeof(void *) * groups;
	struct segment_locators *l = xcalloc(1, bytes);
	l->groups = groups;
	l->read_bytes = read_bytes;
	l->growth = bytes;
	return l;
}

void segment_locators_free(struct segment_locators *l)
{
	for (size_t i = 0; i < 2 * (size_t)l->groups; i++)
		free(l->slots[i]);
	free(l);
}

size_t segment_locators_growth(struct segment_locators *l)
{
	return l->growth ? atomic_exchange(&l->growth, 0) : 0;
}

/* ---- computing a locator ---- */

/* The eight bytes at the position are readable. */
SEGMENT_INLINE uint64_t bits_at(const char *bytes, size_t bit, unsigned bits)
{
	uint64_t word;
	memcpy(&word, bytes + bit / 8, sizeof(word));
	return bits == 64 ? word : word >> bit % 8 & ((1ULL << bits) - 1);
}

static uint64_t sum_of(const char *bytes, size_t first_bit, unsigned bits, size_t n)
{
	uint64_t sum = 0;
	for (size_t i = 0; i < n; i++)
		sum += bits_at(bytes, first_bit + i * bits, bits);
	return sum;
}

static bool take_array(const char *stored, struct str *in, size_t n, unsigned bits_max,
                       struct array *ret)
{
	struct segment_packed packed;
	if (!segment_take_packed(in, n, bits_max, &packed))
		return false;
	*ret = (struct array){ (uint32_t)(packed.p - stored), packed.bits };
	return true;
}

/* Returns false if the lengths do not add up to text_bytes. */
static bool fill_marks(struct locator *l, const char *stored, size_t text_bytes)
{
	uint64_t total = 0;
	for (size_t i = 0; i < l->entries; i += MARK_ENTRIES) {
		l->marks[i / MARK_ENTRIES] = (uint32_t)total;
		total += sum_of(stored + l->lengths.at, i * l->lengths.bits, l->lengths.bits,
		                MIN(l->entries - i, (size_t)MARK_ENTRIES));
	}
	return total == text_bytes;
}

/* Completes the layout and puts it in the slot, unless the bytes are damaged or another thread was faster. */
static void add_locator(struct segment_locators *all, size_t slot, const struct locator *layout,
                        const char *stored, size_t text_bytes, uint32_t crc)
{
	const size_t blocks = howmany(layout->bytes, (size_t)BLOCK),
		     numbers = blocks + 1 + howmany(layout->entries, (size_t)MARK_ENTRIES),
		     memory = sizeof(*layout) + numbers * sizeof(uint32_t);
	struct locator *l = memcpy(xmalloc(memory), layout, sizeof(*l)), *none = NULL;
	l->marks = l->sums + blocks + 1;
	l->sums[0] = 0;
	for (size_t i = 0; i < blocks; i++)
		l->sums[i + 1] = crc32c(l->sums[i], stored + i * BLOCK,
		                        MIN(l->bytes - i * BLOCK, (size_t)BLOCK));
	if (l->sums[blocks] == crc && fill_marks(l, stored, text_bytes) &&
	    atomic_compare_exchange_strong(&all->slots[slot], &none, l))
		all->growth += memory;
	else
		free(l);
}

static bool has_text(const struct segment_page_info *info)
{
	return info->encoding == SEGMENT_PLAIN || info->encoding == SEGMENT_DICTIONARY;
}

/* Returns true if reading this many separate rows is possible, and costs less than reading the page. */
static bool pays(const struct segment_locators *l, const struct segment_page_info *info,
                 size_t rows)
{
	const size_t reads = (size_t)(info->nulls > 0) + (info->encoding != SEGMENT_PLAIN) +
	                     (has_text(info) ? 2 : 0);
	return info->codec == SEGMENT_RAW && info->encoding != SEGMENT_DELTA && !info->fields &&
	       rows * reads * l->read_bytes <= info->stored_bytes;
}

void segment_locate_page(struct segment_locators *l, uint32_t group,
                         const struct segment_page_info *info, uint32_t rows, const char *stored)
{
	struct locator layout = { .bytes = info->stored_bytes,
		                  .entries = has_text(info) ? info->entries : 0 };
	struct str in = { stored, info->stored_bytes };
	if (group >= l->groups || !pays(l, info, 1) ||
	    !segment_take(&in, NULL, info->nulls ? (rows + 7) / 8 : 0) ||
	    (info->encoding != SEGMENT_PLAIN &&
	     !take_array(stored, &in, rows, 64, &layout.codes)) ||
	    (has_text(info) && !take_array(stored, &in, info->entries, 31, &layout.lengths)) ||
	    (info->encoding == SEGMENT_SHARED &&
	     !segment_take(&in, &layout.dictionary, sizeof(layout.dictionary))))
		return;
	layout.text_at = (uint32_t)(in.p - stored);
	add_locator(l, group, &layout, stored, in.len, info->crc);
}

void segment_locate_dictionary(struct segment_locators *l, uint32_t number,
                               const struct segment_dictionary_info *info, const char *stored)
{
	if (number >= l->groups || info->codec != SEGMENT_RAW)
		return;
	struct locator layout = { .bytes = info->stored_bytes, .entries = info->entries };
	struct str in = { stored + info->text_bytes, info->stored_bytes - info->text_bytes };
	if (take_array(stored, &in, info->entries, 31, &layout.lengths) && !in.len)
		add_locator(l, (size_t)l->groups + number, &layout, stored, info->text_bytes,
		            info->crc);
}

/* ---- reading rows ---- */

enum part { WHOLE, VALIDITY, CODES, LENGTHS, TEXT, PARTS };

struct stored { /* a page or a shared dictionary, and what has been read of it */
	int fd;
	size_t read_bytes;
	uint64_t offset;
	struct locator *locator;
	struct window {
		char *bytes; /* The verified bytes, followed by SEGMENT_PADDING zeros. */
		size_t at, end;
	} windows[PARTS];
	bool failed;
};

static void stored_release(struct stored *s)
{
	for (size_t i = 0; i < PARTS; i++)
		free(s->windows[i].bytes);
}

static bool read_window(struct stored *s, enum part part, size_t at, size_t end)
{
	struct window *w = &s->windows[part];
	free(w->bytes);
	*w = (struct window){ xmalloc(end - at + SEGMENT_PADDING), at, end };
	memset(w->bytes + (end - at), 0, SEGMENT_PADDING);
	return segment_read_at(s->fd, s->offset + at, w->bytes, end - at, NULL) == 0;
}

static bool read_whole(struct stored *s, size_t len, uint32_t crc)
{
	struct window *w = &s->windows[WHOLE];
	(void)segment_read_checked(s->fd, s->offset, len, crc, 0, &w->bytes, NULL);
	w->end = w->bytes ? len : 0;
	return w->bytes != NULL;
}

/* Counts a small read. Returns false once such reads have cost enough to justify reading the whole page. */
static bool spend(struct locator *l, size_t bytes)
{
	if ((l->spent += bytes) <= WHOLE_READS * MAX((size_t)l->bytes, (size_t)WHOLE_BYTES_MIN))
		return true;
	l->spent = 0;
	return false;
}

/* Returns the bytes from `at` on, which the locator must cover, or NULL if `s` has failed. They are valid until the next call for this
 * part. */
static const char *fetch(struct stored *s, enum part part, size_t at, size_t len)
{
	static const char nothing[SEGMENT_PADDING];
	if (s->failed || !len)
		return s->failed ? NULL : nothing;
	for (const struct window *w = s->windows; w < s->windows + PARTS; w++)
		if (at >= w->at && at + len <= w->end)
			return w->bytes + (at - w->at);
	struct locator *l = s->locator;
	const size_t first = at / BLOCK, last = howmany(at + len, (size_t)BLOCK),
		     from = first * BLOCK, end = MIN(last * BLOCK, l->bytes);
	s->failed = !spend(l, MAX(end - from, s->read_bytes)) || !read_window(s, part, from, end) ||
	            crc32c(l->sums[first], s->windows[part].bytes, end - from) != l->sums[last];
	return s->failed ? NULL : s->windows[part].bytes + (at - from);
}

static uint64_t read_number(struct stored *s, enum part part, struct array a, size_t i)
{
	const size_t bit = i * a.bits;
	const char *bytes = fetch(s, part, a.at + bit / 8, (bit % 8 + a.bits + 7) / 8);
	return bytes ? bits_at(bytes, bit % 8, a.bits) : 0;
}

/* Returns the entry's text, which is valid until the next read. */
static struct str read_entry(struct stored *s, uint64_t entry)
{
	const struct locator *l = s->locator;
	const unsigned bits = l->lengths.bits;
	const size_t mark = entry / MARK_ENTRIES, before = entry % MARK_ENTRIES;
	s->failed |= entry >= l->entries;
	const char *lengths = fetch(s, LENGTHS, l->lengths.at + mark * MARK_ENTRIES * bits / 8,
	                            ((before + 1) * bits + 7) / 8);
	if (!lengths)
		return (struct str){ 0 };
	const size_t at = l->text_at + l->marks[mark] + sum_of(lengths, 0, bits, before),
		     len = bits_at(lengths, before * bits, bits);
	const char *text = fetch(s, TEXT, at, len);
	return (struct str){ text, text ? len : 0 };
}

struct reading {
	const struct segment_page_info *info;
	struct stored page, dictionary;
	struct segment_dictionary *shared; /* the dictionary, if it is in memory */
};

static void reading_release(struct reading *r)
{
	stored_release(&r->page);
	stored_release(&r->dictionary);
	segment_dictionary_release(r->shared);
}

static bool open_page(struct reading *r, const struct segment *s, struct segment_locators *l,
                      uint32_t group)
{
	struct stored *p = &r->page;
	p->offset = r->info->offset;
	if (!l->slots[group]) {
		if (!read_whole(p, r->info->stored_bytes, r->info->crc))
			return false;
		segment_locate_page(l, group, r->info, s->group_rows[group],
		                    p->windows[WHOLE].bytes);
	}
	p->locator = l->slots[group];
	return p->locator != NULL;
}

static bool open_dictionary(struct reading *r, const struct segment *s, struct segment_locators *l)
{
	const uint32_t number = r->page.locator->dictionary;
	if (number >= s->n_dictionaries)
		return false;
	const struct segment_dictionary_info *info = &s->dictionaries[number].info;
	struct stored *d = &r->dictionary;
	r->shared = segment_home_get(&s->dictionaries[number].home);
	if (r->shared || info->codec != SEGMENT_RAW)
		return r->shared != NULL;
	d->offset = info->offset;
	if (!l->slots[l->groups + number]) {
		if (!read_whole(d, info->stored_bytes, info->crc))
			return false;
		segment_locate_dictionary(l, number, info, d->windows[WHOLE].bytes);
	}
	d->locator = l->slots[l->groups + number];
	return d->locator != NULL;
}

static struct str read_string(struct reading *r, uint64_t code)
{
	const struct segment_dictionary *d = r->shared;
	if (!d)
		return read_entry(has_text(r->info) ? &r->page : &r->dictionary, code);
	r->dictionary.failed |= code >= d->entries;
	return r->dictionary.failed ? (struct str){ 0 }
	                            : (struct str){ d->bytes + d->offsets[code],
		                                    d->offsets[code + 1] - d->offsets[code] };
}

static struct segment_page *read_values(struct reading *r, struct segment_rows wanted)
{
	const struct segment_page_info *info = r->info;
	const bool are_strings = info->encoding != SEGMENT_PACKED;
	bool nulls[SEGMENT_FEW_ROWS];
	int64_t ints[SEGMENT_FEW_ROWS] = { 0 };
	struct str strings[SEGMENT_FEW_ROWS] = { 0 };
	_cleanup_buf_ struct buf text = BUF_INIT(SEGMENT_PAGE_MAX);
	for (size_t i = 0; i < wanted.n; i++) {
		const size_t row = wanted.rows[i];
		nulls[i] = info->nulls &&
		           !read_number(&r->page, VALIDITY, (struct array){ 0, 1 }, row);
		if (nulls[i])
			continue;
		const uint64_t code =
			info->encoding == SEGMENT_PLAIN
				? row
				: read_number(&r->page, CODES, r->page.locator->codes, row);
		ints[i] = (int64_t)((uint64_t)info->min + code);
		strings[i] = are_strings ? read_string(r, code) : (struct str){ 0 };
		(void)buf_add(&text, strings[i].p, strings[i].len);
	}
	if (r->page.failed || r->dictionary.failed || text.overflow)
		return NULL;
	for (size_t i = 0, at = 0; i < wanted.n; at += strings[i++].len)
		strings[i].p = buf_cstr(&text) + at;
	return segment_page_of(are_strings ? SEGMENT_BYTES : SEGMENT_INT,
	                       (struct segment_values){ nulls, are_strings ? NULL : ints, strings },
	                       (uint32_t)wanted.n);
}

struct segment_page *segment_read_rows(const struct segment *s, int fd, struct segment_locators *l,
                                       struct segment_rows wanted)
{
	if (wanted.n > SEGMENT_FEW_ROWS || s->n_columns != 1 || s->n_groups != l->groups)
		return NULL;
	size_t separate = 1;
	for (size_t i = 1; i < wanted.n; i++)
		separate += wanted.rows[i] - wanted.rows[i - 1] > NEAR_ROWS;
	const struct stored unread = { .fd = fd, .read_bytes = l->read_bytes };
	_cleanup_(reading_release) struct reading r = { &s->pages[wanted.group], unread, unread,
		                                        NULL };
	if (!pays(l, r.info, separate) || !open_page(&r, s, l, wanted.group) ||
	    (r.info->encoding == SEGMENT_SHARED && !open_dictionary(&r, s, l)))
		return NULL;
	return read_values(&r, wanted);
}
