/* Evaluates predicates on the pages of one row group. */
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/elements.h"
#include "engine/executor/scan/matches.h"
#include "engine/executor/scan/value.h"

static bool like(const struct scan_predicate *p, struct str s)
{
	struct str head = p->strings.v[0], tail = p->strings.v[p->strings.n - 1];
	if (s.len < head.len + tail.len || (head.len && memcmp(s.p, head.p, head.len) != 0) ||
	    (tail.len && memcmp(s.p + s.len - tail.len, tail.p, tail.len) != 0))
		return false;
	const char *at = s.p + head.len, *end = s.p + s.len - tail.len;
	for (size_t i = 1; i + 1 < p->strings.n; i++) {
		at = scan_kernels()->find((struct str){ at, (size_t)(end - at) }, p->strings.v[i]);
		if (!at)
			return false;
		at += p->strings.v[i].len;
	}
	return true;
}

static bool has_string(const struct scan_predicate *p, struct str s)
{
	if (p->strings.n == 1)
		return segment_equal(s, p->strings.v[0]);
	for (size_t low = 0, high = p->strings.n; low < high;) {
		size_t middle = (low + high) / 2;
		int order = segment_compare(p->strings.v[middle], s);
		if (order == 0)
			return true;
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	return false;
}

static bool has_number(const struct scan_predicate *p, __int128 number)
{
	size_t at = scan_predicate_seek(p, segment_clamp(number));
	return at < p->numbers.n && p->numbers.v[at] == number;
}

static bool string_passes(const struct scan_predicate *p, struct str s)
{
	switch (p->op) {
	case SCAN_RANGE:
		return segment_wide_of(s) >= p->low && segment_wide_of(s) <= p->high;
	case SCAN_IN:
		return has_number(p, segment_wide_of(s));
	case SCAN_STRING_IN:
		return has_string(p, s);
	case SCAN_LIKE:
		return like(p, s);
	case SCAN_ELEMENT:
		return scan_elements_have(s, (unsigned)p->low, p->strings.v[0]);
	default: {
		int order = segment_compare(s, p->strings.v[0]);
		return p->orders >> ((order >= 0) + (order > 0)) & 1;
	}
	}
}

/* The search for an inner part of a pattern reads beyond the string. */
size_t scan_predicate_column(const struct scan_predicate *p)
{
	if (p->op == SCAN_COLUMNS || p->op == SCAN_RUNTIME || p->op == SCAN_ELEMENT || p->recased ||
	    (p->op == SCAN_LIKE && p->strings.n > 2))
		return SIZE_MAX;
	size_t column = p->children.n ? scan_predicate_column(p->children.v[0]) : p->column;
	for (size_t i = 1; i < p->children.n; i++)
		column = scan_predicate_column(p->children.v[i]) == column ? column : SIZE_MAX;
	return column;
}

bool scan_predicate_passes(const struct scan_predicate *p, struct str value)
{
	const bool any = p->op == SCAN_OR;
	for (size_t i = 0; i < p->children.n; i++)
		if (scan_predicate_passes(p->children.v[i], value) == any)
			return any;
	if (any || p->op == SCAN_AND)
		return !any;
	return p->op == SCAN_IS_NULL ? !value.p != p->negate
	                             : value.p && string_passes(p, value) != p->negate;
}

int64_t scan_predicate_same_until(const struct scan_predicate *p, int64_t number)
{
	if (p->op == SCAN_RANGE && number < p->low)
		return segment_clamp(p->low - 1);
	if (p->op == SCAN_RANGE)
		return number <= p->high ? segment_clamp(p->high) : INT64_MAX;
	if (p->op != SCAN_AND && p->op != SCAN_OR)
		return number;
	int64_t until = INT64_MAX;
	for (size_t i = 0; i < p->children.n; i++) {
		const int64_t own = scan_predicate_same_until(p->children.v[i], number);
		until = own < until ? own : until;
	}
	return until;
}

/* One search through all of the page's text leaves the entries that contain the element, or the pattern's longest inner part. */
static void search_page(const struct scan_predicate *p, const struct segment_page *page,
                        uint64_t *mask)
{
	uint64_t found[SEGMENT_GROUP_WORDS] = { 0 };
	struct str needle = p->strings.v[p->op == SCAN_LIKE];
	for (size_t i = 2; i + 1 < p->strings.n; i++)
		needle = p->strings.v[i].len > needle.len ? p->strings.v[i] : needle;
	const uint32_t *offsets = page->offsets;
	for (size_t entry = 0; entry < page->entries; entry++) {
		const struct str rest = { page->bytes + offsets[entry],
			                  offsets[page->entries] - offsets[entry] };
		const char *hit = scan_kernels()->find(rest, needle);
		if (!hit)
			break;
		while (page->bytes + offsets[entry + 1] <= hit)
			entry++;
		segment_set_bit(found, entry);
	}
	for (size_t w = 0; w < segment_words(page->entries); w++)
		mask[w] &= found[w];
}

/* Changes the case of the letters from `first` on; returns whether the text is ASCII. */
SEGMENT_INLINE bool recase(const char *from, size_t n, char first, char *restrict to)
{
	enum { LETTERS = 26, CASE_BIT = 0x20 };
	uint8_t all = 0;
	for (size_t i = 0; i < n; i++) {
		all |= (uint8_t)from[i];
		to[i] = (char)(from[i] ^ ((uint8_t)(from[i] - first) < LETTERS ? CASE_BIT : 0));
	}
	return all <= INT8_MAX;
}

/* Of a SCAN_LIKE on lower() or upper(). */
static void test_recased(const struct scan_predicate *p, const struct segment_page *page,
                         uint64_t *mask)
{
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE_MAX / 4);
	SCAN_EACH(row, mask, segment_words(page->rows)) {
		const struct str s = segment_string(page, row);
		char *to = buf_reserve(&text, s.len + SEGMENT_PADDING);
		memset(to + s.len, 0, SEGMENT_PADDING);
		if (recase(s.p, s.len, p->recased, to) ? !like(p, (struct str){ to, s.len })
		                                       : p->ascii_only)
			segment_clear_bit(mask, row);
	}
}

