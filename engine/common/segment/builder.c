#include "engine/common/segment/builder.h"

#define XXH_INLINE_ALL
#include <xxhash.h>

enum {
	/* A query of one row reads the whole dictionary. The last page may exceed these limits. */
	ROWS_MAX = 1 << 20,
	ENTRIES_MAX = 1 << 18,
	BYTES_MAX = 3 << 20,
	AVERAGE_BYTES_MAX = 64,
	FEW_ENTRIES = 256, /* cost little in every page, and have narrow codes there */
	REUSED_ROWS =
		4, /* for each entry; with fewer, sharing is slower to write and saves little */
	SAMPLE_ROWS = 2048,
	COMMON_MIN = 4,
	CODE_BITS = 19,
	CODE_MASK = (1 << CODE_BITS) - 1,
	SLOTS_FIRST = 8192,
	BATCH = 128,
};
_Static_assert(ENTRIES_MAX + SEGMENT_GROUP_ROWS < CODE_MASK, "a slot holds any code");

struct segment_builder {
	size_t rows, memory;
	uint32_t *slots; /* bits of the hash, and the code + 1 */
	size_t n_slots;
	VEC(uint32_t) offsets;
	struct buf bytes;
};

static _Atomic size_t all_memory;

static bool are_short(struct segment_values v, uint32_t rows, size_t *ret_bytes)
{
	size_t bytes = 0, n = 0;
	for (size_t i = 0; i < rows; i++) {
		const bool valid = !v.nulls || !v.nulls[i];
		bytes += valid ? v.strings[i].len : 0;
		n += valid;
	}
	*ret_bytes = bytes;
	return n && bytes <= n * AVERAGE_BYTES_MAX;
}

/* Estimates the number of values from those that the first and the last rows have in common (Lincoln and Petersen). */
static bool recur(struct segment_values v, uint32_t rows, size_t most)
{
	enum { SLOTS = 8 * SAMPLE_ROWS, SIDES = 3 };
	autofree uint32_t *slots =
		xcalloc(SLOTS, sizeof(*slots)); /* a hash, and a bit for each side */
	size_t distinct[2] = { 0 }, common = 0;
	for (size_t i = 0; i < 2UL * SAMPLE_ROWS; i++) {
		const size_t side = i / SAMPLE_ROWS, row = side ? rows - 2 * SAMPLE_ROWS + i : i;
		if (side && distinct[0] <= FEW_ENTRIES)
			return false;
		if (v.nulls && v.nulls[row])
			continue;
		const uint64_t hash = segment_hash_bytes(v.strings[row]);
		const uint32_t tag = (uint32_t)(hash >> 32) << 2;
		size_t at = hash % SLOTS;
		while (slots[at] && (slots[at] ^ tag) > SIDES)
			at = (at + 1) % SLOTS;
		const bool first = !(slots[at] >> side & 1);
		distinct[side] += first;
		common += first && slots[at];
		slots[at] |= tag | 1U << side;
	}
	return common >= COMMON_MIN && distinct[0] * distinct[1] / common <= most;
}

struct segment_builder *segment_builder_try(struct segment_values v, uint32_t rows,
                                            size_t segment_rows)
{
	const size_t most = (segment_rows < ROWS_MAX ? segment_rows : ROWS_MAX) / REUSED_ROWS;
	size_t bytes;
	if (rows < 2 * SAMPLE_ROWS || !are_short(v, rows, &bytes) || !recur(v, rows, most))
		return NULL;
	struct segment_builder *b = xcalloc(1, sizeof(*b));
	b->bytes.max = SEGMENT_PAGE_MAX;
	vec_push(&b->offsets, 0);
	return b;
}

void segment_builder_free(struct segment_builder *b)
{
	all_memory -= b->memory;
	vec_free(&b->offsets);
	buf_free(&b->bytes);
	free(b->slots);
	free(b);
}

struct segment_page segment_builder_entries(const struct segment_builder *b)
{
	return (struct segment_page){ .entries = (uint32_t)b->offsets.n - 1,
		                      .offsets = b->offsets.v,
		                      .bytes = b->bytes.p };
}

