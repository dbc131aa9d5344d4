/* Converts physical values, and collects them. */
#include "engine/common/formats/calendar.h"
#include "engine/common/formats/lines.h"
#include "engine/common/parquet/kernels.h"
#include "engine/common/parquet/values.h"

enum { COPY_BYTES = 48, JULIAN_EPOCH = 2440588, INT96_BYTES = 12 };

void parquet_batch_reset(struct parquet_batch *b)
{
	b->form = b->leaf->kind == SEGMENT_BYTES ? PARQUET_STRINGS : PARQUET_INTS;
	b->n = 0;
	b->bytes.max = PARQUET_BATCH_BYTES;
	buf_reset(&b->bytes);
}

void parquet_batch_release(struct parquet_batch *b)
{
	free(b->ints);
	free(b->codes);
	free(b->offsets);
	buf_free(&b->bytes);
}

void parquet_batch_reserve(struct parquet_batch *b, size_t n)
{
	if (b->n + n <= b->capacity)
		return;
	b->capacity = MAX(b->n + n, 2 * b->capacity);
	b->codes = xreallocarray(b->codes, b->capacity, sizeof(*b->codes));
	if (b->leaf->kind != SEGMENT_BYTES)
		b->ints = xreallocarray(b->ints, b->capacity, sizeof(*b->ints));
	if (b->leaf->kind != SEGMENT_INT) {
		b->offsets = xreallocarray(b->offsets, b->capacity + 1, sizeof(*b->offsets));
		b->offsets[0] = 0;
	}
}

static struct str entry(const char *bytes, const uint32_t *offsets, size_t i)
{
	return (struct str){ bytes + offsets[i], offsets[i + 1] - offsets[i] };
}

struct str parquet_batch_string(const struct parquet_batch *b, size_t i)
{
	return b->form == PARQUET_CODES
	               ? entry(b->dictionary->bytes, b->dictionary->offsets, b->codes[i])
	               : entry(buf_cstr(&b->bytes), b->offsets, i);
}

static bool append(struct parquet_batch *b, struct str s)
{
	(void)buf_add(&b->bytes, s.p, s.len);
	b->offsets[++b->n] = (uint32_t)b->bytes.len;
	return !b->bytes.overflow;
}

static bool append_wide(struct parquet_batch *b, __int128 value)
{
	return append(b, (struct str){ (const char *)&value, sizeof(value) });
}

static bool become_strings(struct parquet_batch *b)
{
	const size_t n = b->n;
	if (b->form == PARQUET_STRINGS)
		return true;
	for (b->n = 0; b->n < n;)
		if (!(b->form == PARQUET_INTS ? append_wide(b, b->ints[b->n])
		                              : append(b, parquet_batch_string(b, b->n))))
			return false;
	b->form = PARQUET_STRINGS;
	return true;
}

static bool add_number(struct parquet_batch *b, __int128 value)
{
	if (b->form != PARQUET_INTS || value != (int64_t)value)
		return b->leaf->kind == SEGMENT_WIDE && become_strings(b) && append_wide(b, value);
	b->ints[b->n++] = (int64_t)value;
	return true;
}

static bool from_big_endian(size_t bytes, const char *in, size_t n, int64_t *restrict out)
{
	uint64_t beyond = 0;
	if (bytes > sizeof(__int128))
		return false;
	for (size_t i = 0; bytes <= 8 && i < n; i++, in += bytes)
		out[i] = (int64_t)__builtin_bswap64(parquet_word(in)) >> (64 - 8 * bytes);
	for (size_t i = 0; bytes > 8 && i < n; i++, in += bytes) {
		out[i] = (int64_t)__builtin_bswap64(parquet_word(in + bytes - 8));
		beyond |= parquet_word(in) ^ (uint64_t)(out[i] >> 63);
	}
	return bytes <= 8 || !(beyond << (128 - 8 * bytes));
}

static void from_int96(const char *in, size_t n, int64_t *restrict out)
{
	const int64_t day = CALENDAR_DAY;
	for (size_t i = 0; i < n; i++, in += INT96_BYTES) {
		const __int128 time =
			(__int128)(segment_load_signed(4, in + 8) - JULIAN_EPOCH) * day +
			segment_load_signed(8, in) / 1000;
		out[i] = time < PARQUET_TIME_MIN || time > PARQUET_TIME_MAX ? PARQUET_NO_TIME
		                                                            : (int64_t)time;
	}
}

