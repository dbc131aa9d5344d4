/* Both sets of kernels against the definition, row by row. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "engine/executor/scan/kernels.h"

enum { ROUNDS = 400, ROWS = 1024, WORDS = ROWS / 64, SET_BITS = 700 };

static uint64_t draw(void)
{
	static int64_t counter;
	return segment_hash_int(++counter);
}

struct sample {
	struct segment_page page;
	uint64_t codes[ROWS + SEGMENT_PADDING / 8], mask[WORDS];
};

/* Codes lie near both ends of their width, and values near both ends of int64_t. */
static void draw_sample(struct sample *s, uint32_t rows)
{
	unsigned width = 1U << draw() % 4;
	uint64_t max = UINT64_MAX >> (64 - 8 * width), sparse = draw() % 6,
		 span = draw() % 2 ? 12 : 250;
	const int64_t bases[] = { INT64_MIN, (int64_t)(INT64_MAX - max), 0, -7, 3 };
	*s = (struct sample){ .page = { .rows = rows,
		                        .width = width,
		                        .base = bases[draw() % (width == 8 ? 1 : 5)],
		                        .codes = s->codes } };
	for (size_t i = 0; i < rows; i++) {
		segment_store(s->codes, width, i, draw() % 4 ? draw() % span : max - draw() % span);
		if (draw() % (1U << sparse) == 0)
			segment_set_bit(s->mask, i);
	}
}

static void check_filters(const struct scan_kernels *k, const struct sample *a,
                          const struct sample *b)
{
	const struct segment_page *p = &a->page;
	uint64_t range[WORDS], probe[WORDS], compare[WORDS], bits[SET_BITS / 64 + 1] = { 0 };
	uint64_t x = segment_load(p->codes, p->width, 0),
		 y = segment_load(p->codes, p->width, p->rows - 1), low = x < y ? x : y,
		 high = x ^ y ^ low;
	struct scan_bitmap set = { bits, segment_int(draw() % 4 ? p : &b->page, 0),
		                   1 + (uint32_t)(draw() % SET_BITS) };
	unsigned orders = 1 + (unsigned)(draw() % 6);
	for (int64_t i = 0; i < set.size; i++)
		if (draw() % 2 && set.min <= INT64_MAX - i)
			segment_set_bit(bits, (uint64_t)i);
	k->range(p, low, high, memcpy(range, a->mask, sizeof(range)));
	k->probe(p, &set, memcpy(probe, a->mask, sizeof(probe)));
	k->compare(p, &b->page, orders, memcpy(compare, a->mask, sizeof(compare)));
	for (size_t i = 0; i < ROWS; i++) {
		bool in = segment_bit(a->mask, i);
		uint64_t code = segment_load(p->codes, p->width, i);
		__int128 value = segment_int(p, i), other = segment_int(&b->page, i),
			 at = value - set.min;
		assert_int_equal(segment_bit(range, i), in && code >= low && code <= high);
		assert_int_equal(segment_bit(probe, i),
		                 in && at >= 0 && at < set.size && segment_bit(bits, (uint64_t)at));
		assert_int_equal(segment_bit(compare, i),
		                 in && orders & (value < other   ? SCAN_LESS
		                                 : value > other ? SCAN_GREATER
		                                                 : SCAN_EQUAL));
	}
}

static void check_gather(const struct scan_kernels *k, const struct sample *a)
{
	uint16_t rows[ROWS + 8];
	uint64_t out[ROWS];
	unsigned width = 1U << draw() % 4;
	size_t n = k->select(a->mask, WORDS, rows), at = 0;
	if (n)
		k->gather(&a->page, rows, n, width, memset(out, 0, sizeof(out)));
	for (size_t i = 0; i < ROWS && n; i++) {
		if (!segment_bit(a->mask, i))
			continue;
		assert_int_equal(rows[at], i);
		assert_int_equal(segment_load(out, width, at++),
		                 (uint64_t)segment_int(&a->page, i) &
		                         UINT64_MAX >> (64 - 8 * width));
	}
	assert_int_equal(n, at);
	assert_int_equal(k->count(a->mask, WORDS), at);
}

static void check_find(const struct scan_kernels *k)
{
	char text[200 + SEGMENT_PADDING];
	for (size_t i = 0; i < sizeof(text); i++)
		text[i] = "ab\xff"[draw() % 3];
	const struct str hay = { text, draw() % 200 },
			 needle = { text + draw() % 200, 1 + draw() % 7 };
	assert_ptr_equal(k->find(hay, needle), memmem(hay.p, hay.len, needle.p, needle.len));
}

static void kernels_match_the_definition(void **state)
{
	static struct sample a, b;
	(void)state;
	for (size_t i = 0; i < 2 * (size_t)ROUNDS; i++) {
		const struct scan_kernels *k = i % 2 ? scan_kernels() : &scan_kernels_portable;
		draw_sample(&a, 1 + (uint32_t)(draw() % ROWS));
		draw_sample(&b, a.page.rows);
		check_filters(k, &a, &b);
		check_gather(k, &a);
		check_find(k);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = { cmocka_unit_test(kernels_match_the_definition) };
	return cmocka_run_group_tests(tests, NULL, NULL);
}