SEGMENT_INLINE uint32_t tag_of(uint64_t hash)
{
	return (uint32_t)(hash >> 32) << CODE_BITS;
}

static void grow_slots(struct segment_builder *b)
{
	const struct segment_page all = segment_builder_entries(b);
	free(b->slots);
	b->n_slots = b->n_slots ? 4 * b->n_slots : SLOTS_FIRST;
	b->slots = xcalloc(b->n_slots, sizeof(*b->slots));
	for (uint32_t code = 0; code < all.entries; code++) {
		const uint64_t hash = segment_hash_bytes(segment_entry(&all, code));
		size_t at = hash;
		while (b->slots[at &= b->n_slots - 1])
			at++;
		b->slots[at] = tag_of(hash) | (code + 1);
	}
}

/* There is room for the string. */
SEGMENT_INLINE uint32_t code_of(struct segment_builder *b, struct str s, uint64_t hash)
{
	const struct segment_page all = segment_builder_entries(b);
	size_t at = hash;
	for (uint32_t slot; (slot = b->slots[at &= b->n_slots - 1]); at++) {
		const uint32_t code = (slot ^ tag_of(hash)) - 1;
		if (code < CODE_MASK && segment_equal(segment_entry(&all, code), s))
			return code;
	}
	if (s.len)
		memcpy(b->bytes.p + b->bytes.len, s.p, s.len);
	b->bytes.len += s.len;
	vec_push(&b->offsets, (uint32_t)b->bytes.len);
	b->slots[at] = tag_of(hash) | (all.entries + 1);
	return all.entries;
}

bool segment_builder_add(struct segment_builder *b, struct segment_values v, uint32_t rows,
                         uint32_t *codes, struct segment_page_info *zone)
{
	size_t bytes;
	uint64_t hashes[BATCH], valid[SEGMENT_GROUP_WORDS] = { 0 };
	if (!are_short(v, rows, &bytes) || !buf_reserve(&b->bytes, bytes + SEGMENT_PADDING))
		return false;
	for (size_t first = 0; first < rows; first += BATCH) {
		const size_t end = first + BATCH < rows ? first + BATCH : rows;
		if (b->offsets.n + BATCH > b->n_slots / 16 * 9)
			grow_slots(b);
		for (size_t i = first; i < end; i++) {
			const struct str s = v.nulls && v.nulls[i] ? STR_LIT("") : v.strings[i];
			hashes[i - first] = XXH3_64bits(s.p, s.len);
			__builtin_prefetch(&b->slots[hashes[i - first] & (b->n_slots - 1)]);
		}
		for (size_t i = first; i < end; i++)
			codes[i] = v.nulls && v.nulls[i]
			                   ? 0
			                   : code_of(b, v.strings[i], hashes[i - first]);
	}
	memset(b->bytes.p + b->bytes.len, 0, SEGMENT_PADDING);
	for (size_t i = 0; v.nulls && i < rows; i++)
		valid[i / 64] |= (uint64_t)!v.nulls[i] << i % 64;
	struct segment_page page = segment_builder_entries(b);
	page.rows = rows;
	page.width = sizeof(*codes);
	page.codes = codes;
	page.valid = v.nulls ? valid : NULL;
	*zone = segment_page_zone(SEGMENT_BYTES, &page);
	const size_t memory = (b->n_slots + b->offsets.cap) * sizeof(uint32_t) + b->bytes.cap;
	all_memory += memory - b->memory;
	b->memory = memory;
	b->rows += rows;
	return true;
}

bool segment_builder_is_full(const struct segment_builder *b)
{
	return b->rows >= ROWS_MAX || b->offsets.n > ENTRIES_MAX || b->bytes.len > BYTES_MAX;
}

bool segment_builder_is_reused(const struct segment_builder *b)
{
	return b->rows >= REUSED_ROWS * b->offsets.n;
}

size_t segment_builder_memory(void)
{
	return all_memory;
}