/* Whether any of 64 strings has these bytes, whatever its length. */
static bool any_has(const char *bytes, const uint32_t *offsets, uint64_t compared, uint64_t wanted)
{
	enum { AHEAD_BYTES = 2048 };
#pragma GCC unroll 8
	for (size_t i = 0; i < 64; i++) {
		uint64_t word;
		memcpy(&word, bytes + offsets[i], sizeof(word));
		__builtin_prefetch(bytes + offsets[i] + AHEAD_BYTES);
		if ((word & compared) == wanted)
			return true;
	}
	return false;
}

/* Of a page without codes. The last bytes tell keys apart best, and the padding allows reading eight of a shorter string. */
static void test_equal(struct str wanted, struct segment_page page, uint64_t *restrict mask)
{
	uint64_t tail = 0, other;
	const size_t n = wanted.len < sizeof(tail) ? wanted.len : sizeof(tail),
		     skip = wanted.len - n;
	const uint64_t compared = n < sizeof(tail) ? (1ULL << 8 * n) - 1 : UINT64_MAX;
	memcpy(&tail, wanted.p + skip, n);
	for (size_t w = 0; w < segment_words(page.rows); w++) {
		uint64_t kept = 0;
		const uint32_t *offsets = page.offsets + 64 * w;
		if (mask[w] == UINT64_MAX && offsets[63] + skip <= offsets[64] &&
		    !any_has(page.bytes + skip, offsets, compared, tail))
			mask[w] = 0;
		SCAN_EACH(bit, mask + w, 1) {
			const struct str s = segment_entry(&page, 64 * w + bit);
			memcpy(&other, s.p + (s.len == wanted.len ? skip : 0), sizeof(other));
			if ((other & compared) == tail && segment_equal(s, wanted))
				kept |= 1ULL << bit;
		}
		mask[w] = kept;
	}
}

static void test_values(const struct scan_predicate *p, const struct segment_page *page, bool dense,
                        uint64_t *mask)
{
	if (p->op == SCAN_RUNTIME || (p->op == SCAN_STRING_IN && p->keys))
		scan_keys_filter(p->keys, page, mask);
	if (p->op == SCAN_RUNTIME)
		return;
	bool searches = p->op == SCAN_LIKE ? p->strings.n > 2
	                                   : p->op == SCAN_ELEMENT && p->strings.v[0].len;
	if (searches && dense)
		search_page(p, page, mask);
	if (p->op == SCAN_STRING_IN && p->strings.n == 1 && !page->codes) {
		test_equal(p->strings.v[0], *page, mask);
		return;
	}
	SCAN_EACH(row, mask, segment_words(page->rows))
		mask[row / 64] ^= (uint64_t)!string_passes(p, segment_string(page, row))
		                  << (row % 64);
}

