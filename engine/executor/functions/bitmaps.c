/* The BITMAP functions of parser/functions/family_bitmap.c. */
#include "engine/common/types/value.h"
#include "engine/executor/functions/values.h"
#include "engine/executor/types/bitmap.h"
#include "engine/executor/types/sketch.h"
#include "lib/base/vec.h"
#include "lib/data/base64.h"

enum { PENDING_MAX = 256 };

typedef const struct duck_vector *vectors;
typedef roaring64_bitmap_t bitmap;

DEFINE_CLEANUP(roaring64_iterator_t, roaring64_iterator_free)

/* A malformed value fails the query, and is empty until then. */
static void *decode(struct str bytes)
{
	bitmap *b = duck_bitmap_decode(bytes);
	if (!b)
		(void)duck_refuse("The value is not a valid bitmap");
	return b ? b : roaring64_bitmap_create();
}

static void release(void *b)
{
	roaring64_bitmap_free(b);
}

static const bitmap *get(vectors v, idx_t at)
{
	return duck_decode(v, at, decode, release);
}

/* Frees b. NULL gives NULL. */
static bool put(vectors out, idx_t at, bitmap *b)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	if (!b)
		return false;
	duck_bitmap_encode(b, &bytes);
	roaring64_bitmap_free(b);
	return duck_put_buf(out, at, &bytes);
}

static bool is_member(__int128 number)
{
	return number >= 0 && number <= UINT64_MAX;
}

static bool to_bitmap(vectors v, idx_t at, vectors out)
{
	char bytes[DUCK_BITMAP_SINGLE_MAX];
	__int128 member = DUCK_AT(__int128, v, at);
	return is_member(member) &&
	       duck_put_text(out, at, duck_bitmap_encode_single((uint64_t)member, bytes));
}

static bool from_string(vectors v, idx_t at, vectors out)
{
	_cleanup_bitmap_ bitmap *b = roaring64_bitmap_create();
	__int128 member = 0;
	for (struct str rest = duck_text_at(v, at), item; str_split(&rest, ',', &item);) {
		if (!item.len)
			continue;
		if (!types_integer_of(item, &member) || !is_member(member))
			return false;
		roaring64_bitmap_add(b, (uint64_t)member);
	}
	return put(out, at, TAKE_PTR(b));
}

static bool add_text(uint64_t member, void *arg)
{
	struct buf *text = arg;
	return buf_addf(text, "%s%llu", text->len ? "," : "", (unsigned long long)member) == 0;
}

static bool to_string(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf text = BUF_INIT(DUCK_SKETCH_MAX);
	(void)roaring64_bitmap_iterate(get(v, at), add_text, &text);
	return duck_put_buf(out, at, &text);
}

static bool from_binary(vectors v, idx_t at, vectors out)
{
	return duck_text_at(v, at).len && put(out, at, duck_bitmap_decode(duck_text_at(v, at)));
}

static bool to_binary(vectors v, idx_t at, vectors out)
{
	return duck_put_text(out, at,
	                     duck_text_at(v, at).len ? duck_text_at(v, at) : STR_LIT("\0"));
}

static bool from_base64(vectors v, idx_t at, vectors out)
{
	_cleanup_buf_ struct buf bytes = BUF_INIT(DUCK_SKETCH_MAX);
	return data_base64_decode(duck_text_at(v, at), &bytes) == 0 && bytes.len &&
	       put(out, at, duck_bitmap_decode(buf_str(&bytes)));
}

/* wraps: the items are BIGINTs, of which negative ones stand for members from 2^63. Otherwise they are LARGEINTs. */
static bitmap *of_items(vectors v, idx_t at, bool wraps)
{
	const duckdb_list_entry list = DUCK_AT(duckdb_list_entry, v, at);
	roaring64_bulk_context_t bulk = { 0 };
	bitmap *b = roaring64_bitmap_create();
	for (idx_t i = list.offset; i < list.offset + list.length; i++) {
		__int128 member =
			wraps ? DUCK_AT(uint64_t, v->items, i) : DUCK_AT(__int128, v->items, i);
		if (duck_is_valid(v->items, i) && is_member(member))
			roaring64_bitmap_add_bulk(b, &bulk, (uint64_t)member);
	}
	return b;
}