static void from_reals(unsigned width, size_t n, int64_t *values)
{
	const int64_t nan = parquet_nan(width), infinity = nan & (nan - 1),
		      magnitude = width == 4 ? INT32_MAX : INT64_MAX;
	for (size_t i = 0; i < n; i++)
		values[i] = (values[i] & magnitude) > infinity
		                    ? nan
		                    : parquet_real_order(width, values[i]);
}

/* False: a value needs more than 64 bits. */
static bool convert(const struct parquet_leaf *l, const char *in, size_t n, int64_t *restrict out)
{
	const enum parquet_conversion how = l->conversion;
	bool fits = true;
	if (how == PARQUET_BIG_ENDIAN)
		return from_big_endian(l->bytes, in, n, out);
	if (how == PARQUET_DAY_AND_NANOS)
		from_int96(in, n, out);
	else if (l->bytes == sizeof(*out))
		memcpy(out, in, n * sizeof(*out));
	for (size_t i = 0; l->bytes == sizeof(int32_t) && i < n; i++) {
		int32_t value;
		memcpy(&value, in + i * sizeof(value), sizeof(value));
		out[i] = how == PARQUET_UNSIGNED ? (int64_t)(uint32_t)value : value;
	}
	if (how == PARQUET_REAL)
		from_reals(l->width, n, out);
	for (size_t i = 0; how == PARQUET_UNSIGNED && i < n; i++)
		fits &= out[i] >= 0;
	for (size_t i = 0; how == PARQUET_MILLIS && i < n; i++)
		if (out[i] != INT64_MAX && out[i] != -INT64_MAX) /* DuckDB's infinities */
			fits &= !__builtin_mul_overflow(out[i], 1000, &out[i]);
	for (size_t i = 0; how == PARQUET_NANOS && i < n; i++)
		out[i] = out[i] / 1000 - (out[i] % 1000 < 0);
	return fits;
}

bool parquet_number(const struct parquet_leaf *l, struct str plain, __int128 *ret)
{
	int64_t value = 0;
	if (l->bytes && plain.len != l->bytes)
		return false;
	if (l->conversion == PARQUET_BIG_ENDIAN || l->physical == PARQUET_BOOLEAN) {
		while (plain.len > sizeof(*ret) && (int8_t)plain.p[0] == (int8_t)plain.p[1] >> 7)
			(void)segment_take(&plain, NULL, 1);
		*ret = bytes_signed(plain, true);
		return plain.len && plain.len <= sizeof(*ret);
	}
	const bool fits = convert(l, plain.p, 1, &value);
	*ret = fits ? (__int128)value : (uint64_t)value;
	return fits || l->conversion == PARQUET_UNSIGNED;
}

static bool add_value(struct parquet_batch *b, struct str plain)
{
	__int128 value = 0;
	if (b->leaf->kind == SEGMENT_BYTES)
		return become_strings(b) && append(b, plain);
	return (!plain.len || parquet_number(b->leaf, plain, &value)) && add_number(b, value);
}

/* Short strings are copied with a constant size, which both buffers have room for. */
static bool add_counted_strings(struct parquet_batch *b, struct bytes *in, size_t n)
{
	const uint8_t *from = in->p, *const end = in->end;
	uint32_t *const offsets = b->offsets + b->n + 1;
	size_t at = b->bytes.len, room = 0;
	char *to = NULL;
	for (size_t i = 0; i < n; i++) {
		const size_t len = (uint32_t)parquet_word(from);
		if (len + sizeof(uint32_t) > (size_t)(end - from))
			return false;
		if (at + len + COPY_BYTES > room) {
			b->bytes.len = at;
			if (!buf_reserve(&b->bytes, len + COPY_BYTES))
				return false;
			to = b->bytes.p;
			room = MIN(b->bytes.cap, b->bytes.max);
		}
		from += sizeof(uint32_t);
		if (len <= COPY_BYTES)
			memcpy(to + at, from, COPY_BYTES);
		else
			memcpy(to + at, from, len);
		from += len;
		offsets[i] = (uint32_t)(at += len);
	}
	in->p = from;
	b->bytes.len = at;
	b->n += n;
	return true;
}

