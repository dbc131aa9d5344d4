/* The encodings of a data page's values (Encodings.md). */
#include "engine/common/parquet/kernels.h"
#include "engine/common/parquet/values.h"

static bool start_lengths(struct parquet_deltas *lengths, struct bytes *in)
{
	if (!parquet_deltas_init(lengths, *in))
		return false;
	*in = parquet_deltas_rest(*lengths);
	return !in->bad;
}

/* Only for the first value, since a page of NULLs may lack the encoding's header. */
static bool start(struct parquet_decoder *d, const struct parquet_leaf *l)
{
	d->started = true;
	d->scratch.max = PARQUET_BATCH_BYTES;
	switch (d->encoding) {
	case PARQUET_PLAIN:
		if (l->physical == PARQUET_BOOLEAN) {
			d->encoding = PARQUET_RLE;
			d->runs = (struct parquet_runs){ .bits = 1,
				                         .packed = d->in.p,
				                         .end = 8 * bytes_left(&d->in) };
		}
		return true;
	case PARQUET_RLE:
		(void)bytes_take(&d->in, sizeof(uint32_t));
		d->runs = (struct parquet_runs){ .in = d->in, .bits = 1 };
		return l->physical == PARQUET_BOOLEAN;
	case PARQUET_DICTIONARY:
		d->runs.bits = bytes_one(&d->in);
		d->runs.in = d->in;
		d->runs.end =
			d->runs.bits ? 0 : SIZE_MAX; /* some writers store no runs of zero bits */
		return !d->in.bad && d->runs.bits <= 32;
	case PARQUET_DELTA:
		return (l->physical == PARQUET_INT32 || l->physical == PARQUET_INT64) &&
		       parquet_deltas_init(&d->deltas, d->in);
	case PARQUET_DELTA_LENGTH:
		return l->physical >= PARQUET_BYTES && start_lengths(&d->deltas, &d->in);
	case PARQUET_DELTA_BYTES:
		return l->physical >= PARQUET_BYTES && start_lengths(&d->prefixes, &d->in) &&
		       start_lengths(&d->deltas, &d->in);
	case PARQUET_SPLIT:
		return l->bytes && bytes_left(&d->in) % l->bytes == 0;
	default:
		return false;
	}
}

static bool read_booleans(struct parquet_decoder *d, size_t n, struct parquet_batch *b)
{
	int64_t values[] = { false, true };
	return parquet_batch_codes(b, &(struct parquet_dictionary){ .entries = 2, .ints = values },
	                           &d->runs, n);
}

static bool read_deltas(struct parquet_decoder *d, size_t n, struct parquet_batch *b)
{
	uint64_t values[PARQUET_STEP];
	if (!parquet_deltas_read(&d->deltas, n, values))
		return false;
	if (d->encoding == PARQUET_DELTA_LENGTH)
		return parquet_batch_strings(b, &d->in, values, n);
	const bool narrow = b->leaf->physical == PARQUET_INT32;
	if (narrow)
		parquet_kernels()->narrow((const int64_t *)values, n, 0, sizeof(*b->codes),
		                          b->codes);
	struct bytes plain = bytes_of(
		(struct str){ narrow ? (char *)b->codes : (char *)values, n * b->leaf->bytes });
	return parquet_batch_plain(b, &plain, n);
}

