#include "engine/common/arrow/writer.h"

#include "engine/common/formats/literal.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/calendar.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "engine/common/arrow/format_priv.h"
#include "lib/base/vec.h"

enum { DATES = 4096, DATE_LEN = 10 };

struct date {
	uint32_t day;
	char text[DATE_LEN];
};

struct arrow_writer { /* an array; the root is a struct of the columns */
	enum kind kind;
	struct xchg_column column;
	size_t width, rows, nulls;
	bool required, overflowed;
	struct buf validity, offsets, data;
	struct date *dates; /* a direct-mapped cache of formatted ones */
	VEC(struct arrow_writer *) children;
};

static struct arrow_writer *array_new(const char *name, enum kind kind)
{
	const struct buf empty = BUF_INIT(INT32_MAX);
	struct arrow_writer *a = xmalloc(sizeof(*a));
	*a = (struct arrow_writer){ .kind = kind,
		                    .column.name = xstrdup(name),
		                    .validity = empty,
		                    .offsets = empty,
		                    .data = empty };
	(void)buf_addle(&a->offsets, 0, 4);
	return a;
}

static struct arrow_writer *array_of(const char *name, const char *type, unsigned flags)
{
	static const enum kind kinds[XCHG_NESTED + 1] = {
		[XCHG_BOOLEAN] = BOOL,       [XCHG_TINYINT] = INT,     [XCHG_SMALLINT] = INT,
		[XCHG_INTEGER] = INT,        [XCHG_BIGINT] = INT,      [XCHG_FLOAT] = FLOAT,
		[XCHG_DOUBLE] = FLOAT,       [XCHG_DECIMAL] = DECIMAL, [XCHG_BLOB] = BINARY,
		[XCHG_UINTEGER] = INT,       [XCHG_UTINYINT] = INT,    [XCHG_DATE] = DATE,
		[XCHG_TIMESTAMP] = TIMESTAMP
	};
	static const enum kind shapes[] = { [TYPES_LEAF] = UTF8,
		                            [TYPES_ARRAY] = LIST,
		                            [TYPES_MAP] = MAP,
		                            [TYPES_STRUCT] = STRUCT };
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	struct arrow_writer *a = array_new(name, shapes[parts.shape]), *parent = a;
	(void)xchg_type_parse(type, &a->column, NULL);
	a->kind = kinds[a->column.type] ? kinds[a->column.type] : a->kind;
	if (flags & ARROW_TEXT_TIMES && (a->kind == DATE || a->kind == TIMESTAMP))
		a->kind = UTF8;
	a->width = a->kind == DECIMAL                   ? 16
	           : a->kind == UTF8 || a->kind == BOOL ? 0
	                                                : xchg_width(&a->column);
	a->required = flags & ARROW_NOT_NULL;
	if (a->kind == MAP) {
		parent = array_new("entries", STRUCT);
		vec_push(&a->children, parent);
	}
	for (size_t i = 0; i < parts.of.n; i++)
		vec_push(&parent->children, array_of(a->kind == STRUCT ? parts.of.v[i].name
		                                     : a->kind == LIST ? "item"
		                                     : i               ? "value"
		                                                       : "key",
		                                     parts.of.v[i].type, flags & ARROW_TEXT_TIMES));
	if (flags & ARROW_UNION) {
		a->kind = UNION;
		buf_reset(&a->offsets);
	}
	if (a->kind == MAP)
		parent->required = parent->children.v[0]->required = true;
	return a;
}

struct arrow_writer *arrow_new(void)
{
	return array_new("", STRUCT);
}

void arrow_add_column(struct arrow_writer *a, const char *name, const char *type, unsigned flags)
{
	vec_push(&a->children, array_of(name, type, flags));
}

