#include "engine/common/parquet/runs.h"

#include <sys/param.h>

#include "engine/common/parquet/kernels.h"

enum { LOADED_BITS = 56, BLOCK_VALUES_MAX = 1 << 24 };

/* Writers may leave out the padding of the last group. Returns how many of the values are there. */
static size_t take_packed(struct bytes *in, size_t values, unsigned bits)
{
	const size_t bytes = values / 8 * bits, left = bytes_left(in);
	in->p += MIN(bytes, left);
	return bytes <= left ? values : left * 8 / bits;
}

SEGMENT_INLINE bool next_run(struct parquet_runs *r)
{
	const uint32_t header = (uint32_t)bytes_varint(&r->in);
	r->at = 0;
	r->end = header >> 1;
	r->packed = header & 1 ? r->in.p : NULL;
	if (r->in.bad)
		return false;
	if (r->packed) {
		r->end = take_packed(&r->in, 8 * r->end, r->bits);
		return true;
	}
	r->value = (uint32_t)parquet_bits(r->in.p, 0, (r->bits + 7) & ~7U);
	(void)bytes_take(&r->in, (r->bits + 7) / 8);
	return !r->in.bad && !((uint64_t)r->value >> r->bits);
}

static void unpack(const uint8_t *packed, unsigned bits, size_t at, size_t n, uint32_t *out)
{
	for (; n && at % 8; n--)
		*out++ = (uint32_t)parquet_bits(packed, at++ * bits, bits);
	parquet_kernels()->unpack(packed + at / 8 * bits, bits, n / 8, out);
	for (size_t i = n / 8 * 8; i < n; i++)
		out[i] = (uint32_t)parquet_bits(packed, (at + i) * bits, bits);
}

bool parquet_runs_read(struct parquet_runs *r, size_t n, uint32_t *restrict out)
{
	for (size_t done = 0, count; done < n; done += count, r->at += count) {
		if (r->at == r->end && !next_run(r))
			return false;
		count = MIN(n - done, r->end - r->at);
		if (out && r->packed)
			unpack(r->packed, r->bits, r->at, count, out + done);
		else if (out)
			for (size_t i = 0; i < count; i++)
				out[done + i] = r->value;
	}
	return true;
}

static bool match_packed(const struct parquet_runs *r, uint32_t max, size_t n, uint64_t *ret)
{
	uint32_t values[LOADED_BITS];
	uint64_t bits = 0;
	bool valid = true;
	unpack(r->packed, r->bits, r->at, n, values);
	for (size_t i = 0; i < n; i++) {
		bits |= (uint64_t)(values[i] == max) << i;
		valid &= values[i] <= max;
	}
	*ret = bits;
	return valid;
}

bool parquet_runs_bitmap(struct parquet_runs *r, uint32_t max, size_t n, uint64_t *restrict bitmap,
                         size_t first, size_t *ret_ones)
{
	size_t ones = 0;
	for (size_t at = first, count; at < first + n; at += count, r->at += count) {
		if (r->at == r->end && !next_run(r))
			return false;
		count = MIN(MIN(first + n - at, r->end - r->at), LOADED_BITS);
		const uint64_t one = r->value == max;
		uint64_t bits = (one << count) - one;
		if (r->packed && max == 1)
			bits = parquet_bits(r->packed, r->at, (unsigned)count);
		else if (r->packed ? !match_packed(r, max, count, &bits) : r->value > max)
			return false;
		ones += r->packed ? (size_t)__builtin_popcountll(bits) : count * one;
		bitmap[at / 64] |= bits << at % 64;
		bitmap[at / 64 + 1] |= bits >> 1 >> (63 - at % 64);
	}
	*ret_ones = ones;
	return true;
}

bool parquet_deltas_init(struct parquet_deltas *d, struct bytes in)
{
	const uint64_t block = bytes_varint(&in), miniblocks = bytes_varint(&in),
		       total = bytes_varint(&in), first = (uint64_t)bytes_zigzag(&in);
	if (in.bad || block > BLOCK_VALUES_MAX || !miniblocks || miniblocks > block ||
	    block % (8 * miniblocks))
		return false;
	*d = (struct parquet_deltas){ .in = in,
		                      .left = total,
		                      .last = first,
		                      .miniblocks = miniblocks,
		                      .size = block / miniblocks };
	return true;
}

static bool next_miniblock(struct parquet_deltas *d)
{
	if (d->widths.p == d->widths.end) {
		d->min = (uint64_t)bytes_zigzag(&d->in);
		d->widths = bytes_of(bytes_take(&d->in, d->miniblocks));
	}
	d->bits = bytes_one(&d->widths);
	d->packed = d->in.p;
	d->at = 0;
	d->end = take_packed(&d->in, d->size, d->bits);
	return !d->in.bad && d->bits <= 64 && d->end >= MIN(d->size, d->left);
}

bool parquet_deltas_read(struct parquet_deltas *d, size_t n, uint64_t *restrict out)
{
	uint32_t deltas[PARQUET_STEP];
	uint64_t last = d->last;
	if (n > d->left)
		return false;
	if (n && !d->started) {
		d->started = true;
		*out++ = last;
		d->left--;
		n--;
	}
	for (size_t count; n; n -= count, out += count, d->at += count, d->left -= count) {
		if (d->at == d->end && !next_miniblock(d))
			return false;
		count = MIN(n, d->end - d->at);
		if (d->bits <= 32) {
			unpack(d->packed, d->bits, d->at, count, deltas);
			for (size_t i = 0; i < count; i++)
				out[i] = last += d->min + deltas[i];
			continue;
		}
		for (size_t i = 0, at = d->at * d->bits; i < count; i++, at += d->bits)
			out[i] = last +=
				d->min + (parquet_bits(d->packed, at, 32) |
			                  parquet_bits(d->packed, at + 32, d->bits - 32) << 32);
	}
	d->last = last;
	return true;
}

struct bytes parquet_deltas_rest(struct parquet_deltas d)
{
	for (d.left -= d.left > 0; d.left && !d.in.bad; d.left -= MIN(d.left, d.size))
		if (!next_miniblock(&d))
			(void)bytes_fail(&d.in);
	return d.in;
}
