/* Chooses a page's encoding and writes it. */
#include <errno.h>

#include <lz4.h>
#define XXH_INLINE_ALL
#include <xxhash.h>
#include <zstd.h>

#include "engine/common/segment/compression.h"
#include "engine/common/segment/segment_priv.h"
#include "lib/base/crc.h"

enum { COMPRESS_FROM = 128, DICTIONARY_TRIAL = 2048, BLOOM_KEYS_PER_WORD = 5 };

struct segment_encoder {
	uint32_t rows;
	uint64_t *numbers, *codes;
	int64_t *narrowed;
	struct str *distinct;
	size_t n_distinct;
	bool collected;
	uint32_t *slots; /* 16 bits of the hash, and the entry + 1 */
	size_t n_slots;
	struct buf raw;
	ZSTD_CCtx *zstd;
};

uint64_t segment_hash_bytes(struct str s)
{
	return XXH3_64bits(s.p, s.len);
}

struct segment_encoder *segment_encoder_new(uint32_t rows)
{
	struct segment_encoder *e = xmalloc(sizeof(*e));
	*e = (struct segment_encoder){ .rows = rows,
		                       .n_slots = 2,
		                       .raw = BUF_INIT(SEGMENT_PAGE_MAX) };
	while (e->n_slots < 2 * (size_t)rows)
		e->n_slots *= 2;
	e->numbers = xmalloc(rows * sizeof(*e->numbers));
	e->codes = xmalloc(rows * sizeof(*e->codes));
	e->narrowed = xmalloc(rows * sizeof(*e->narrowed));
	e->distinct = xmalloc(rows * sizeof(*e->distinct));
	e->slots = xmalloc(e->n_slots * sizeof(*e->slots));
	return e;
}

void segment_encoder_free(struct segment_encoder *e)
{
	free(e->numbers);
	free(e->codes);
	free(e->narrowed);
	free(e->distinct);
	free(e->slots);
	free(e->raw.p);
	(void)ZSTD_freeCCtx(e->zstd);
	free(e);
}

const struct str *segment_encoder_distinct(const struct segment_encoder *e, size_t *ret_n)
{
	*ret_n = e->n_distinct;
	return e->collected ? e->distinct : NULL;
}

/* A byte with the bit width, then the numbers, least significant bit first. */
static void pack(struct buf *out, const uint64_t *numbers, size_t n)
{
	uint64_t any = 0, pending = 0;
	for (size_t i = 0; i < n; i++)
		any |= numbers[i];
	unsigned bits = any ? 64 - (unsigned)__builtin_clzll(any) : 0, filled = 0;
	bits = bits > SEGMENT_PACKED_BITS ? 64 : bits;
	size_t bytes = (n * bits + 7) / 8;
	char *to = buf_reserve(out, 1 + bytes + sizeof(pending));
	if (!to)
		return;
	*to++ = (char)bits;
	out->len += 1 + bytes;
	if (bits == 64)
		memcpy(to, numbers, bytes);
	size_t i = 0;
	for (; bits && bits <= 8 && i + 8 <= n; i += 8, to += bits) { /* eight fill whole bytes */
		uint64_t eight = 0;
		for (size_t k = 8; k-- > 0;)
			eight = eight << bits | numbers[i + k];
		memcpy(to, &eight, sizeof(eight));
	}
	for (; bits % 64 && i < n; i++) {
		pending |= numbers[i] << filled;
		filled += bits;
		memcpy(to, &pending, sizeof(pending));
		to += filled / 8;
		pending >>= filled & ~7U;
		filled %= 8;
	}
}

static uint16_t add_validity(struct segment_encoder *e, const bool *nulls)
{
	uint64_t valid[SEGMENT_GROUP_WORDS] = { 0 };
	unsigned count = 0;
	for (size_t i = 0; nulls && i < e->rows; i++) {
		count += nulls[i];
		valid[i / 64] |= (uint64_t)!nulls[i] << (i % 64);
	}
	if (count)
		(void)buf_add(&e->raw, valid, (e->rows + 7) / 8);
	return (uint16_t)count;
}