void arrow_add_decimal256_column(struct arrow_writer *a, const char *name, unsigned precision,
                                 unsigned scale)
{
	struct arrow_writer *array = array_new(name, DECIMAL);
	array->width = 32;
	/* A longer literal gets the type that CREATE TABLE AS gives it. */
	const bool valid = precision <= TYPES_DECIMAL256_MAX;
	array->column.precision = (uint8_t)(valid ? precision : TYPES_DECIMAL256_MAX);
	array->column.scale = (uint8_t)(valid ? scale : TYPES_DECIMAL_MAX);
	vec_push(&a->children, array);
}

const char *arrow_overflowed(const struct arrow_writer *a)
{
	for (size_t i = 0; i < a->children.n; i++)
		if (a->children.v[i]->overflowed)
			return a->children.v[i]->column.name;
	return NULL;
}

void arrow_add_duration_column(struct arrow_writer *a, const char *name)
{
	struct arrow_writer *array = array_new(name, DURATION);
	array->width = sizeof(int64_t);
	vec_push(&a->children, array);
}

void arrow_free(struct arrow_writer *a)
{
	if (!a)
		return;
	for (size_t i = 0; i < a->children.n; i++)
		arrow_free(a->children.v[i]);
	vec_free(&a->children);
	buf_free(&a->validity);
	buf_free(&a->offsets);
	buf_free(&a->data);
	free(a->dates);
	free(a->column.name);
	free(a);
}

/* == values ================================================================================================== */
static void add_bit(struct buf *bits, size_t at, bool set)
{
	if (at % 8 == 0)
		(void)buf_addc(bits, 0);
	((uint8_t *)bits->p)[at / 8] |= (uint8_t)(set << at % 8);
}

static bool has_offsets(const struct arrow_writer *a)
{
	return !a->width && a->kind != BOOL && a->kind != STRUCT;
}

static void end_row(struct arrow_writer *a, bool valid)
{
	add_bit(&a->validity, a->rows++, valid);
	a->nulls += !valid;
	if (has_offsets(a))
		(void)buf_add(&a->offsets,
		              &(uint32_t){ (uint32_t)(a->children.n ? a->children.v[0]->rows
		                                                    : a->data.len) },
		              4);
}

/* The connectors parse six fractional digits or none. */
static void add_time(struct arrow_writer *a, int64_t micros)
{
	char text[TYPES_TIME_TEXT];
	types_time_text(micros, a->column.type == XCHG_DATE, text);
	(void)buf_adds(&a->data, text);
}

static void add_decimal256(struct arrow_writer *a, struct str text)
{
	uint64_t words[4] = { 0 };
	struct types_big v = { 0 };
	a->overflowed |= text.len && types_big_fit(text, a->column.precision, a->column.scale,
	                                           &v) == TYPES_INVALID;
	for (int i = 0; !a->overflowed && i < v.n; i++) {
		__int128 carry = v.negative ? '0' - v.digits[i] : v.digits[i] - '0';
		for (size_t k = 0; k < ARRAY_LEN(words); k++, carry >>= 64) {
			carry += (__int128)words[k] * 10;
			words[k] = (uint64_t)carry;
		}
	}
	(void)buf_add(&a->data, words, sizeof(words));
}

/* Inside a nested value, a byte can be written as \xHH. */
static void add_escaped(struct arrow_writer *a, struct str text)
{
	for (size_t i = 0; i < text.len; i++) {
		char c = text.p[i];
		if (c == '\\' && i + 3 < text.len) {
			c = (char)strtoul((char[]){ text.p[i + 2], text.p[i + 3], 0 }, NULL, 16);
			i += 3;
		}
		(void)buf_addc(&a->data, c);
	}
}

