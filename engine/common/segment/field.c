/* Converts a field's values to their stored form, and back. */
#include "engine/common/segment/field.h"

#include "lib/data/json.h"

enum { INTEGER_DIGITS = 18, SCALE_MASK = (1 << SEGMENT_SCALE_BITS) - 1 };

static int64_t power_of_ten(size_t n)
{
	int64_t power = 1;
	while (n--)
		power *= 10;
	return power;
}

/* The digits of a valid JSON value. False unless it is a number that they and its scale reproduce. */
static bool parse_number(struct str s, int64_t *ret, size_t *ret_digits, size_t *ret_scale)
{
	size_t sign = *s.p == '-', point = s.len;
	int64_t digits = 0;
	if (s.len - sign > INTEGER_DIGITS)
		return false;
	for (size_t i = sign; i < s.len; i++) {
		if (s.p[i] >= '0' && s.p[i] <= '9')
			digits = digits * 10 + (s.p[i] - '0');
		else if (s.p[i] == '.')
			point = i;
		else
			return false;
	}
	*ret = sign ? -digits : digits;
	*ret_digits = point - sign;
	*ret_scale = s.len - point - (point < s.len);
	return digits || !sign;
}

static bool convert_numbers(struct segment_field *f, const bool *nulls, const struct str *strings,
                            int64_t *ints, size_t rows)
{
	uint8_t scales[SEGMENT_GROUP_ROWS];
	size_t digits_max = 0, scale_max = 0;
	for (size_t i = 0; i < rows; i++) {
		size_t whole = 0, scale = 0;
		ints[i] = 0;
		if (!nulls[i] && !parse_number(strings[i], &ints[i], &whole, &scale))
			return false;
		scales[i] = (uint8_t)scale;
		digits_max = whole > digits_max ? whole : digits_max;
		scale_max = scale > scale_max ? scale : scale_max;
	}
	if (scale_max && digits_max + scale_max > SEGMENT_DECIMAL_DIGITS)
		return false;
	for (size_t i = 0; scale_max && i < rows; i++)
		ints[i] = ints[i] * power_of_ten(scale_max - scales[i]) * (SCALE_MASK + 1) +
		          scales[i];
	f->form = scale_max ? SEGMENT_DECIMAL : SEGMENT_INTEGER;
	f->parameter = (uint8_t)scale_max;
	return true;
}

static void convert_strings(struct segment_field *f, const bool *nulls, struct str *strings,
                            size_t rows)
{
	for (size_t i = 0; i < rows; i++)
		if (!nulls[i] && *strings[i].p != '"')
			return;
	f->form = SEGMENT_QUOTED;
	for (size_t i = 0; i < rows; i++) {
		if (nulls[i])
			continue;
		strings[i] = (struct str){ strings[i].p + 1, strings[i].len - 2 };
		f->parameter = f->parameter || memchr(strings[i].p, '\\', strings[i].len);
	}
}

void segment_field_convert(struct segment_field *f, const struct segment_layout *l,
                           const bool *nulls, struct str *strings, int64_t *ints, size_t rows)
{
	f->form = SEGMENT_VERBATIM;
	f->parameter = 0;
	if (!l) {
		if (!convert_numbers(f, nulls, strings, ints, rows))
			convert_strings(f, nulls, strings, rows);
	} else if (l->kind == SEGMENT_TEXT) {
		f->form = SEGMENT_COUNTED;
		for (size_t i = 0; i < rows; i++)
			if (!nulls[i])
				(void)segment_take(&strings[i], NULL, sizeof(uint32_t));
	} else if (l->width && l->width <= sizeof(*ints)) {
		f->form = SEGMENT_FIXED;
		f->parameter = (uint8_t)l->width;
		for (size_t i = 0; i < rows; i++)
			ints[i] = nulls[i] ? 0
			                   : SEGMENT_BY_WIDTH(l->width, segment_load_signed,
			                                      strings[i].p);
	}
}

double segment_field_double(const struct segment_field *f, int64_t stored)
{
	if (f->form == SEGMENT_INTEGER)
		return (double)stored;
	/* Both operands are exact, so the quotient is rounded as strtod() rounds. */
	return (double)(stored >> SEGMENT_SCALE_BITS) / (double)power_of_ten(f->parameter);
}

