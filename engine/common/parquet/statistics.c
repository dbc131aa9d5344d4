/* What a file says about its values: statistics, page indexes (PageIndex.md) and Bloom filters (BloomFilter.md). */
#define XXH_INLINE_ALL
#include <xxhash.h>

#include "engine/common/parquet/writer_priv.h"

static bool order_key(const struct parquet_leaf *l, struct str plain, int64_t *ret)
{
	__int128 value = 0;
	if (!plain.p || (l->kind != SEGMENT_BYTES && !parquet_number(l, plain, &value)))
		return false;
	*ret = l->kind == SEGMENT_BYTES ? segment_prefix(plain) : segment_clamp(value);
	return true;
}

struct parquet_bounds parquet_bounds_of(const struct parquet_leaf *l, struct str min,
                                        struct str max, int64_t nulls)
{
	const int64_t most =
		l->width && l->width < 8 ? INT64_MAX >> (64 - 8 * l->width) : INT64_MAX;
	struct parquet_bounds b = { -most - 1, most, l->definition && (nulls || !l->counts_nulls) };
	int64_t low = 0, high = 0;
	if (l->physical == PARQUET_INT96)
		return (struct parquet_bounds){ PARQUET_TIME_MIN, PARQUET_TIME_MAX, true };
	if (l->physical == PARQUET_BOOLEAN)
		b = (struct parquet_bounds){ 0, 1, b.nullable };
	if (!l->ordered || !order_key(l, min, &low) || !order_key(l, max, &high) || low > high ||
	    low < b.min || high > b.max)
		return b;
	if (l->conversion != PARQUET_REAL)
		return (struct parquet_bounds){ low, high, b.nullable };
	/* Statistics leave out NaN, our greatest value, and either zero stands for both. */
	b.max = parquet_nan(l->width);
	if (high != b.max)
		b.min = low ? low : -1;
	return b;
}

int parquet_read_offsets(const struct parquet_chunk_info *c, int fd, struct parquet_directory *out,
                         struct err *err)
{
	enum { LOCATIONS = 1 };
	enum { OFFSET = 1, FIRST_ROW = 3 };
	const size_t bytes = (size_t)(c->offset_index.end - c->offset_index.at);
	autofree char *index = xmalloc(bytes + 1);
	int type, rc = parquet_read_at(fd, c->offset_index, index, err);
	if (rc < 0)
		return rc;
	struct bytes in = bytes_of(compact_parse((struct str){ index, bytes }).bytes[LOCATIONS]);
	struct parquet_location last = { c->pages.at - 1, -1 };
	for (uint64_t n = compact_list(&in, &type); n && !in.bad; n--) {
		const struct compact_struct s = compact_read(&in);
		const struct parquet_location page = { s.number[OFFSET], s.number[FIRST_ROW] };
		in.bad |= page.at <= last.at || page.at >= c->pages.end ||
		          page.first <= last.first || page.first >= c->values;
		vec_push(&out->pages, page);
		last = page;
	}
	vec_push(&out->pages, (struct parquet_location){ c->pages.end, c->values });
	if (in.bad || out->pages.v[0].first != 0)
		vec_free(&out->pages);
	return 0;
}

/* False: the column index is not usable. */
static bool parse_page_bounds(const struct parquet_leaf *l, struct str index,
                              const struct parquet_directory *d, struct parquet_bounds *out)
{
	enum { NULL_PAGES = 1, MINIMA, MAXIMA, NULL_COUNTS = 5 };
	const struct compact_struct s = compact_parse(index);
	struct bytes empty = bytes_of(s.bytes[NULL_PAGES]), minima = bytes_of(s.bytes[MINIMA]),
		     maxima = bytes_of(s.bytes[MAXIMA]), counts = bytes_of(s.bytes[NULL_COUNTS]);
	const size_t n = d->pages.n - 1;
	int type;
	if (compact_list(&empty, &type) != n || compact_list(&minima, &type) != n ||
	    compact_list(&maxima, &type) != n)
		return false;
	const bool counted = compact_list(&counts, &type) == n;
	for (size_t i = 0; i < n; i++) {
		const int64_t nulls = counted ? bytes_zigzag(&counts) : -1;
		out[i] = parquet_bounds_of(l, compact_text(&minima), compact_text(&maxima), nulls);
		if (bytes_one(&empty) != COMPACT_TRUE)
			continue;
		/* Some writers also mark pages for which they have no bounds. */
		if (!l->counts_nulls || nulls != d->pages.v[i + 1].first - d->pages.v[i].first)
			return false;
		out[i] = (struct parquet_bounds){ INT64_MAX, INT64_MIN, true };
	}
	return !minima.bad && !maxima.bad && !(counted && counts.bad);
}

