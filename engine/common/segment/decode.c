/* Turns a stored page into its byte-addressable form. Every length and code is checked: the bytes may be anything. */
#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include <lz4.h>
#include <zstd.h>

#include "engine/common/segment/segment_priv.h"

static const char *take(struct str *in, size_t bytes)
{
	if (bytes > in->len)
		return NULL;
	in->p += bytes;
	in->len -= bytes;
	return in->p - bytes;
}

bool segment_take_packed(struct str *in, size_t n, unsigned bits_max, struct segment_packed *ret)
{
	const char *head = take(in, 1);
	unsigned bits = head ? (uint8_t)*head : 0;
	if (!head || bits > bits_max || (bits > SEGMENT_PACKED_BITS && bits != 64))
		return false;
	*ret = (struct segment_packed){ take(in, (n * bits + 7) / 8), bits, n };
	return ret->p != NULL;
}

/* Eight values at a time, which start on a byte boundary; up to seven past the end are written. sum: a prefix sum. */
SEGMENT_INLINE void unpack_loop(unsigned width, unsigned bits, bool sum, struct segment_packed in,
                                void *restrict out)
{
	uint64_t mask = bits == 64 ? UINT64_MAX : (1ULL << bits) - 1, total = 0;
	for (size_t i = 0; i < in.n; i += 8, in.p += bits) {
		uint64_t word;
		memcpy(&word, in.p, sizeof(word));
		if (width == 1 && !sum && bits < 8) { /* spreads all eight within the word */
			uint64_t four = (1ULL << 4 * bits) - 1,
				 two = ((1ULL << 2 * bits) - 1) * 0x100000001,
				 one = mask * 0x1000100010001;
			word = (word & four) | (word >> 4 * bits & four) << 32;
			word = (word & two) | (word >> 2 * bits & two) << 16;
			word = (word & one) | (word >> bits & one) << 8;
			memcpy((char *)out + i, &word, sizeof(word));
			continue;
		}
#pragma GCC unroll 8
		for (unsigned k = 0; k < 8; k++) {
			memcpy(&word, in.p + k * bits / 8, sizeof(word));
			total = (sum ? total : 0) + (word >> (k * bits % 8) & mask);
			segment_store(out, width, i + k, total);
		}
	}
}

#if defined(__x86_64__)
/* Each half of a vector takes four values. A value lies in the word at its first byte, and in the byte after that word. */
__attribute__((target("avx2"))) static void unpack_avx2(unsigned width, struct segment_packed in,
                                                        char *out)
{
	const unsigned half = 4 * in.bits / 8;
	uint32_t words[8], bytes[8], shifts[8];
	for (unsigned k = 0; k < 8; k++) {
		const unsigned first = k * in.bits / 8 - (k < 4 ? 0 : half);
		words[k] = 0x03020100 + first * 0x01010101;
		bytes[k] = 0x80808000 + first + 4;
		shifts[k] = k * in.bits % 8;
	}
	const __m256i word = _mm256_loadu_si256((const void *)words),
		      byte = _mm256_loadu_si256((const void *)bytes),
		      right = _mm256_loadu_si256((const void *)shifts),
		      left = _mm256_sub_epi32(_mm256_set1_epi32(32), right),
		      mask = _mm256_set1_epi32((int)((1U << in.bits) - 1));
	for (size_t i = 0; i < in.n; i += 8, in.p += in.bits) {
		const __m256i raw =
			_mm256_loadu2_m128i((const void *)(in.p + half), (const void *)in.p);
		__m256i v = _mm256_srlv_epi32(_mm256_shuffle_epi8(raw, word), right);
		if (width == 4) {
			v |= _mm256_sllv_epi32(_mm256_shuffle_epi8(raw, byte), left);
			_mm256_storeu_si256((void *)(out + 4 * i), v & mask);
		} else {
			v &= mask;
			_mm_storeu_si128((void *)(out + 2 * i),
			                 _mm_packus_epi32(_mm256_castsi256_si128(v),
			                                  _mm256_extracti128_si256(v, 1)));
		}
	}
}
#endif