static void encode_ints(struct segment_encoder *e, struct segment_values v,
                        struct segment_page_info *info)
{
	int64_t min = INT64_MAX, max = INT64_MIN;
	uint64_t *numbers = e->numbers, last = 0;
	size_t rows = e->rows;
	bool sorted = true;
	for (size_t i = 0; i < rows; i++) {
		if (v.nulls && v.nulls[i])
			continue;
		min = v.ints[i] < min ? v.ints[i] : min;
		max = v.ints[i] > max ? v.ints[i] : max;
	}
	for (size_t i = 0; i < rows; i++) {
		uint64_t code = v.nulls && v.nulls[i] ? last : (uint64_t)v.ints[i] - (uint64_t)min;
		sorted &= code >= last;
		numbers[i] = last = code;
	}
	sorted &= last > UINT8_MAX; /* narrower deltas save too little for their slower decoding */
	for (size_t i = rows - 1; sorted && i > 0; i--)
		numbers[i] -= numbers[i - 1];
	info->min = min <= max ? min : 0;
	info->max = min <= max ? max : 0;
	info->encoding = sorted ? SEGMENT_DELTA : SEGMENT_PACKED;
	pack(&e->raw, numbers, rows);
}

/* Fills distinct and codes; gives up early on strings that hardly repeat. */
static bool collect_distinct(struct segment_encoder *e, struct segment_values v)
{
	memset(e->slots, 0, e->n_slots * sizeof(*e->slots));
	e->n_distinct = 0;
	for (size_t i = 0; i < e->rows; i++) {
		e->codes[i] = 0;
		if (v.nulls && v.nulls[i])
			continue;
		if (e->n_distinct == DICTIONARY_TRIAL &&
		    i < DICTIONARY_TRIAL + DICTIONARY_TRIAL / 16)
			return false;
		uint64_t hash = segment_hash_bytes(v.strings[i]);
		uint32_t tag = (uint32_t)(hash >> 48), slot;
		size_t at = hash & (e->n_slots - 1);
		while ((slot = e->slots[at]) &&
		       (slot >> 16 != tag ||
		        !segment_equal(e->distinct[(uint16_t)slot - 1], v.strings[i])))
			at = (at + 1) & (e->n_slots - 1);
		if (!slot) {
			e->distinct[e->n_distinct++] = v.strings[i];
			slot = e->slots[at] = tag << 16 | (uint32_t)e->n_distinct;
		}
		e->codes[i] = (uint16_t)slot - 1U;
	}
	return true;
}

static void encode_strings(struct segment_encoder *e, enum segment_kind kind,
                           struct segment_values v, struct segment_page_info *info)
{
	size_t n = e->rows, bytes = 0;
	e->collected = collect_distinct(e, v);
	info->encoding = SEGMENT_PLAIN;
	if (e->collected && e->n_distinct && e->n_distinct <= n * 2 / 3) {
		info->encoding = SEGMENT_DICTIONARY;
		pack(&e->raw, e->codes, n);
		v = (struct segment_values){ .strings = e->distinct };
		n = e->n_distinct;
	}
	info->entries = (uint16_t)n;
	info->min = INT64_MAX;
	info->max = INT64_MIN;
	for (size_t i = 0; i < n; i++)
		bytes += e->numbers[i] = v.nulls && v.nulls[i] ? 0 : v.strings[i].len;
	pack(&e->raw, e->numbers, n);
	char *to = buf_reserve(&e->raw, bytes);
	for (size_t i = 0; to && i < n; i++) {
		if (v.nulls && v.nulls[i])
			continue;
		int64_t key = segment_string_key(kind, v.strings[i]);
		info->min = key < info->min ? key : info->min;
		info->max = key > info->max ? key : info->max;
		if (v.strings[i].len)
			to = mempcpy(to, v.strings[i].p, v.strings[i].len);
	}
	e->raw.len += to ? bytes : 0;
}

static const int64_t *narrow(struct segment_encoder *e, struct segment_values v)
{
	for (size_t i = 0; i < e->rows; i++) {
		__int128 value = v.nulls && v.nulls[i] ? 0 : segment_wide_of(v.strings[i]);
		e->narrowed[i] = (int64_t)value;
		if (e->narrowed[i] != value)
			return NULL;
	}
	return e->narrowed;
}