static void add_scalar(struct arrow_writer *a, struct str text)
{
	__int128 number = 0;
	int64_t micros = 0;
	if (a->kind == FLOAT) {
		autofree char *own = str_dup(text);
		(void)buf_add(&a->data,
		              a->width == 4 ? (void *)&(float){ strtof(own, NULL) }
		                            : &(double){ strtod(own, NULL) },
		              a->width);
	} else if (a->kind == DATE || a->kind == TIMESTAMP) {
		(void)types_time_of(text, &micros);
		(void)buf_addle(&a->data,
		                (uint64_t)(a->kind == DATE ? micros / 86400000000 : micros),
		                a->width);
	} else if (a->kind == DURATION) {
		(void)types_duration_of(text, &micros);
		(void)buf_addle(&a->data, (uint64_t)micros, a->width);
	} else if (a->width > sizeof(number)) {
		add_decimal256(a, text);
	} else if (a->width || a->kind == BOOL) {
		(void)types_fit_scaled(text, a->column.scale, true, &number);
		(void)buf_add(&a->data, &number, a->width);
		if (a->kind == BOOL)
			add_bit(&a->data, a->rows, number != 0);
	} else if (a->column.type == XCHG_TIMESTAMP && types_time_of(text, &micros)) {
		add_time(a, micros);
	} else {
		(void)buf_add(&a->data, text.p, text.len);
	}
}

/* Nested values are exchanged as text. */
static void add_literal(struct arrow_writer *a, struct str literal)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(INT32_MAX);
	struct str rest = STR_LIT(""), key, value;
	if (!a->children.n) {
		value = literal_text(literal, &scratch);
		(a->kind == BINARY ? add_escaped : add_scalar)(a, value.p ? value : rest);
		end_row(a, value.p);
		return;
	}
	bool valid = literal_open(literal, a->kind == LIST ? "[]" : "{}", &rest);
	if (a->kind == UNION && literal_next(&rest, &key, &value)) {
		size_t i = 0;
		while (!str_eqs(key, a->children.v[i]->column.name))
			i++;
		(void)buf_addc(&a->validity, (char)i); /* a union has type ids in its place */
		(void)buf_addle(&a->offsets, a->children.v[i]->rows, 4);
		add_literal(a->children.v[i], value);
		a->rows++;
		return;
	}
	struct arrow_writer *first = a->children.v[0];
	for (size_t i = 0; a->kind == STRUCT && i < a->children.n; i++)
		add_literal(a->children.v[i],
		            literal_next(&rest, &key, &value) ? value : STR_LIT("null"));
	while (a->kind == LIST && literal_next(&rest, NULL, &value))
		add_literal(first, value);
	while (a->kind == MAP && literal_next(&rest, &key, &value)) {
		add_literal(first->children.v[0], key);
		add_literal(first->children.v[1], value);
		end_row(first, true);
	}
	end_row(a, valid);
}

static inline __int128 number_at(const uint8_t *p, size_t width)
{
	int64_t word;
	if (width == sizeof(word))
		return *(int64_t *)memcpy(&word, p, sizeof(word));
	__int128 n = p[width - 1] & 0x80 ? -1 : 0;
	memcpy(&n, p, width);
	return n;
}

static void add_validity(struct arrow_writer *a, const uint8_t *bits, uint32_t from, uint32_t to)
{
	while (from < to) {
		const uint32_t room = 8 -
		                      (from % 8 > a->rows % 8 ? from % 8 : (uint32_t)(a->rows % 8)),
			       n = to - from < room ? to - from : room;
		const unsigned some =
			(bits ? (unsigned)bits[from / 8] >> from % 8 : 0xff) & ((1U << n) - 1);
		if (a->rows % 8 == 0)
			(void)buf_addc(&a->validity, 0);
		((uint8_t *)a->validity.p)[a->rows / 8] |= (uint8_t)(some << a->rows % 8);
		a->nulls += bits ? n - (uint32_t)__builtin_popcount(some) : 0;
		a->rows += n;
		from += n;
	}
}