static bool from_array(vectors v, idx_t at, vectors out)
{
	return put(out, at, of_items(v, at, true));
}

static bool from_numbers(vectors v, idx_t at, vectors out)
{
	return put(out, at, of_items(v, at, false));
}

static bool to_array(vectors v, idx_t at, vectors out)
{
	const bitmap *b = get(v, at);
	struct duck_vector items;
	idx_t first = 0;
	if (!duck_put_array(out, at, roaring64_bitmap_get_cardinality(b), &items, &first))
		return false;
	if (!roaring64_bitmap_is_empty(b))
		roaring64_bitmap_to_uint64_array(b, &DUCK_AT(uint64_t, &items, first));
	return true;
}

static bool count(vectors v, idx_t at, vectors out)
{
	DUCK_AT(uint64_t, out, at) =
		duck_is_valid(v, at) ? roaring64_bitmap_get_cardinality(get(v, at)) : 0;
	return true;
}

static bool least(vectors v, idx_t at, vectors out)
{
	DUCK_AT(__int128, out, at) = roaring64_bitmap_minimum(get(v, at));
	return !roaring64_bitmap_is_empty(get(v, at));
}

static bool greatest(vectors v, idx_t at, vectors out)
{
	DUCK_AT(__int128, out, at) = roaring64_bitmap_maximum(get(v, at));
	return !roaring64_bitmap_is_empty(get(v, at));
}

static bool contains(vectors v, idx_t at, vectors out)
{
	__int128 member = DUCK_AT(__int128, &v[1], at);
	DUCK_AT(bool, out, at) =
		is_member(member) && roaring64_bitmap_contains(get(v, at), (uint64_t)member);
	return true;
}

static bool has_any(vectors v, idx_t at, vectors out)
{
	DUCK_AT(bool, out, at) = roaring64_bitmap_intersect(get(v, at), get(&v[1], at));
	return true;
}

