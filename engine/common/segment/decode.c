/* Turns a stored page into its byte-addressable form. Every length and code is checked: the bytes may be anything. */
#include <lz4.h>
#include <zstd.h>

#include "engine/common/segment/segment_priv.h"

struct packed {
	const char *p;
	unsigned bits;
	size_t n;
};

static const char *take(struct str *in, size_t bytes)
{
	if (bytes > in->len)
		return NULL;
	in->p += bytes;
	in->len -= bytes;
	return in->p - bytes;
}

static bool take_packed(struct str *in, size_t n, unsigned bits_max, struct packed *ret)
{
	const char *head = take(in, 1);
	unsigned bits = head ? (uint8_t)*head : 0;
	if (!head || bits > bits_max || (bits > SEGMENT_PACKED_BITS && bits != 64))
		return false;
	*ret = (struct packed){ take(in, (n * bits + 7) / 8), bits, n };
	return ret->p != NULL;
}

/* Eight values at a time, which start on a byte boundary; up to seven past the end are written. sum: a prefix sum. */
SEGMENT_INLINE void unpack_loop(unsigned width, unsigned bits, bool sum, struct packed in,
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

static void unpack(unsigned width, bool sum, struct packed in, void *out)
{
	if (sum)
		SEGMENT_BY_WIDTH(width, unpack_loop, in.bits, true, in, out);
	else if (in.bits == 8 * width)
		memcpy(out, in.p, in.n * width);
	else
		SEGMENT_BY_WIDTH(width, unpack_loop, in.bits, false, in, out);
}

static bool decompress(const struct segment_page_info *info, const char *stored, char *to)
{
	memset(to + info->raw_bytes, 0, SEGMENT_PADDING);
	switch (info->codec) {
	case SEGMENT_RAW:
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

SEGMENT_INLINE bool codes_in_range(unsigned width, const struct segment_page *p)
{
	uint16_t max = 0;
	for (size_t i = 0; i < p->rows; i++) {
		uint16_t code = (uint16_t)segment_load(p->codes, width, i);
		max = code > max ? code : max;
	}
	return max < p->entries;
}

static bool read_strings(struct str in, struct segment_page *p, uint32_t *offsets)
{
	struct packed lengths;
	unsigned wrapped = 0;
	if (!take_packed(&in, p->entries, 31, &lengths))
		return false;
	offsets[0] = 0;
	unpack(sizeof(*offsets), true, lengths, offsets + 1);
	for (size_t i = 0; i < p->entries; i++)
		wrapped |= offsets[i] > offsets[i + 1];
	p->offsets = offsets;
	p->bytes = in.p;
	if (wrapped || offsets[p->entries] != in.len)
		return false;
	return !p->codes       ? p->entries == p->rows
	       : p->width == 1 ? codes_in_range(1, p)
	                       : codes_in_range(2, p);
}

static unsigned width_of(uint64_t max)
{
	return max <= UINT8_MAX ? 1 : max <= UINT16_MAX ? 2 : max <= UINT32_MAX ? 4 : 8;
}

struct segment_page *segment_decode(const struct segment_page_info *info, uint32_t rows,
                                    const char *stored)
{
	bool strings = info->encoding >= SEGMENT_PLAIN;
	unsigned width =
		width_of(strings ? info->entries - 1U : (uint64_t)info->max - (uint64_t)info->min);
	size_t words = segment_words(rows), valid_bytes = info->nulls ? 8 * words : 0;
	size_t code_bytes = info->encoding == SEGMENT_PLAIN ? 0 : 64 * words * width;
	size_t offset_bytes = strings ? sizeof(uint32_t) * (info->entries + 8U) : 0;
	size_t memory = sizeof(struct segment_page) + valid_bytes + code_bytes + offset_bytes +
	                (strings ? info->raw_bytes : 0) + SEGMENT_PADDING;
	autofree struct segment_page *p = xmalloc(memory);
	char *valid = (char *)(p + 1), *codes = valid + valid_bytes, *offsets = codes + code_bytes;
	*p = (struct segment_page){ .rows = rows,
		                    .entries = info->entries,
		                    .width = width,
		                    .base = strings ? 0 : info->min,
		                    .memory = memory };

	autofree char *scratch = !strings && info->codec != SEGMENT_RAW
	                                 ? xmalloc(info->raw_bytes + SEGMENT_PADDING)
	                                 : NULL;
	char *raw = strings ? offsets + offset_bytes : scratch;
	if (raw && !decompress(info, stored, raw))
		return NULL;
	struct str in = { raw ? raw : stored, info->raw_bytes };
	if (info->nulls) {
		const char *bits = take(&in, (rows + 7) / 8);
		if (!bits)
			return NULL;
		p->valid = memcpy(memset(valid, 0, valid_bytes), bits, (rows + 7) / 8);
	}
	if (code_bytes) {
		struct packed packed;
		if (!take_packed(&in, rows, 8 * width, &packed))
			return NULL;
		unpack(width, info->encoding == SEGMENT_DELTA, packed, codes);
		memset(codes + (size_t)rows * width, 0, code_bytes - (size_t)rows * width);
		p->codes = codes;
	}
	return (strings ? read_strings(in, p, (void *)offsets) : in.len == 0) ? TAKE_PTR(p) : NULL;
}