/* The scratch buffer has the previous value, and then those of this step. */
static bool read_prefixed(struct parquet_decoder *d, size_t n, struct parquet_batch *b)
{
	uint64_t prefixes[PARQUET_STEP], lengths[PARQUET_STEP];
	size_t total = 0, previous = d->scratch.len;
	if (!parquet_deltas_read(&d->prefixes, n, prefixes) ||
	    !parquet_deltas_read(&d->deltas, n, lengths))
		return false;
	const uint8_t *suffix = d->in.p;
	for (size_t i = 0; i < n; i++) {
		prefixes[i] = (uint32_t)prefixes[i];
		lengths[i] = prefixes[i] + bytes_take(&d->in, (uint32_t)lengths[i]).len;
		if (prefixes[i] > previous || d->in.bad)
			return false;
		total += previous = lengths[i];
	}
	char *to = buf_reserve(&d->scratch, total + SEGMENT_PADDING), *last = d->scratch.p;
	b->bytes.overflow |= !to;
	if (!to)
		return false;
	struct bytes all = bytes_of((struct str){ to, total });
	bool fixed = b->leaf->bytes != 0;
	for (size_t i = 0; i < n; last = to, to += lengths[i++]) {
		memcpy(mempcpy(to, last, prefixes[i]), suffix, lengths[i] - prefixes[i]);
		suffix += lengths[i] - prefixes[i];
		fixed &= lengths[i] == b->leaf->bytes;
	}
	const bool added = fixed ? parquet_batch_plain(b, &all, n)
	                         : parquet_batch_strings(b, &all, lengths, n);
	memmove(d->scratch.p, last, d->scratch.len = previous);
	return added;
}

SEGMENT_INLINE void interleave(size_t bytes, const uint8_t *in, size_t stride, size_t n,
                               char *restrict out)
{
	for (size_t i = 0; i < n; i++)
		for (size_t k = 0; k < bytes; k++)
			out[i * bytes + k] = (char)in[k * stride + i];
}

static bool read_split(struct parquet_decoder *d, size_t n, struct parquet_batch *b)
{
	const size_t bytes = b->leaf->bytes, total = bytes_left(&d->in) / bytes;
	char *to = d->position + n <= total ? buf_reserve(&d->scratch, n * bytes + SEGMENT_PADDING)
	                                    : NULL;
	if (!to)
		return false;
	if (bytes == sizeof(float))
		interleave(sizeof(float), d->in.p + d->position, total, n, to);
	else if (bytes == sizeof(double))
		interleave(sizeof(double), d->in.p + d->position, total, n, to);
	else
		interleave(bytes, d->in.p + d->position, total, n, to);
	d->position += n;
	struct bytes plain = bytes_of((struct str){ to, n * bytes });
	return parquet_batch_plain(b, &plain, n);
}

static bool read_step(struct parquet_decoder *d, size_t n, struct parquet_batch *b)
{
	parquet_batch_reserve(b, n);
	switch (d->encoding) {
	case PARQUET_PLAIN:
		return parquet_batch_plain(b, &d->in, n);
	case PARQUET_RLE:
		return read_booleans(d, n, b);
	case PARQUET_DICTIONARY:
		return parquet_batch_codes(b, d->dictionary, &d->runs, n);
	case PARQUET_DELTA_BYTES:
		return read_prefixed(d, n, b);
	case PARQUET_SPLIT:
		return read_split(d, n, b);
	default:
		return read_deltas(d, n, b);
	}
}

bool parquet_decoder_read(struct parquet_decoder *d, size_t n, struct parquet_batch *b)
{
	bool valid = !n || d->started || start(d, b->leaf);
	for (size_t done = 0; valid && done < n; done += PARQUET_STEP)
		valid = read_step(d, MIN(n - done, PARQUET_STEP), b);
	return valid;
}

bool parquet_decoder_skip(struct parquet_decoder *d, size_t n, struct parquet_batch *scratch)
{
	const struct parquet_leaf *l = scratch->leaf;
	if (n && !d->started && !start(d, l))
		return false;
	switch (d->encoding) {
	case PARQUET_PLAIN:
		(void)bytes_take(&d->in, n * l->bytes);
		for (size_t i = 0; !l->bytes && i < n; i++)
			(void)bytes_take(&d->in,
			                 sizeof(uint32_t) + (uint32_t)parquet_word(d->in.p));
		return !d->in.bad;
	case PARQUET_RLE:
	case PARQUET_DICTIONARY:
		return parquet_runs_read(&d->runs, n, NULL);
	case PARQUET_SPLIT:
		d->position += n;
		return true;
	default: /* each value depends on the previous one */
		parquet_batch_reset(scratch);
		return parquet_decoder_read(d, n, scratch);
	}
}
