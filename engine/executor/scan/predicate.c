/* Builds predicates, and judges row groups by their zone maps and indexes. */
#include "engine/executor/scan/cursor.h"
#include "engine/executor/scan/file_zones.h"
#include "engine/executor/scan/matches.h"

#define WIDE_MAX ((__int128)(~(unsigned __int128)0 >> 1))
#define WIDE_MIN (-WIDE_MAX - 1)

enum { INDEX_PROBES_MAX = 256 };

struct scan_predicate *scan_predicate_new(enum scan_op op, size_t column)
{
	struct scan_predicate *p = xcalloc(1, sizeof(*p));
	p->op = op;
	p->column = column;
	p->matches = scan_matches_new();
	return p;
}

void scan_predicate_free(struct scan_predicate *p)
{
	for (size_t i = 0; i < p->children.n; i++)
		scan_predicate_free(p->children.v[i]);
	for (size_t i = 0; i < p->strings.n; i++)
		free((void *)p->strings.v[i].p);
	scan_keys_free(p->keys);
	scan_matches_free(p->matches);
	vec_free(&p->children);
	vec_free(&p->strings);
	vec_free(&p->numbers);
	free(p);
}

void scan_predicate_add_string(struct scan_predicate *p, struct str s)
{
	vec_push(&p->strings,
	         (struct str){ memcpy(xmalloc(s.len + 1), s.len ? s.p : "", s.len), s.len });
}

static int by_number(const void *a, const void *b)
{
	int64_t x = *(const int64_t *)a, y = *(const int64_t *)b;
	return (x > y) - (x < y);
}

static int by_string(const void *a, const void *b)
{
	return segment_compare(*(const struct str *)a, *(const struct str *)b);
}

/* Most strings are in no list, which a Bloom filter tells faster than a search. */
static struct scan_keys *keys_of_strings(const struct scan_predicate *p)
{
	struct scan_keys *keys = scan_keys_new(SEGMENT_BYTES, 0, 0, p->strings.n);
	for (size_t i = 0; i < p->strings.n; i++) {
		const uint32_t offsets[] = { 0, (uint32_t)p->strings.v[i].len };
		const struct segment_page one = {
			.rows = 1, .entries = 1, .offsets = offsets, .bytes = p->strings.v[i].p
		};
		scan_keys_add(keys, &one, NULL);
	}
	return keys;
}

/* Of strings, numbers become their order keys. */
void scan_predicate_finish_list(struct scan_predicate *p)
{
	if (p->op == SCAN_STRING_IN) {
		qsort(p->strings.v, p->strings.n, sizeof(*p->strings.v), by_string);
		for (size_t i = 0; i < p->strings.n; i++)
			vec_push(&p->numbers, segment_prefix(p->strings.v[i]));
		p->keys = p->strings.n > 1 ? keys_of_strings(p) : NULL;
		return;
	}
	size_t n = p->numbers.n;
	qsort(p->numbers.v, n, sizeof(*p->numbers.v), by_number);
	p->keys = scan_keys_of_ints(p->numbers.v, n);
}

void scan_predicate_finish_comparison(struct scan_predicate *p, unsigned orders)
{
	/* Without equality a comparison is the negation of one with it. */
	p->negate = !(orders & SCAN_EQUAL);
	p->orders = p->negate ? SCAN_ANY_ORDER ^ orders : orders;
	if (p->strings.n) {
		p->op = p->orders == SCAN_EQUAL ? SCAN_STRING_IN : SCAN_STRING;
		if (p->op == SCAN_STRING_IN)
			scan_predicate_finish_list(p);
		return;
	}
	__int128 low = p->low, high = p->high;
	bool below = orders == SCAN_LESS && low > WIDE_MIN,
	     above = orders == SCAN_GREATER && high < WIDE_MAX;
	p->negate &= !below && !above; /* so that two ends can become one range */
	p->low = above ? high + 1 : below || p->orders & SCAN_LESS ? WIDE_MIN : low;
	p->high = below ? low - 1 : above || p->orders & SCAN_GREATER ? WIDE_MAX : high;
}

bool scan_predicate_intersect(struct scan_predicate *p, const struct scan_predicate *with)
{
	if (p->op != SCAN_RANGE || with->op != SCAN_RANGE || p->column != with->column ||
	    p->negate || with->negate)
		return false;
	p->low = p->low > with->low ? p->low : with->low;
	p->high = p->high < with->high ? p->high : with->high;
	scan_matches_free(p->matches);
	p->matches = scan_matches_new();
	return true;
}

bool scan_predicate_equal(const struct scan_predicate *a, const struct scan_predicate *b)
{
	bool equal = a->op == b->op && a->op != SCAN_RUNTIME && a->negate == b->negate &&
	             a->recased == b->recased && a->column == b->column && a->other == b->other &&
	             a->orders == b->orders && a->low == b->low && a->high == b->high &&
	             a->numbers.n == b->numbers.n && a->strings.n == b->strings.n &&
	             a->children.n == b->children.n;
	for (size_t i = 0; equal && i < a->numbers.n; i++)
		equal = a->numbers.v[i] == b->numbers.v[i];
	for (size_t i = 0; equal && i < a->strings.n; i++)
		equal = str_eq(a->strings.v[i], b->strings.v[i]);
	for (size_t i = 0; equal && i < a->children.n; i++)
		equal = scan_predicate_equal(a->children.v[i], b->children.v[i]);
	return equal;
}