#define OPERATION(name)                                                                   \
	static bool set_##name(vectors v, idx_t at, vectors out)                          \
	{                                                                                 \
		return put(out, at, roaring64_bitmap_##name(get(v, at), get(&v[1], at))); \
	}
OPERATION(and)
OPERATION(or)
OPERATION(xor)
OPERATION(andnot)

static bool without(vectors v, idx_t at, vectors out)
{
	bitmap *b = decode(duck_text_at(v, at));
	if (is_member(DUCK_AT(__int128, &v[1], at)))
		roaring64_bitmap_remove(b, (uint64_t)DUCK_AT(__int128, &v[1], at));
	return put(out, at, b);
}

static bitmap *take(roaring64_iterator_t *from, uint64_t n)
{
	uint64_t members[PENDING_MAX];
	bitmap *b = roaring64_bitmap_create();
	for (uint64_t got = 1; n && got; n -= got) {
		got = roaring64_iterator_read(from, members, n < PENDING_MAX ? n : PENDING_MAX);
		roaring64_bitmap_add_many(b, got, members);
	}
	return b;
}

/* The members at positions [from, to), counted from 0; NULL if there are none. */
static bitmap *slice(const bitmap *b, __int128 from, __int128 to)
{
	uint64_t first = 0;
	if (from < 0 || to <= from || !roaring64_bitmap_select(b, (uint64_t)from, &first))
		return NULL;
	_cleanup_(roaring64_iterator_freep) roaring64_iterator_t *it = roaring64_iterator_create(b);
	(void)roaring64_iterator_move_equalorlarger(it, first);
	return take(it, (uint64_t)(to - from));
}

static __int128 count_up_to(const bitmap *b, __int128 bound)
{
	return bound < 0
	               ? 0
	               : roaring64_bitmap_rank(b, is_member(bound) ? (uint64_t)bound : UINT64_MAX);
}

static __int128 count_below(const bitmap *b, __int128 bound)
{
	return bound <= 0 ? 0 : count_up_to(b, bound - 1);
}

static bool by_position(vectors v, idx_t at, vectors out)
{
	const bitmap *b = get(v, at);
	__int128 from = DUCK_AT(int64_t, &v[1], at);
	from += from < 0 ? roaring64_bitmap_get_cardinality(b) : 0;
	return put(out, at, slice(b, from, from + DUCK_AT(int64_t, &v[2], at)));
}

static bool by_range(vectors v, idx_t at, vectors out)
{
	const bitmap *b = get(v, at);
	return put(out, at,
	           slice(b, count_below(b, DUCK_AT(__int128, &v[1], at)),
	                 count_below(b, DUCK_AT(__int128, &v[2], at))));
}

static bool by_limit(vectors v, idx_t at, vectors out)
{
	const bitmap *b = get(v, at);
	int64_t n = DUCK_AT(int64_t, &v[2], at);
	__int128 start = (n < 0 ? count_up_to : count_below)(b, DUCK_AT(__int128, &v[1], at));
	return put(out, at,
	           n < 0 ? slice(b, start + n < 0 ? 0 : start + n, start)
	                 : slice(b, start, start + n));
}

static bool subdivide(vectors v, idx_t at, vectors out)
{
	const bitmap *b = get(v, at);
	if (DUCK_AT(int64_t, &v[1], at) <= 0)
		return false;
	uint64_t size = DUCK_AT(uint64_t, &v[1], at), members = roaring64_bitmap_get_cardinality(b);
	uint64_t n = members ? (members - 1) / size + 1 : 1;
	_cleanup_(roaring64_iterator_freep) roaring64_iterator_t *it = roaring64_iterator_create(b);
	struct duck_vector items;
	idx_t first = 0;
	bool good = duck_put_array(out, at, n, &items, &first);
	for (uint64_t i = 0; good && i < n; i++)
		good = put(&items, first + i, take(it, size));
	return good;
}

struct group {
	bitmap *members;
	VEC(uint64_t) pending; /* of a union, so that small groups need no bitmap */
};

static void group_release(void *state)
{
	struct group *g = state;
	roaring64_bitmap_freep(&g->members);
	vec_free(&g->pending);
}

static void add_member(struct group *g, uint64_t member)
{
	vec_push(&g->pending, member);
	if (g->pending.n < PENDING_MAX)
		return;
	g->members = g->members ? g->members : roaring64_bitmap_create();
	roaring64_bitmap_add_many(g->members, g->pending.n, g->pending.v);
	g->pending.n = 0;
}

static bool visit_member(uint64_t member, void *group)
{
	add_member(group, member);
	return true;
}

static void union_merge(void *state, const void *other)
{
	struct group *g = state;
	const struct group *from = other;
	for (size_t i = 0; i < from->pending.n; i++)
		add_member(g, from->pending.v[i]);
	if (!from->members)
		return;
	/* A union in place visits all containers of its target. */
	if (roaring64_bitmap_get_cardinality(from->members) < PENDING_MAX)
		(void)roaring64_bitmap_iterate(from->members, visit_member, g);
	else if (g->members)
		roaring64_bitmap_or_inplace(g->members, from->members);
	else
		g->members = roaring64_bitmap_copy(from->members);
}

static void union_add(void *state, vectors v, idx_t at)
{
	uint64_t member = 0;
	if (duck_bitmap_decode_single(duck_text_at(v, at), &member)) {
		add_member(state, member);
		return;
	}
	_cleanup_bitmap_ bitmap *b = decode(duck_text_at(v, at));
	union_merge(state, &(struct group){ .members = b });
}

static void intersection_merge(void *state, const void *other)
{
	struct group *g = state;
	const struct group *from = other;
	if (g->members)
		roaring64_bitmap_and_inplace(g->members, from->members);
	else
		g->members = roaring64_bitmap_copy(from->members);
}

static void intersection_add(void *state, vectors v, idx_t at)
{
	_cleanup_bitmap_ bitmap *b = decode(duck_text_at(v, at));
	intersection_merge(state, &(struct group){ .members = b });
}

static bool group_finish(const void *state, vectors out, idx_t at)
{
	const struct group *g = state;
	bitmap *b = g->members ? roaring64_bitmap_copy(g->members) : roaring64_bitmap_create();
	roaring64_bitmap_add_many(b, g->pending.n, g->pending.v);
	return put(out, at, b);
}

duckdb_state duck_bitmaps_register(duckdb_connection con)
{
	enum {
		BITMAP = DUCKDB_TYPE_BLOB,
		BIGINT = DUCKDB_TYPE_BIGINT,
		LARGEINT = DUCKDB_TYPE_HUGEINT
	};
	static const struct duck_function functions[] = {
		{ "roost_to_bitmap", to_bitmap, BITMAP, { LARGEINT } },
		{ "roost_bitmap_from_string", from_string, BITMAP, { DUCKDB_TYPE_VARCHAR } },
		{ "roost_bitmap_to_string", to_string, DUCKDB_TYPE_VARCHAR, { BITMAP } },
		{ "roost_bitmap_from_binary", from_binary, BITMAP, { DUCKDB_TYPE_BLOB } },
		{ "roost_bitmap_to_binary", to_binary, DUCKDB_TYPE_BLOB, { BITMAP } },
		{ "roost_base64_to_bitmap", from_base64, BITMAP, { DUCKDB_TYPE_BLOB } },
		{ "roost_bitmap_from_array", from_array, BITMAP, { BIGINT | DUCK_ARRAY } },
		{ "roost_array_to_bitmap", from_numbers, BITMAP, { LARGEINT | DUCK_ARRAY } },
		{ "roost_bitmap_to_array", to_array, BIGINT | DUCK_ARRAY, { BITMAP } },
		{ "roost_bitmap_count", count, BIGINT, { BITMAP | DUCK_NULLABLE } },
		{ "roost_bitmap_min", least, LARGEINT, { BITMAP } },
		{ "roost_bitmap_max", greatest, LARGEINT, { BITMAP } },
		{ "roost_bitmap_contains", contains, DUCKDB_TYPE_BOOLEAN, { BITMAP, LARGEINT } },
		{ "roost_bitmap_has_any", has_any, DUCKDB_TYPE_BOOLEAN, { BITMAP, BITMAP } },
		{ "roost_bitmap_and", set_and, BITMAP, { BITMAP, BITMAP } },
		{ "roost_bitmap_or", set_or, BITMAP, { BITMAP, BITMAP } },
		{ "roost_bitmap_xor", set_xor, BITMAP, { BITMAP, BITMAP } },
		{ "roost_bitmap_andnot", set_andnot, BITMAP, { BITMAP, BITMAP } },
		{ "roost_bitmap_remove", without, BITMAP, { BITMAP, LARGEINT } },
		{ "roost_sub_bitmap", by_position, BITMAP, { BITMAP, BIGINT, BIGINT } },
		{ "roost_bitmap_subset_in_range",
		  by_range,
		  BITMAP,
		  { BITMAP, LARGEINT, LARGEINT } },
		{ "roost_bitmap_subset_limit", by_limit, BITMAP, { BITMAP, LARGEINT, BIGINT } },
		{ "roost_bitmap_parts", subdivide, BITMAP | DUCK_ARRAY, { BITMAP, BIGINT } },
	};
	static const struct duck_aggregate aggregates[] = {
		{ "roost_bitmap_union",
		  sizeof(struct group),
		  union_add,
		  union_merge,
		  group_finish,
		  group_release,
		  BITMAP,
		  { BITMAP },
		  NULL },
		{ "roost_bitmap_intersect",
		  sizeof(struct group),
		  intersection_add,
		  intersection_merge,
		  group_finish,
		  group_release,
		  BITMAP,
		  { BITMAP },
		  NULL },
	};
	if (duck_functions_add(con, functions, ARRAY_LEN(functions)) != DuckDBSuccess)
		return DuckDBError;
	return duck_aggregates_add(con, aggregates, ARRAY_LEN(aggregates));
}