static void add_strings(struct arrow_writer *a, const struct xchg_vector *v, uint32_t from,
                        uint32_t to)
{
	uint32_t ends[XCHG_BLOCK_ROWS], start = v->offsets[from];
	for (uint32_t i = from; i < to; i++)
		ends[i - from] = (uint32_t)a->data.len + v->offsets[i + 1] - start;
	(void)buf_add(&a->offsets, ends, (to - from) * sizeof(*ends));
	(void)buf_add(&a->data, v->data + start, v->offsets[to] - start);
}

static void add_dates(struct arrow_writer *a, const struct xchg_vector *v, uint32_t from,
                      uint32_t to)
{
	uint32_t ends[XCHG_BLOCK_ROWS], day;
	a->dates = a->dates ? a->dates : xcalloc(DATES, sizeof(*a->dates));
	for (uint32_t i = from; i < to; i++) {
		size_t start = a->data.len;
		memcpy(&day, v->data + i * sizeof(day), sizeof(day));
		struct date *d = &a->dates[day % DATES];
		if (d->day == day && *d->text) {
			(void)buf_add(&a->data, d->text, DATE_LEN);
		} else if (xchg_cell_text(&a->column, v, i, &a->data) &&
		           a->data.len == start + DATE_LEN) {
			d->day = day;
			memcpy(d->text, a->data.p + start, DATE_LEN);
		}
		ends[i - from] = (uint32_t)a->data.len;
	}
	(void)buf_add(&a->offsets, ends, (to - from) * sizeof(*ends));
}

static void add_numbers(struct arrow_writer *a, const uint8_t *values, size_t width, uint32_t n)
{
	char *to = buf_reserve(&a->data, n * a->width + sizeof(__int128));
	if (!to)
		return;
	if (width == a->width)
		memcpy(to, values, n * width);
	for (uint32_t i = 0; width != a->width && i < n; i++)
		memcpy(to + i * a->width, &(__int128){ number_at(values + i * width, width) },
		       sizeof(__int128));
	a->data.len += n * a->width;
}

static void add_through_text(struct arrow_writer *a, const struct xchg_column *type,
                             const struct xchg_vector *v, uint32_t from, uint32_t to)
{
	_cleanup_buf_ struct buf text = BUF_INIT(INT32_MAX);
	for (uint32_t i = from; i < to; i++, buf_reset(&text)) {
		bool valid = xchg_cell_text(type, v, i, &text);
		add_scalar(a, buf_str(&text));
		end_row(a, valid);
	}
}

static void add_vector(struct arrow_writer *a, const struct xchg_column *type,
                       const struct xchg_vector *v, uint32_t from, uint32_t to)
{
	size_t width = xchg_width(type);
	if (a->width || type->type == XCHG_VARCHAR || (!v->validity && type->type == XCHG_DATE)) {
		if (a->width)
			add_numbers(a, v->data + from * width, width, to - from);
		else
			(width ? add_dates : add_strings)(a, v, from, to);
		add_validity(a, v->validity, from, to);
		return;
	}
	for (uint32_t i = from; i < to; i++) {
		bool valid = !v->validity || v->validity[i / 8] >> i % 8 & 1;
		if (a->children.n) {
			add_literal(a, valid ? (struct str){ (const char *)v->data + v->offsets[i],
			                                     v->offsets[i + 1] - v->offsets[i] }
			                     : STR_LIT("null"));
			continue;
		}
		if (a->kind == BOOL)
			add_bit(&a->data, a->rows, valid && v->data[i]);
		else if (valid && a->column.type == XCHG_TIMESTAMP)
			add_time(a, (int64_t)number_at(v->data + i * width, width));
		else
			(void)xchg_cell_text(&a->column, v, i, &a->data);
		end_row(a, valid);
	}
}

static size_t bytes_of(const struct arrow_writer *a)
{
	size_t bytes = a->data.len + a->offsets.len;
	for (size_t i = 0; i < a->children.n; i++)
		bytes += bytes_of(a->children.v[i]);
	return bytes;
}