/* Only where it saves a quarter. Text gains much from zstd's entropy coding; packed numbers only have runs to lose. */
static void compress(struct segment_encoder *e, int level, char *to, struct segment_page_info *info)
{
	size_t len = e->raw.len, room = len - len / 4, got = 0;
	bool zstd = level ? level > 0
	                  : info->entries && info->encoding != SEGMENT_SHARED &&
	                            len > 2 * (size_t)e->rows;
	if (len >= COMPRESS_FROM && zstd) {
		e->zstd = e->zstd ? e->zstd : ZSTD_createCCtx();
		got = e->zstd ? ZSTD_compressCCtx(e->zstd, to, room, e->raw.p, len,
		                                  level ? level : 1)
		              : 0;
		got = ZSTD_isError(got) ? 0 : got;
	} else if (len >= COMPRESS_FROM && level != SEGMENT_COMPRESSION_NONE) {
		got = (size_t)LZ4_compress_default(e->raw.p, to, (int)len, (int)room);
	}
	if (!got)
		memcpy(to, e->raw.p, len);
	info->codec = !got ? SEGMENT_RAW : zstd ? SEGMENT_ZSTD : SEGMENT_LZ4;
	info->raw_bytes = (uint32_t)len;
	info->stored_bytes = (uint32_t)(got ? got : len);
	info->crc = crc32c(0, to, info->stored_bytes);
}

static void add_bloom(const struct segment_encoder *e, enum segment_kind kind,
                      struct segment_values v, struct buf *out, struct segment_page_info *info)
{
	uint64_t span = (uint64_t)info->max - (uint64_t)info->min;
	size_t keys = !v.ints ? info->entries : span < e->rows ? span : e->rows;
	size_t words = keys / BLOOM_KEYS_PER_WORD + 1;
	autofree uint64_t *bloom = xcalloc(words, sizeof(*bloom));
	for (size_t i = 0; i < e->rows; i++) {
		if (v.nulls && v.nulls[i])
			continue;
		uint64_t hash = v.ints ? segment_hash_int(v.ints[i])
		                       : segment_hash_string(kind, v.strings[i]);
		bloom[segment_bloom_word(hash, words)] |= segment_bloom_bits(hash);
	}
	info->bloom_words = (uint32_t)words;
	(void)buf_add(out, bloom, words * sizeof(*bloom));
	(void)buf_addle(out, crc32c(0, bloom, words * sizeof(*bloom)), sizeof(*bloom));
}

/* Into e->raw. */
static struct segment_page_info encode(struct segment_encoder *e, enum segment_kind kind,
                                       struct segment_values *values)
{
	buf_reset(&e->raw);
	e->collected = false;
	struct segment_page_info info = { .nulls = add_validity(e, values->nulls) };
	if (kind != SEGMENT_INT)
		values->ints = kind == SEGMENT_WIDE ? narrow(e, *values) : NULL;
	if (values->ints)
		encode_ints(e, *values, &info);
	else
		encode_strings(e, kind, *values, &info);
	return info;
}

struct segment_page *segment_page_of(enum segment_kind kind, struct segment_values values,
                                     uint32_t rows)
{
	_cleanup_(segment_encoder_freep) struct segment_encoder *e = segment_encoder_new(rows);
	struct segment_page_info info = encode(e, kind, &values);
	info.raw_bytes = info.stored_bytes = (uint32_t)e->raw.len;
	return buf_add(&e->raw, (char[SEGMENT_PADDING]){ 0 }, SEGMENT_PADDING) < 0
	               ? NULL
	               : segment_decode(&info, rows, e->raw.p, NULL);
}

/* Appends e->raw. */
static int store(struct segment_encoder *e, const struct segment_column *column,
                 uint32_t dictionary, struct buf *out, struct segment_page_info *info,
                 struct err *err)
{
	info->offset = out->len;
	char *to = e->raw.overflow ? NULL : buf_reserve(out, e->raw.len + sizeof(dictionary));
	if (!to)
		return err_set(err, -EINVAL, "Cannot store column '%s': a page exceeds %d bytes",
		               column->name, SEGMENT_PAGE_MAX);
	compress(e, column->compression, to, info);
	if (info->encoding == SEGMENT_SHARED) {
		memcpy(to + info->stored_bytes, &dictionary, sizeof(dictionary));
		info->crc = crc32c(info->crc, &dictionary, sizeof(dictionary));
		info->stored_bytes += (uint32_t)sizeof(dictionary);
		info->raw_bytes += (uint32_t)sizeof(dictionary);
	}
	out->len += info->stored_bytes;
	return 0;
}

int segment_encode(struct segment_encoder *e, const struct segment_column *column,
                   struct segment_values values, struct buf *out, struct segment_page_info *ret,
                   struct err *err)
{
	*ret = encode(e, column->kind, &values);
	int rc = store(e, column, 0, out, ret, err);
	if (rc == 0 && column->indexed)
		add_bloom(e, column->kind, values, out, ret);
	return rc;
}