static void restore_decimal(int64_t stored, size_t scale, struct buf *out)
{
	char text[32], *end = text + sizeof(text), *at = end;
	size_t written = (size_t)(stored & SCALE_MASK);
	int64_t rest = llabs(stored >> SEGMENT_SCALE_BITS);
	for (size_t i = scale; i > 0; i--, rest /= 10)
		if (i <= written)
			*--at = (char)('0' + rest % 10);
	if (written)
		*--at = '.';
	do
		*--at = (char)('0' + rest % 10);
	while (rest /= 10);
	if (stored < 0)
		*--at = '-';
	(void)buf_add(out, at, (size_t)(end - at));
}

void segment_field_restore(const struct segment_field *f, const struct segment_page *p, size_t row,
                           struct buf *out)
{
	if (f->form == SEGMENT_FIXED) {
		(void)buf_addle(out, (uint64_t)segment_int(p, row), f->parameter);
	} else if (f->form == SEGMENT_INTEGER) {
		data_json_add_int(out, segment_int(p, row));
	} else if (f->form == SEGMENT_DECIMAL) {
		restore_decimal(segment_int(p, row), f->parameter, out);
	} else {
		struct str s = segment_string(p, row);
		size_t quote = f->form == SEGMENT_QUOTED;
		if (f->form == SEGMENT_COUNTED)
			(void)buf_addle(out, s.len, sizeof(uint32_t));
		char *to = buf_reserve(out, s.len + 2);
		if (!to)
			return;
		to[0] = to[s.len + 1] = '"';
		memcpy(to + quote, s.p, s.len);
		out->len += s.len + 2 * quote;
		out->p[out->len] = '\0';
	}
}

static bool join_row(struct str text, const struct segment_field *fields,
                     struct segment_page *const *pages, size_t n, size_t row, struct buf *out)
{
	size_t bytes = text.len ? sizeof(uint32_t) * (uint8_t)text.p[text.len - 1] : 0, done = 0;
	if (bytes >= text.len)
		return false;
	text.len -= bytes + 1;
	struct str holes = { text.p + text.len, bytes };
	for (uint32_t hole; segment_take(&holes, &hole, sizeof(hole));) {
		size_t i = (uint8_t)hole, at = hole >> 8;
		if (i >= n || at < done || at + fields[i].filler > text.len ||
		    (pages[i] && segment_is_null(pages[i], row)))
			return false;
		if (!pages[i])
			continue;
		(void)buf_add(out, text.p + done, at - done);
		segment_field_restore(&fields[i], pages[i], row, out);
		done = at + fields[i].filler;
	}
	return buf_add(out, text.p + done, text.len - done) == 0;
}

struct segment_page *segment_join(const struct segment_page *skeletons,
                                  const struct segment_field *fields,
                                  struct segment_page *const *pages, size_t n)
{
	const uint32_t rows = skeletons->rows;
	const size_t valid_bytes = 8 * segment_words(rows),
		     offset_bytes = sizeof(uint32_t) * (rows + 1U),
		     head = sizeof(*skeletons) + valid_bytes + offset_bytes;
	_cleanup_buf_ struct buf out = BUF_INIT(SEGMENT_PAGE_MAX);
	autofree uint32_t *offsets = xcalloc(1, offset_bytes);
	(void)buf_reserve(&out, head);
	out.len = head;
	for (size_t row = 0; row < rows; row++) {
		if (!segment_is_null(skeletons, row) &&
		    !join_row(segment_string(skeletons, row), fields, pages, n, row, &out))
			return NULL;
		offsets[row + 1] = (uint32_t)(out.len - head);
	}
	const size_t len = out.len;
	struct segment_page *p = xrealloc(buf_take(&out), len + SEGMENT_PADDING);
	memset((char *)p + len, 0, SEGMENT_PADDING);
	*p = (struct segment_page){
		.rows = rows,
		.entries = rows,
		.width = sizeof(uint16_t),
		.valid = skeletons->valid ? memcpy(p + 1, skeletons->valid, valid_bytes) : NULL,
		.offsets = memcpy((char *)(p + 1) + valid_bytes, offsets, offset_bytes),
		.bytes = (char *)p + head,
		.memory = len + SEGMENT_PADDING
	};
	return p;
}