size_t arrow_add(struct arrow_writer *a, const struct xchg_column *types,
                 const struct xchg_block *b, uint32_t from, uint32_t to)
{
	for (size_t i = 0; i < a->children.n; i++) {
		struct arrow_writer *array = a->children.v[i];
		const struct xchg_column *type = types ? &types[i] : &array->column;
		bool direct = type->type == array->column.type || type->type == XCHG_HUGEINT;
		(direct ? add_vector : add_through_text)(array, type, &b->columns[i], from, to);
	}
	return bytes_of(a);
}

size_t arrow_add_text(struct arrow_writer *a, size_t column, struct str text)
{
	struct arrow_writer *array = a->children.v[column];
	if (array->children.n) {
		add_literal(array, text.p ? text : STR_LIT("null"));
	} else {
		add_scalar(array, text.p ? text : STR_LIT(""));
		end_row(array, text.p);
	}
	return bytes_of(array);
}

/* == FlatBuffers, front to back: each object patches the reference at `from` ================================== */
#define ABSENT UINT64_MAX

static void pad(struct buf *out, size_t remainder)
{
	while (out->len % 8 != remainder && buf_addc(out, 0) == 0)
		;
}

static void patch(struct buf *out, size_t at, size_t value)
{
	if (!out->overflow)
		memcpy(out->p + at, &(uint32_t){ (uint32_t)value }, 4);
}

static size_t slot(size_t table, size_t field)
{
	return table + 8 + 8 * field;
}

static size_t add_table(struct buf *out, size_t from, const uint64_t *fields, size_t n)
{
	pad(out, 0);
	size_t vtable = out->len;
	(void)buf_addle(out, 4 + 2 * n, 2);
	(void)buf_addle(out, slot(0, n), 2);
	for (size_t i = 0; i < n; i++)
		(void)buf_addle(out, fields[i] == ABSENT ? 0 : slot(0, i), 2);
	pad(out, 0);
	size_t table = out->len;
	patch(out, from, table - from);
	(void)buf_addle(out, table - vtable, 8);
	(void)buf_add(out, fields, 8 * n);
	return table;
}

/* Returns the position of the first item. */
static size_t add_items(struct buf *out, size_t from, size_t n, struct str items)
{
	pad(out, 4);
	patch(out, from, out->len - from);
	(void)buf_addle(out, n, 4);
	(void)buf_add(out, items.p, items.len);
	return out->len - items.len;
}

static void add_type(struct buf *out, size_t from, const struct arrow_writer *a)
{
	const struct {
		size_t n;
		uint64_t fields[3];
	} types[DURATION + 1] = {
		[INT] = { 2, { 8 * a->width, a->column.type < XCHG_UTINYINT } },
		[FLOAT] = { 1, { a->width / 4 } },
		[DECIMAL] = { 3, { a->column.precision, a->column.scale, 8 * a->width } },
		[DATE] = { 1, { DAYS } },
		[TIMESTAMP] = { 1, { MICROSECONDS } },
		[DURATION] = { 1, { MICROSECONDS } },
		[UNION] = { 2, { DENSE } },
	};
	size_t table = add_table(out, from, types[a->kind].fields, types[a->kind].n);
	if (a->kind != UNION)
		return;
	(void)add_items(out, slot(table, 1), a->children.n, STR_LIT(""));
	for (size_t i = 0; i < a->children.n; i++)
		(void)buf_addle(out, i, 4);
}

static void add_fields(struct buf *out, size_t from, const struct arrow_writer *parent)
{
	autofree char *zeros = xcalloc(parent->children.n + 1, 4);
	size_t first = add_items(out, from, parent->children.n,
	                         (struct str){ zeros, 4 * parent->children.n });
	for (size_t i = 0; i < parent->children.n; i++) {
		const struct arrow_writer *a = parent->children.v[i];
		size_t field = add_table(out, first + 4 * i,
		                         (uint64_t[]){ 0, !a->required, a->kind, 0, ABSENT, 0 }, 6),
		       len = strlen(a->column.name);
		(void)add_items(out, slot(field, 0), len, (struct str){ a->column.name, len + 1 });
		add_type(out, slot(field, 3), a);
		add_fields(out, slot(field, 5), a);
	}
}