/* Changes the case of a whole page without codes at once. */
static void search_recased(const struct scan_predicate *p, const struct segment_page *page,
                           uint64_t *mask)
{
	const uint32_t first = page->offsets[0], bytes = page->offsets[page->entries] - first;
	const size_t words = segment_words(page->rows);
	autofree char *text = xmalloc((size_t)bytes + SEGMENT_PADDING);
	autofree uint32_t *offsets = first ? xmalloc((page->entries + 1) * sizeof(*offsets)) : NULL;
	uint64_t others[SEGMENT_GROUP_WORDS] = { 0 };
	const bool ascii = recase(page->bytes + first, bytes, p->recased, text);
	memset(text + bytes, 0, SEGMENT_PADDING);
	SCAN_EACH(row, mask, ascii ? 0 : words) {
		const struct str s = segment_entry(page, row);
		if (!recase(s.p, s.len, p->recased, text + (page->offsets[row] - first)))
			segment_set_bit(others, row);
	}
	for (size_t i = 0; offsets && i <= page->entries; i++)
		offsets[i] = page->offsets[i] - first;
	struct segment_page changed = *page;
	changed.bytes = text;
	changed.offsets = offsets ? offsets : page->offsets;
	test_values(p, &changed, true, mask);
	for (size_t w = 0; w < words; w++)
		mask[w] = p->ascii_only ? mask[w] & ~others[w] : mask[w] | others[w];
}

static void test_strings(const struct scan_predicate *p, const struct segment_page *page,
                         size_t selected, uint64_t *mask)
{
	const bool dense = !page->codes && selected > page->rows / 4;
	if (p->recased)
		(dense ? search_recased : test_recased)(p, page, mask);
	else
		test_values(p, page, dense, mask);
}

static struct scan_match test_entries(const void *predicate, const struct segment_page *page)
{
	const size_t words = segment_words(page->entries);
	struct scan_match m = { .bits = xcalloc(words + 1, sizeof(*m.bits)) };
	scan_mask_fill(m.bits, page->entries);
	for (uint32_t at = 0; at < page->entries; at += SEGMENT_GROUP_ROWS) {
		const uint32_t n = page->entries - at < SEGMENT_GROUP_ROWS ? page->entries - at
		                                                           : SEGMENT_GROUP_ROWS;
		const struct segment_page some = {
			.rows = n, .entries = n, .offsets = page->offsets + at, .bytes = page->bytes
		};
		test_strings(predicate, &some, n, m.bits + at / 64);
	}
	m.count = scan_kernels()->count(m.bits, words);
	SCAN_EACH(code, m.bits, m.count == 1 ? words : 0)
		m.only = code;
	return m;
}

static void keep_codes(const struct scan_match *m, const struct segment_page *page, uint64_t *mask)
{
	if (m->count == 0)
		memset(mask, 0, 8 * segment_words(page->rows));
	else if (m->count == 1)
		scan_kernels()->range(page, m->only, m->only, mask);
	else if (m->count < page->entries)
		scan_kernels()->probe(page, &(struct scan_bitmap){ m->bits, 0, page->entries },
		                      mask);
}

/* Each dictionary entry is tested once, and the rows by their codes. */
static void apply_strings(const struct scan_predicate *p, const struct segment_page *page,
                          uint64_t *mask)
{
	const size_t selected = scan_kernels()->count(mask, segment_words(page->rows));
	const struct scan_match *known =
		page->shared ? scan_matches_get(p->matches, page, selected, test_entries, p) : NULL;
	if (known) {
		keep_codes(known, page, mask);
		scan_matches_release(known);
	} else if (page->codes && selected >= page->entries) {
		const struct scan_match own = test_entries(p, page);
		keep_codes(&own, page, mask);
		free(own.bits);
	} else {
		test_strings(p, page, selected, mask);
	}
}