int segment_encode_coded(struct segment_encoder *e, const struct segment_column *column,
                         struct segment_values values, const struct segment_coded *coded,
                         struct buf *out, struct segment_page_info *ret, struct err *err)
{
	buf_reset(&e->raw);
	e->collected = false;
	*ret = coded->zone;
	ret->encoding = SEGMENT_SHARED;
	ret->nulls = add_validity(e, values.nulls);
	for (size_t i = 0; i < e->rows; i++)
		e->codes[i] = coded->codes[i];
	pack(&e->raw, e->codes, e->rows);
	values.ints = NULL;
	int rc = store(e, column, coded->dictionary, out, ret, err);
	if (rc == 0 && column->indexed)
		add_bloom(e, column->kind, values, out, ret);
	return rc;
}

/* Codes that nearly fill their bytes are copied, which is faster to write and to read. */
SEGMENT_INLINE void add_codes(unsigned width, struct segment_encoder *e, struct segment_page p,
                              uint64_t least, uint64_t span)
{
	uint64_t *restrict numbers = e->numbers;
	if (!least && (p.offsets || !p.valid) && segment_width_of(span) == width &&
	    span >> (6 * width - 1)) {
		(void)buf_addle(&e->raw, 8UL * width, 1);
		(void)buf_add(&e->raw, p.codes, (size_t)p.rows * width);
		return;
	}
	if (!span) {
		(void)buf_addc(&e->raw, 0);
		return;
	}
	for (size_t i = 0; i < p.rows; i++)
		numbers[i] = segment_load(p.codes, width, i) - least;
	for (size_t i = 0; p.valid && i < p.rows; i++)
		numbers[i] &= -(uint64_t)segment_bit(p.valid, i);
	pack(&e->raw, numbers, p.rows);
}

static void add_lengths(struct buf *out, const struct segment_page *p)
{
	autofree uint64_t *lengths = xmalloc(p->entries * sizeof(*lengths));
	for (size_t i = 0; i < p->entries; i++)
		lengths[i] = p->offsets[i + 1] - p->offsets[i];
	pack(out, lengths, p->entries);
}

static size_t add_text(struct buf *out, const struct segment_page *p)
{
	const size_t bytes = p->offsets[p->entries] - p->offsets[0];
	(void)buf_add(out, p->bytes + p->offsets[0], bytes);
	return bytes;
}

int segment_encode_page(struct segment_encoder *e, const struct segment_column *column,
                        const struct segment_page *p, uint32_t dictionary, struct buf *out,
                        struct segment_page_info *ret, struct err *err)
{
	buf_reset(&e->raw);
	e->collected = false;
	*ret = segment_page_zone(column->kind, p);
	ret->encoding = p->shared ? SEGMENT_SHARED : !p->offsets ? SEGMENT_PACKED : SEGMENT_PLAIN;
	if (ret->nulls)
		(void)buf_add(&e->raw, p->valid, (p->rows + 7) / 8);
	const uint64_t least = p->offsets ? 0 : (uint64_t)ret->min - (uint64_t)p->base,
		       span = p->offsets ? p->entries - 1 : (uint64_t)ret->max - (uint64_t)ret->min;
	if (p->codes)
		SEGMENT_BY_WIDTH(p->width, add_codes, e, *p, least, span);
	if (p->offsets && !p->shared) {
		ret->entries = (uint16_t)p->entries;
		add_lengths(&e->raw, p);
		(void)add_text(&e->raw, p);
	}
	return store(e, column, dictionary, out, ret, err);
}

bool segment_encode_dictionary(const struct segment_page *p, int compression, struct buf *out,
                               struct segment_dictionary_info *ret)
{
	_cleanup_(segment_encoder_freep) struct segment_encoder *e = segment_encoder_new(1);
	struct segment_page_info info = { .entries = 1 };
	const size_t text_bytes = add_text(&e->raw, p);
	add_lengths(&e->raw, p);
	char *to = e->raw.overflow ? NULL : buf_reserve(out, e->raw.len);
	if (!to)
		return false;
	compress(e, compression, to, &info);
	*ret = (struct segment_dictionary_info){ out->len,       info.stored_bytes,
		                                 info.raw_bytes, (uint32_t)text_bytes,
		                                 info.crc,       p->entries,
		                                 info.codec };
	out->len += info.stored_bytes;
	return true;
}
