/* Sorts row references by radix, 64 bits of the key at a time; only rows that tie are looked at further. */
#include "engine/executor/memtable/batch.h"

#include "lib/base/vec.h"

enum { INSERTION_ROWS = 48, STRING_BYTES = 64, KEY_BATCH = 1024, KEY_WORDS_MAX = 64 };

struct item {
	uint64_t key;
	uint32_t ref;
} __attribute__((packed, aligned(4)));

struct sorter {
	const struct memtable_rows *rows;
	uint32_t *refs;
	struct item *items, *spare;
	void *scratch;
};

/* Returns whether a string goes on beyond these eight bytes. */
static bool load_keys(const struct sorter *s, size_t first, size_t end, size_t column,
                      size_t offset)
{
	enum segment_kind kind = s->rows->config->types[column].kind;
	bool longer = false;
	for (size_t at = first; at < end; at += KEY_BATCH) {
		size_t n = end - at < KEY_BATCH ? end - at : KEY_BATCH;
		struct segment_values v =
			memtable_gather(s->rows, column, s->refs + at, n, s->scratch);
		for (size_t i = 0; i < n; i++) {
			struct str rest = !v.ints && v.strings[i].len > offset
			                          ? (struct str){ v.strings[i].p + offset,
				                                  v.strings[i].len - offset }
			                          : STR_LIT("");
			int64_t key = v.nulls && v.nulls[i] ? INT64_MAX
			              : v.ints              ? v.ints[i]
			                                    : segment_string_key(kind, rest);
			s->items[at + i] =
				(struct item){ (uint64_t)key ^ 1ULL << 63, s->refs[at + i] };
			longer |= rest.len > sizeof(key);
		}
	}
	return longer && kind == SEGMENT_BYTES && offset < STRING_BYTES;
}

uint64_t *memtable_sort_key(const struct memtable_rows *rows, uint32_t ref)
{
	uint64_t key[KEY_WORDS_MAX], n = 1;
	struct item item;
	struct str scratch[2];
	const struct sorter s = { rows, &ref, &item, NULL, scratch };
	for (size_t i = 0; i < rows->config->n_sort; i++) {
		size_t column = rows->config->sort[i],
		       last = rows->config->types[column].kind == SEGMENT_BYTES ? STRING_BYTES : 0;
		for (size_t offset = 0; offset <= last && n < KEY_WORDS_MAX;
		     offset += sizeof(*key)) {
			(void)load_keys(&s, 0, 1, column, offset);
			key[n++] = item.key;
		}
	}
	key[0] = n - 1;
	return memcpy(xmalloc(n * sizeof(*key)), key, n * sizeof(*key));
}

bool memtable_is_sorted(const struct memtable_rows *rows, const uint32_t *refs, size_t n,
                        uint64_t *last)
{
	enum { STRIDE = 251 };
	struct item item;
	struct str scratch[2];
	for (size_t i = 0; rows->config->n_sort && i < n; i += STRIDE) {
		const struct sorter s = { rows, &(uint32_t){ refs[i] }, &item, NULL, scratch };
		(void)load_keys(&s, 0, 1, *rows->config->sort, 0);
		if (item.key < *last)
			return false;
		*last = item.key;
	}
	return true;
}

static void radix_sort(struct item *items, struct item *spare, size_t n, uint64_t varying)
{
	struct item *from = items, *to = spare;
	for (unsigned shift = 0; shift < 64; shift += 8) {
		uint32_t starts[UINT8_MAX + 2] = { 0 };
		if (!(varying >> shift & UINT8_MAX))
			continue;
		for (size_t i = 0; i < n; i++)
			starts[(from[i].key >> shift & UINT8_MAX) + 1]++;
		for (size_t i = 0; i < UINT8_MAX; i++)
			starts[i + 1] += starts[i];
		for (size_t i = 0; i < n; i++)
			to[starts[from[i].key >> shift & UINT8_MAX]++] = from[i];
		from = to;
		to = from == items ? spare : items;
	}
	if (from != items)
		memcpy(items, from, n * sizeof(*items));
}

static void sort_items(struct item *items, struct item *spare, size_t n)
{
	uint64_t varying = 0;
	bool sorted = true;
	for (size_t i = 1; i < n; i++) {
		varying |= items[i].key ^ items[0].key;
		sorted &= items[i - 1].key <= items[i].key;
	}
	if (!sorted && n > INSERTION_ROWS)
		radix_sort(items, spare, n, varying);
	for (size_t i = 1; !sorted && n <= INSERTION_ROWS && i < n; i++) {
		struct item item = items[i];
		size_t at = i;
		for (; at > 0 && items[at - 1].key > item.key; at--)
			items[at] = items[at - 1];
		items[at] = item;
	}
}

static void sort_range(const struct sorter *s, size_t first, size_t end, size_t key, size_t offset)
{
	bool longer = load_keys(s, first, end, s->rows->config->sort[key], offset);
	sort_items(s->items + first, s->spare + first, end - first);
	for (size_t i = first; i < end; i++)
		s->refs[i] = s->items[i].ref;
	key += !longer;
	for (size_t i = first, next; key < s->rows->config->n_sort && i < end; i = next) {
		for (next = i + 1; next < end && s->items[next].key == s->items[i].key;)
			next++;
		if (next - i > 1)
			sort_range(s, i, next, key, longer ? offset + sizeof(uint64_t) : 0);
	}
}

struct stretch { /* of references into one batch */
	uint64_t position;
	size_t first, n;
};

static int by_position(const void *left, const void *right)
{
	const struct stretch *a = left, *b = right;
	return a->position != b->position
	               ? (a->position > b->position) - (a->position < b->position)
	               : (a->first > b->first) - (a->first < b->first);
}

/* A batch that a delayed thread has added would widen the zone maps of its row group. */
static void restore_source_order(const struct memtable_rows *rows, uint32_t *refs, size_t n)
{
	VEC(struct stretch) all = { 0 };
	for (size_t first = 0, end = 0; first < n; first = end) {
		const size_t batch = refs[first] / XCHG_BLOCK_ROWS;
		while (end < n && refs[end] / XCHG_BLOCK_ROWS == batch)
			end++;
		vec_push(&all,
		         (struct stretch){ rows->batches[batch]->position, first, end - first });
	}
	autofree uint32_t *old = memcpy(xmalloc(n * sizeof(*refs)), refs, n * sizeof(*refs));
	qsort(all.v, all.n, sizeof(*all.v), by_position);
	for (size_t i = 0; i < all.n; refs += all.v[i++].n)
		memcpy(refs, old + all.v[i].first, all.v[i].n * sizeof(*refs));
	vec_free(&all);
}

void memtable_sort(const struct memtable_rows *rows, uint32_t *refs, size_t n)
{
	if (n > 1 && !rows->config->n_sort && rows->batches[*refs / XCHG_BLOCK_ROWS]->position)
		restore_source_order(rows, refs, n);
	if (n < 2 || !rows->config->n_sort)
		return;
	autofree struct item *items = xmalloc(2 * n * sizeof(*items));
	autofree void *scratch = xmalloc((size_t)KEY_BATCH * MEMTABLE_GATHER_BYTES);
	sort_range(&(struct sorter){ rows, refs, items, items + n, scratch }, 0, n, 0, 0);
}