static void unpack(unsigned width, bool sum, struct segment_packed in, void *out)
{
	if (sum)
		SEGMENT_BY_WIDTH(width, unpack_loop, in.bits, true, in, out);
	else if (in.bits == 8 * width)
		memcpy(out, in.p, in.n * width);
#if defined(__x86_64__)
	else if ((width == 2 || width == 4) && __builtin_cpu_supports("avx2"))
		unpack_avx2(width, in, out);
#endif
	else
		SEGMENT_BY_WIDTH(width, unpack_loop, in.bits, false, in, out);
}

static bool decompress(const struct segment_page_info *info, const char *stored, char *to)
{
	memset(to + info->raw_bytes, 0, SEGMENT_PADDING);
	switch (info->codec) {
	case SEGMENT_RAW:
		if (to != stored)
			memcpy(to, stored, info->raw_bytes);
		return true;
	case SEGMENT_LZ4:
		return LZ4_decompress_safe(stored, to, (int)info->stored_bytes,
		                           (int)info->raw_bytes) == (int)info->raw_bytes;
	default:
		return ZSTD_decompress(to, info->raw_bytes, stored, info->stored_bytes) ==
		       info->raw_bytes;
	}
}

SEGMENT_INLINE bool codes_in_range(unsigned width, struct segment_page p)
{
	const uint32_t last = p.entries - 1;
	uint8_t beyond8 = 0; /* one of each width, so that the loop is vectorized at that width */
	uint16_t beyond16 = 0;
	uint32_t beyond32 = 0;
	for (size_t i = 0; i < p.rows; i++) {
		const uint64_t code = segment_load(p.codes, width, i);
		if (width == 1)
			beyond8 |= (uint8_t)code > (uint8_t)last;
		else if (width == 2)
			beyond16 |= (uint16_t)code > (uint16_t)last;
		else
			beyond32 |= (uint32_t)code > last;
	}
	return !(beyond8 | beyond16 | beyond32);
}

static bool take_offsets(struct str *in, size_t entries, uint32_t *offsets)
{
	struct segment_packed lengths;
	unsigned wrapped = 0;
	if (!segment_take_packed(in, entries, 31, &lengths))
		return false;
	/* Only unpacking without the sum is vectorized, so two passes are faster than one. */
	unpack(sizeof(*offsets), false, lengths, offsets + 1);
	offsets[0] = 0;
	uint32_t total = 0;
#pragma GCC unroll 8
	for (size_t i = 1; i <= entries; i++)
		offsets[i] = total += offsets[i];
	for (size_t i = 0; entries << lengths.bits > UINT32_MAX && i < entries; i++)
		wrapped |= offsets[i] > offsets[i + 1];
	return !wrapped;
}

static bool read_strings(struct str in, struct segment_page *p, uint32_t *offsets)
{
	if (!take_offsets(&in, p->entries, offsets) || offsets[p->entries] != in.len)
		return false;
	p->offsets = offsets;
	p->bytes = in.p;
	return p->codes ? SEGMENT_BY_WIDTH(p->width, codes_in_range, *p) : p->entries == p->rows;
}

bool segment_decode_dictionary(const struct segment_dictionary_info *info, const char *stored,
                               struct segment_dictionary *d)
{
	const struct segment_page_info sizes = { .stored_bytes = info->stored_bytes,
		                                 .raw_bytes = info->raw_bytes,
		                                 .codec = (uint8_t)info->codec };
	struct str lengths = { d->bytes + info->text_bytes, info->raw_bytes - info->text_bytes };
	if (!decompress(&sizes, stored, d->bytes) ||
	    !take_offsets(&lengths, d->entries, d->offsets) || lengths.len ||
	    d->offsets[d->entries] != info->text_bytes)
		return false;
	memset(d->bytes + info->text_bytes, 0, SEGMENT_PADDING);
	return true;
}

struct layout { /* of a decoded page: these follow the struct, and the raw bytes of strings follow the head */
	unsigned width;
	size_t valid_bytes, code_bytes, head_bytes;
};