bool parquet_batch_plain(struct parquet_batch *b, struct bytes *in, size_t n)
{
	const struct parquet_leaf *l = b->leaf;
	if (l->physical == PARQUET_BOOLEAN || n * l->bytes > bytes_left(in))
		return false;
	if (!l->bytes && l->kind == SEGMENT_BYTES)
		return become_strings(b) && add_counted_strings(b, in, n);
	if (l->bytes && b->form == PARQUET_INTS &&
	    convert(l, (const char *)in->p, n, b->ints + b->n)) {
		in->p += n * l->bytes;
		b->n += n;
		return true;
	}
	for (size_t i = 0; i < n && !in->bad; i++) {
		const size_t len =
			l->bytes ? l->bytes
				 : (uint32_t)parquet_word(bytes_take(in, sizeof(uint32_t)).p);
		if (!add_value(b, bytes_take(in, len)))
			return false;
	}
	return !in->bad;
}

bool parquet_batch_strings(struct parquet_batch *b, struct bytes *in, const uint64_t *lengths,
                           size_t n)
{
	if (b->leaf->kind != SEGMENT_BYTES) {
		for (size_t i = 0; i < n; i++)
			if (!add_value(b, bytes_take(in, (uint32_t)lengths[i])))
				return false;
		return !in->bad;
	}
	if (!become_strings(b))
		return false;
	size_t end = b->bytes.len;
	for (size_t i = 0; i < n; i++)
		b->offsets[b->n + 1 + i] = (uint32_t)(end += (uint32_t)lengths[i]);
	b->n += n;
	const struct str all = bytes_take(in, end - b->bytes.len);
	return !in->bad && buf_add(&b->bytes, all.p, all.len) == 0;
}

static void look_up(const int64_t *entries, const uint32_t *codes, size_t n, int64_t *restrict out)
{
#pragma GCC unroll 4
	for (size_t i = 0; i < n; i++)
		out[i] = entries[codes[i]];
}

bool parquet_batch_codes(struct parquet_batch *b, const struct parquet_dictionary *d,
                         struct parquet_runs *codes, size_t n)
{
	uint32_t *read = b->codes + (d->ints ? 0 : b->n);
	if (!parquet_runs_read(codes, n, read) ||
	    parquet_kernels()->greatest(read, n) >= d->entries)
		return false;
	if (d->strings && (!b->n || b->form == PARQUET_CODES)) {
		b->form = PARQUET_CODES;
		b->dictionary = d->strings;
		b->n += n;
		return true;
	}
	if (d->ints && b->form == PARQUET_INTS) {
		look_up(d->ints, read, n, b->ints + b->n);
		b->n += n;
		return true;
	}
	bool fits = become_strings(b);
	for (size_t i = 0; fits && i < n; i++)
		fits = d->ints ? append_wide(b, d->ints[read[i]])
		               : append(b, entry(d->strings->bytes, d->strings->offsets, read[i]));
	return fits;
}

static bool is_utf8(const struct parquet_batch *b)
{
	_cleanup_buf_ struct buf repaired = BUF_INIT(SEGMENT_PAGE_MAX);
	if (parquet_kernels()->is_ascii(buf_str(&b->bytes)))
		return true;
	for (size_t i = 0; i < b->n; i++) {
		const struct str s = parquet_batch_string(b, i);
		if (!parquet_kernels()->is_ascii(s) &&
		    lines_decode(s, LINES_UTF8, &repaired).p != s.p)
			return false;
	}
	return true;
}

int parquet_batch_check(const struct parquet_batch *b, bool decoded, struct err *err)
{
	if (b->bytes.overflow)
		return err_set(err, -E2BIG, "the values of adjacent rows exceed %d bytes",
		               PARQUET_BATCH_BYTES);
	if (!decoded)
		return err_set(err, -EBADMSG, "a page is damaged, or has a value beyond its type");
	if (b->leaf->conversion == PARQUET_TEXT && !is_utf8(b))
		return err_set(err, -EILSEQ, "a string is not valid UTF-8");
	return 0;
}