/* Returns the reference to its header. */
static size_t begin_message(struct buf *out, unsigned header, size_t body_bytes)
{
	(void)buf_addle(out, UINT32_MAX, 8);
	(void)buf_addle(out, 0, 4);
	return slot(
		add_table(out, out->len - 4, (uint64_t[]){ VERSION_5, header, 0, body_bytes }, 4),
		2);
}

static void end_message(struct buf *out, size_t start)
{
	pad(out, 0);
	patch(out, start + 4, out->len - start - 8);
}

void arrow_put_schema(const struct arrow_writer *a, struct buf *out)
{
	size_t start = out->len,
	       schema = add_table(out, begin_message(out, SCHEMA, 0), (uint64_t[]){ ABSENT, 0 }, 2);
	add_fields(out, slot(schema, 1), a);
	end_message(out, start);
}

static size_t buffers_of(struct arrow_writer *a, struct buf *ret[3])
{
	size_t n = 0;
	ret[n++] = &a->validity;
	if (has_offsets(a))
		ret[n++] = &a->offsets;
	if (!a->children.n)
		ret[n++] = &a->data;
	return n;
}

/* Returns the offset in the body after the children. */
static size_t list_arrays(struct arrow_writer *parent, size_t at, struct buf *nodes,
                          struct buf *buffers)
{
	for (size_t i = 0; i < parent->children.n; i++) {
		struct arrow_writer *a = parent->children.v[i];
		struct buf *parts[3];
		(void)buf_add(nodes, (uint64_t[]){ a->rows, a->nulls }, 16);
		for (size_t k = 0, n = buffers_of(a, parts); k < n; k++) {
			(void)buf_add(buffers, (uint64_t[]){ at, parts[k]->len }, 16);
			at += (parts[k]->len + 7) / 8 * 8;
		}
		at = list_arrays(a, at, nodes, buffers);
	}
	return at;
}

size_t arrow_put_batch(struct arrow_writer *a, struct buf *out)
{
	_cleanup_buf_ struct buf nodes = BUF_INIT(out->max), buffers = BUF_INIT(out->max);
	size_t body = list_arrays(a, 0, &nodes, &buffers), start = out->len;
	size_t batch = add_table(out, begin_message(out, RECORD_BATCH, body),
	                         (uint64_t[]){ a->children.v[0]->rows, 0, 0 }, 3);
	(void)add_items(out, slot(batch, 1), nodes.len / 16, buf_str(&nodes));
	(void)add_items(out, slot(batch, 2), buffers.len / 16, buf_str(&buffers));
	end_message(out, start);
	return body;
}

void arrow_put_body(struct arrow_writer *a, struct buf *out)
{
	for (size_t i = 0; i < a->children.n; i++) {
		struct arrow_writer *child = a->children.v[i];
		struct buf *parts[3];
		for (size_t k = 0, n = buffers_of(child, parts); k < n; k++) {
			pad(parts[k], 0);
			(void)buf_add(out, parts[k]->p, parts[k]->len);
			out->overflow |= parts[k]->overflow;
			buf_reset(parts[k]);
		}
		if (has_offsets(child) && child->kind != UNION)
			(void)buf_addle(&child->offsets, 0, 4);
		arrow_put_body(child, out);
	}
	a->rows = a->nulls = 0;
}

void arrow_flush(struct arrow_writer *a, struct buf *out)
{
	arrow_put_schema(a, out);
	(void)arrow_put_batch(a, out);
	arrow_put_body(a, out);
	(void)buf_addle(out, UINT32_MAX, 8);
}