static void apply_range(__int128 from, __int128 to, const struct segment_page *page, uint64_t *mask)
{
	__int128 first = page->base, last = first + (UINT64_MAX >> (64 - 8 * page->width));
	__int128 low = from > first ? from : first, high = to < last ? to : last;
	if (low > high)
		memset(mask, 0, 8 * segment_words(page->rows));
	else
		scan_kernels()->range(page, (uint64_t)(low - first), (uint64_t)(high - first),
		                      mask);
}

/* A range is tested several times faster than a bitmap, and the keys of a date dimension often form one. */
static void apply_keys(const struct scan_keys *k, const struct segment_page *page, uint64_t *mask)
{
	uint64_t span = k->count ? (uint64_t)(k->max - k->min) + 1 : UINT64_MAX;
	if (span == k->count || span < k->bitmap.size / 8)
		apply_range(k->min, k->max, page, mask);
	if (span != k->count)
		scan_keys_filter(k, page, mask);
}

static void drop_nulls(const struct segment_page *page, uint64_t *mask)
{
	for (size_t w = 0; page->valid && w < segment_words(page->rows); w++)
		mask[w] &= page->valid[w];
}

static void apply_values(const struct scan_predicate *p, const struct segment_page *page,
                         uint64_t *mask)
{
	if (page->offsets) {
		apply_strings(p, page, mask);
	} else if (p->op == SCAN_RANGE) {
		apply_range(p->low, p->high, page, mask);
	} else {
		apply_keys(p->keys, page, mask);
		bool confirm = p->op == SCAN_IN && !p->keys->bitmap.bits;
		SCAN_EACH(row, mask, confirm ? segment_words(page->rows) : 0)
			if (!has_number(p, segment_int(page, row)))
				segment_clear_bit(mask, row);
	}
}

/* Keeps the rows that the opposite test would drop. */
static void apply_inverted(const struct scan_predicate *p, const struct segment_page *page,
                           uint64_t *mask)
{
	uint64_t opposite[SEGMENT_GROUP_WORDS];
	memcpy(opposite, mask, 8 * segment_words(page->rows));
	if (p->op == SCAN_IS_NULL)
		drop_nulls(page, opposite);
	else
		apply_values(p, page, opposite);
	for (size_t w = 0; w < segment_words(page->rows); w++)
		mask[w] &= ~opposite[w];
}

static void apply_leaf(const struct scan_predicate *p, struct scan_cursor *c, uint64_t *mask)
{
	const struct segment_page *page = scan_cursor_page(c, p->column), *other = NULL;
	if (!page || (p->op == SCAN_COLUMNS && !(other = scan_cursor_page(c, p->other))))
		return;
	if (p->op == SCAN_IS_NULL && !p->negate) {
		apply_inverted(p, page, mask);
		return;
	}
	drop_nulls(page, mask);
	if (other) {
		drop_nulls(other, mask);
		scan_kernels()->compare(page, other, p->orders, mask);
	} else if (p->op != SCAN_IS_NULL) {
		(p->negate ? apply_inverted : apply_values)(p, page, mask);
	}
}

static void apply_or(const struct scan_predicate *p, struct scan_cursor *c, uint64_t *mask)
{
	uint64_t rest[SEGMENT_GROUP_WORDS], passed[SEGMENT_GROUP_WORDS];
	size_t words = segment_words(c->rows);
	memcpy(rest, mask, 8 * words);
	for (size_t i = 0; i < p->children.n; i++) {
		memcpy(passed, rest, 8 * words);
		scan_predicate_apply(p->children.v[i], c, passed);
		for (size_t w = 0; w < words; w++)
			rest[w] &= ~passed[w];
	}
	for (size_t w = 0; w < words; w++)
		mask[w] &= ~rest[w];
}

void scan_predicate_apply(const struct scan_predicate *p, struct scan_cursor *c, uint64_t *mask)
{
	enum scan_verdict verdict = scan_predicate_classify(p, c);
	if (verdict == SCAN_NO_ROW)
		memset(mask, 0, 8 * segment_words(c->rows));
	if (verdict != SCAN_SOME_ROWS)
		return;
	if (p->op == SCAN_OR)
		apply_or(p, c, mask);
	else if (p->op != SCAN_AND)
		apply_leaf(p, c, mask);
	for (size_t i = 0; p->op == SCAN_AND && i < p->children.n; i++)
		scan_predicate_apply(p->children.v[i], c, mask);
}