/* shared: the entries of its shared dictionary, or 0. */
static struct layout layout_of(const struct segment_page_info *info, uint32_t rows, uint32_t shared)
{
	const bool strings = info->encoding >= SEGMENT_PLAIN && !shared;
	const size_t words = segment_words(rows);
	struct layout l = { .valid_bytes = info->nulls ? 8 * words : 0 };
	l.width = segment_width_of(shared    ? shared - 1
	                           : strings ? info->entries - 1U
	                                     : (uint64_t)info->max - (uint64_t)info->min);
	l.code_bytes = info->encoding == SEGMENT_PLAIN ? 0 : 64 * words * l.width;
	l.head_bytes = sizeof(struct segment_page) + l.valid_bytes + l.code_bytes +
	               (strings ? sizeof(uint32_t) * (info->entries + 8U) : 0);
	return l;
}

/* Either stored or in_place is NULL. */
static struct segment_page *decode(const struct segment_page_info *info, uint32_t rows,
                                   const char *stored, uint32_t shared, void *in_place)
{
	const bool strings = info->encoding >= SEGMENT_PLAIN && !shared;
	const struct layout l = layout_of(info, rows, shared);
	const unsigned width = l.width;
	const size_t valid_bytes = l.valid_bytes, code_bytes = l.code_bytes,
		     memory = l.head_bytes + (strings ? info->raw_bytes : 0) + SEGMENT_PADDING;
	autofree struct segment_page *p = in_place ? in_place : xmalloc(memory);
	char *valid = (char *)(p + 1), *codes = valid + valid_bytes, *offsets = codes + code_bytes;
	*p = (struct segment_page){ .rows = rows,
		                    .entries = info->entries,
		                    .width = width,
		                    .base = strings || shared ? 0 : info->min,
		                    .memory = memory };

	autofree char *scratch = !strings && info->codec != SEGMENT_RAW
	                                 ? xmalloc(info->raw_bytes + SEGMENT_PADDING)
	                                 : NULL;
	char *raw = strings ? (char *)p + l.head_bytes : scratch;
	if (raw && stored && !decompress(info, stored, raw))
		return NULL;
	struct str in = { raw ? raw : stored, info->raw_bytes };
	if (info->nulls) {
		const char *bits = take(&in, (rows + 7) / 8);
		if (!bits)
			return NULL;
		p->valid = memcpy(memset(valid, 0, valid_bytes), bits, (rows + 7) / 8);
	}
	if (code_bytes) {
		struct segment_packed packed;
		if (!segment_take_packed(&in, rows, 8 * width, &packed))
			return NULL;
		unpack(width, info->encoding == SEGMENT_DELTA, packed, codes);
		memset(codes + (size_t)rows * width, 0, code_bytes - (size_t)rows * width);
		p->codes = codes;
	}
	return (strings ? read_strings(in, p, (void *)offsets) : in.len == 0) ? TAKE_PTR(p) : NULL;
}

size_t segment_headroom(const struct segment_page_info *info, uint32_t rows)
{
	const bool has_text =
		info->encoding == SEGMENT_PLAIN || info->encoding == SEGMENT_DICTIONARY;
	return has_text && info->codec == SEGMENT_RAW ? layout_of(info, rows, 0).head_bytes : 0;
}

struct segment_page *segment_decode_in_place(const struct segment_page_info *info, uint32_t rows,
                                             void *memory)
{
	return decode(info, rows, NULL, 0, memory);
}

struct segment_page *segment_decode(const struct segment_page_info *info, uint32_t rows,
                                    const char *stored, struct segment_dictionary *shared)
{
	if (!shared)
		return decode(info, rows, stored, 0, NULL);
	struct segment_page_info codes = *info;
	codes.stored_bytes -= (uint32_t)sizeof(uint32_t);
	codes.raw_bytes -= (uint32_t)sizeof(uint32_t);
	_cleanup_(segment_page_freep) struct segment_page *p =
		decode(&codes, rows, stored, shared->entries, NULL);
	if (p)
		segment_page_share(p, shared);
	return p && SEGMENT_BY_WIDTH(p->width, codes_in_range, *p) ? TAKE_PTR(p) : NULL;
}
