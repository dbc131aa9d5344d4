/* A column is the heads of its frames, then their differences, then padding, so that each difference can be accessed as a whole word. */
#include "engine/executor/preagg/packed.h"

#include <sys/param.h>

#include "engine/common/segment/value.h"

enum { FRAME_ROWS = 128, WORD = sizeof(uint64_t) };

struct preagg_packed { /* the head of a frame */
	uint64_t least;
	uint32_t offset; /* The offset of the frame's differences from the first head. */
	uint32_t width;
};

SEGMENT_INLINE struct preagg_packed measure(unsigned width, const char *values, size_t n)
{
	int64_t least = INT64_MAX, most = INT64_MIN;
	for (size_t i = 0; i < n; i++) {
		const int64_t value = segment_load_signed(width, values + i * width);
		least = MIN(least, value);
		most = MAX(most, value);
	}
	const uint64_t range = (uint64_t)most - (uint64_t)least;
	return (struct preagg_packed){ .least = (uint64_t)least,
		                       .width = range ? WORD - (uint32_t)__builtin_clzll(range) / 8
		                                      : 0 };
}

SEGMENT_INLINE void subtract(unsigned width, const char *values, size_t n,
                             struct preagg_packed head, char *out)
{
	for (size_t i = 0; i < n; i++) {
		const uint64_t difference =
			(uint64_t)segment_load_signed(width, values + i * width) - head.least;
		memcpy(out + i * head.width, &difference, WORD);
	}
}

/* Returns the column's bytes. With `to` NULL it only counts them. */
static size_t pack(struct preagg_plain from, void *to)
{
	struct preagg_packed *heads = to;
	size_t bytes = howmany(from.rows, FRAME_ROWS) * sizeof(*heads);
	if (!from.width)
		return 0;
	for (size_t first = 0; first < from.rows; first += FRAME_ROWS) {
		const size_t n = MIN(from.rows - first, (size_t)FRAME_ROWS);
		const char *values = from.values + first * from.width;
		struct preagg_packed head = SEGMENT_BY_WIDTH(from.width, measure, values, n);
		head.offset = (uint32_t)bytes;
		bytes += n * head.width;
		if (!to)
			continue;
		heads[first / FRAME_ROWS] = head;
		SEGMENT_BY_WIDTH(from.width, subtract, values, n, head, (char *)to + head.offset);
	}
	return (howmany(bytes, WORD) + 1) * WORD;
}

size_t preagg_packed_bytes(struct preagg_plain from)
{
	return pack(from, NULL);
}

const struct preagg_packed *preagg_pack(struct preagg_plain from, char **at)
{
	void *column = *at;
	*at += pack(from, column);
	return from.width ? column : NULL;
}

SEGMENT_INLINE int64_t unpack(const char *difference, uint64_t mask, uint64_t least)
{
	uint64_t word = 0;
	memcpy(&word, difference, WORD);
	return (int64_t)(least + (word & mask));
}

void preagg_packed_gather(const struct preagg_packed *column, const uint32_t *rows, size_t n,
                          int64_t *restrict out)
{
	if (!column)
		memset(out, 0, n * sizeof(*out));
	for (size_t i = 0; column && i < n;) {
		const size_t skipped = rows[i] % FRAME_ROWS, first = rows[i] - skipped,
			     run = MIN(FRAME_ROWS - skipped, n - i);
		const struct preagg_packed head = column[first / FRAME_ROWS];
		const char *differences = (const char *)column + head.offset;
		const uint64_t mask = head.width ? UINT64_MAX >> 8 * (WORD - head.width) : 0;
		/* Consecutive rows need no index. */
		if (rows[i + run - 1] == rows[i] + run - 1) {
#pragma GCC unroll 4
			for (size_t k = 0; k < run; k++)
				out[i + k] = unpack(differences + (skipped + k) * head.width, mask,
				                    head.least);
			i += run;
			continue;
		}
		for (; i < n && rows[i] - first < FRAME_ROWS; i++)
			out[i] = unpack(differences + (rows[i] - first) * head.width, mask,
			                head.least);
	}
}