unsigned scan_predicate_cost(const struct scan_predicate *p)
{
	static const unsigned costs[] = {
		[SCAN_IS_NULL] = 1,   [SCAN_RANGE] = 1,   [SCAN_COLUMNS] = 3,
		[SCAN_IN] = 6,        [SCAN_RUNTIME] = 8, [SCAN_STRING] = 4,
		[SCAN_STRING_IN] = 4, [SCAN_LIKE] = 40,   [SCAN_ELEMENT] = 40
	};
	unsigned cost = costs[p->op] * (p->keys && !p->keys->bitmap.bits ? 4 : 1);
	for (size_t i = 0; i < p->children.n; i++)
		cost += scan_predicate_cost(p->children.v[i]);
	return cost;
}

size_t scan_predicate_seek(const struct scan_predicate *p, int64_t number)
{
	size_t low = 0, high = p->numbers.n;
	while (low < high) {
		size_t middle = (low + high) / 2;
		if (p->numbers.v[middle] < number)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
}

static enum scan_verdict judge_prefix(struct str prefix, const struct segment_page_info *z)
{
	int64_t low = segment_prefix(prefix);
	int64_t high =
		prefix.len >= 8 ? low : (int64_t)((uint64_t)low + (UINT64_MAX >> (8 * prefix.len)));
	return high < z->min || low > z->max ? SCAN_NO_ROW : SCAN_SOME_ROWS;
}

/* Of the rows that are not NULL, before negation. */
static enum scan_verdict judge_values(const struct scan_predicate *p,
                                      const struct segment_page_info *z)
{
	switch (p->op) {
	case SCAN_RANGE:
		if (p->low > p->high)
			return SCAN_NO_ROW;
		if (z->entries) /* 128-bit values, whose zone map is clamped */
			return segment_clamp(p->high) < z->min || segment_clamp(p->low) > z->max
			               ? SCAN_NO_ROW
			               : SCAN_SOME_ROWS;
		if (p->high < z->min || p->low > z->max)
			return SCAN_NO_ROW;
		return p->low <= z->min && p->high >= z->max ? SCAN_ALL_ROWS : SCAN_SOME_ROWS;
	case SCAN_IN:
	case SCAN_STRING_IN: {
		size_t at = scan_predicate_seek(p, z->min);
		return at < p->numbers.n && p->numbers.v[at] <= z->max ? SCAN_SOME_ROWS
		                                                       : SCAN_NO_ROW;
	}
	case SCAN_RUNTIME:
		return scan_keys_overlap(p->keys, z->min, z->max) ? SCAN_SOME_ROWS : SCAN_NO_ROW;
	case SCAN_STRING: {
		int64_t key = segment_prefix(p->strings.v[0]);
		if (key >= z->min && key <= z->max)
			return SCAN_SOME_ROWS;
		return p->orders & (key < z->min ? SCAN_GREATER : SCAN_LESS) ? SCAN_ALL_ROWS
		                                                             : SCAN_NO_ROW;
	}
	case SCAN_LIKE:
		return p->recased ? SCAN_SOME_ROWS : judge_prefix(p->strings.v[0], z);
	default:
		return SCAN_SOME_ROWS;
	}
}

enum scan_verdict scan_predicate_judge(const struct scan_predicate *p,
                                       const struct segment_page_info *z, uint32_t rows)
{
	if (z->unknown)
		return SCAN_SOME_ROWS;
	if (p->op == SCAN_IS_NULL) {
		const enum scan_verdict v = !z->nulls          ? SCAN_NO_ROW
		                            : z->nulls == rows ? SCAN_ALL_ROWS
		                                               : SCAN_SOME_ROWS;
		return p->negate ? SCAN_ALL_ROWS - v : v;
	}
	if (z->nulls == rows)
		return SCAN_NO_ROW;
	const enum scan_verdict v =
		p->negate ? SCAN_ALL_ROWS - judge_values(p, z) : judge_values(p, z);
	return v == SCAN_ALL_ROWS && z->nulls ? SCAN_SOME_ROWS : v;
}

enum scan_verdict scan_predicate_classify(const struct scan_predicate *p,
                                          const struct scan_cursor *c)
{
	enum scan_verdict v = p->op == SCAN_AND ? SCAN_ALL_ROWS : SCAN_NO_ROW;
	for (size_t i = 0; i < p->children.n; i++) {
		enum scan_verdict child = scan_predicate_classify(p->children.v[i], c);
		v = (p->op == SCAN_AND ? child < v : child > v) ? child : v;
	}
	if (p->op == SCAN_AND || p->op == SCAN_OR)
		return v;
	const struct segment_page_info z = scan_cursor_zone(c, p->column);
	return scan_predicate_judge(p, &z, c->rows);
}

size_t scan_predicate_probes(const struct scan_predicate *p)
{
	return p->negate ? 0
	       : p->op == SCAN_IN || p->op == SCAN_STRING_IN
	               ? p->numbers.n
	               : p->op == SCAN_RANGE && p->low == p->high;
}

uint64_t scan_predicate_hash(const struct scan_predicate *p, size_t probe)
{
	return p->strings.n ? segment_hash_bytes(p->strings.v[probe])
	                    : segment_hash_wide(p->numbers.n ? p->numbers.v[probe] : p->low);
}

static bool in_bloom(const struct scan_predicate *p, const uint64_t *bloom, size_t words)
{
	bool found = false;
	for (size_t i = 0, n = scan_predicate_probes(p); !found && i < n; i++)
		found = segment_bloom_has(bloom, words, scan_predicate_hash(p, i));
	return found;
}

bool scan_predicate_may_match(const struct scan_predicate *p, struct scan_cursor *c)
{
	const size_t n = scan_predicate_probes(p),
		     words = !n || n > INDEX_PROBES_MAX
	                             ? 0
	                             : scan_cursor_zone(c, p->column).bloom_words;
	struct scan_block *bloom = words ? scan_cursor_bloom(c, p->column) : NULL;
	const bool found = !bloom || in_bloom(p, bloom->data, words);
	scan_cache_release(bloom);
	return found;
}