int parquet_index_bounds(struct parquet_place p, int fd, int64_t first, uint32_t step, size_t n,
                         struct parquet_bounds *out, struct err *err)
{
	const struct parquet_chunk_info *c = parquet_chunks_of(p);
	const size_t bytes = (size_t)(c->column_index.end - c->column_index.at);
	autofree char *index = xmalloc(bytes + 1);
	struct parquet_directory d = { 0 };
	int rc = parquet_read_at(fd, c->column_index, index, err);
	if (rc < 0 || (rc = parquet_read_offsets(c, fd, &d, err)) < 0)
		return rc;
	autofree struct parquet_bounds *pages = xcalloc(d.pages.n + 1, sizeof(*pages));
	const bool usable = d.pages.n && parse_page_bounds(parquet_leaves_of(p),
	                                                   (struct str){ index, bytes }, &d, pages);
	for (size_t i = 0, page = 0; i < n; i++, first += step) {
		struct parquet_bounds b =
			usable ? (struct parquet_bounds){ INT64_MAX, INT64_MIN, false } : c->bounds;
		while (page + 1 < d.pages.n && d.pages.v[page + 1].first <= first)
			page++;
		for (size_t k = page;
		     usable && k + 1 < d.pages.n && d.pages.v[k].first < first + step; k++)
			b = (struct parquet_bounds){ MIN(b.min, pages[k].min),
				                     MAX(b.max, pages[k].max),
				                     b.nullable || pages[k].nullable };
		out[i] = (struct parquet_bounds){ MAX(b.min, c->bounds.min),
			                          MIN(b.max, c->bounds.max),
			                          b.nullable && c->bounds.nullable };
		if (out[i].min > out[i].max && (b.min <= b.max || !out[i].nullable))
			out[i] = c->bounds; /* the two contradict each other */
	}
	vec_free(&d.pages);
	return 0;
}

enum { BLOCK_WORDS = 8, BLOCK_BYTES = 32, BLOOM_HEADER_MAX = 64, BLOOM_BYTES_MAX = 2 << 20 };

int parquet_bloom_read(struct parquet_place p, int fd, struct parquet_bloom **ret, struct err *err)
{
	enum { BYTES = 1, ALGORITHM, HASH, COMPRESSION };
	char header[BLOOM_HEADER_MAX] = { 0 };
	int64_t at = parquet_chunks_of(p)->bloom.at;
	int rc = parquet_read_at(
		fd, (struct parquet_range){ at, MIN(at + BLOOM_HEADER_MAX, p.file->bytes) }, header,
		err);
	if (rc < 0)
		return rc;
	struct bytes in = bytes_of((struct str){ header, sizeof(header) });
	const struct compact_struct s = compact_read(&in);
	int64_t bytes = s.number[BYTES];
	at += (const char *)in.p - header;
	for (size_t id = ALGORITHM; id <= COMPRESSION; id++)
		in.bad |= !compact_parse(s.bytes[id]).bytes[1].p; /* each union's first member */
	if (in.bad || bytes < 0 || bytes % BLOCK_BYTES ||
	    bytes > MIN(BLOOM_BYTES_MAX, p.file->bytes - at))
		bytes = 0;
	autofree struct parquet_bloom *b = xmalloc(sizeof(*b) + (size_t)bytes);
	b->bytes = (size_t)bytes;
	rc = parquet_read_at(fd, (struct parquet_range){ at, at + bytes }, b->words, err);
	if (rc == 0)
		*ret = TAKE_PTR(b);
	return rc;
}

static size_t bloom_block(uint64_t hash, size_t bytes)
{
	return ((hash >> 32) * (bytes / BLOCK_BYTES) >> 32) * BLOCK_WORDS;
}

static uint32_t bloom_bit(uint64_t hash, size_t word)
{
	static const uint32_t salts[BLOCK_WORDS] = {
		0x47b6137b, 0x44974d91, 0x8824ad5b, 0xa2b7289d,
		0x705495c7, 0x2df1424b, 0x9efc4947, 0x5c6bfb31
	};
	return 1U << ((uint32_t)hash * salts[word] >> 27);
}

void parquet_bloom_add(uint32_t *filter, size_t bytes, struct str plain)
{
	const uint64_t hash = XXH64(plain.p, plain.len, 0);
	for (size_t i = 0; i < BLOCK_WORDS; i++)
		filter[bloom_block(hash, bytes) + i] |= bloom_bit(hash, i);
}

bool parquet_bloom_has_string(const struct parquet_bloom *b, struct str value)
{
	const uint64_t hash = XXH64(value.p, value.len, 0);
	for (size_t i = 0; b->bytes && i < BLOCK_WORDS; i++)
		if (!(b->words[bloom_block(hash, b->bytes) + i] & bloom_bit(hash, i)))
			return false;
	return true;
}

bool parquet_bloom_has_number(const struct parquet_bloom *b, struct parquet_place p, __int128 value)
{
	const struct parquet_leaf *l = parquet_leaves_of(p);
	const bool big_endian = l->conversion == PARQUET_BIG_ENDIAN;
	char plain[sizeof(value)];
	if (!l->bytes || l->bytes > sizeof(plain) ||
	    !(big_endian || l->conversion == PARQUET_SIGNED || l->conversion == PARQUET_UNSIGNED))
		return true;
	for (size_t i = 0; i < l->bytes; i++)
		plain[big_endian ? l->bytes - 1 - i : i] = (char)(value >> 8 * i);
	return parquet_bloom_has_string(b, (struct str){ plain, l->bytes });
}
