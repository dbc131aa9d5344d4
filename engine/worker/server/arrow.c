#include "engine/worker/server/arrow.h"

#include "engine/common/formats/literal.h"
#include "engine/common/types/fit.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "lib/data/json.h"

/* From Schema.fbs and Message.fbs. */
enum kind { INT = 2, FLOAT, BINARY, UTF8, BOOL, DECIMAL, LIST = 12, STRUCT, MAP = 17 };
enum { SCHEMA = 1, RECORD_BATCH = 3, VERSION_5 = 4 };

enum { DATES = 4096, DATE_LEN = 10 };

struct date {
	uint32_t day;
	char text[DATE_LEN];
};

struct node_arrow { /* an array; the root is a struct of the columns */
	enum kind kind;
	struct xchg_column column;
	size_t width, rows, nulls;
	bool required;
	struct buf validity, offsets, data;
	struct date *dates; /* a direct-mapped cache of formatted ones */
	VEC(struct node_arrow *) children;
};

static struct node_arrow *array_new(const char *name, enum kind kind)
{
	const struct buf empty = BUF_INIT(INT32_MAX);
	struct node_arrow *a = xmalloc(sizeof(*a));
	*a = (struct node_arrow){ .kind = kind,
		                  .column.name = xstrdup(name),
		                  .validity = empty,
		                  .offsets = empty,
		                  .data = empty };
	(void)buf_addle(&a->offsets, 0, 4);
	return a;
}

static struct node_arrow *array_of(const char *name, const char *type)
{
	static const enum kind kinds[XCHG_NESTED + 1] = {
		[XCHG_BOOLEAN] = BOOL, [XCHG_TINYINT] = INT,     [XCHG_SMALLINT] = INT,
		[XCHG_INTEGER] = INT,  [XCHG_BIGINT] = INT,      [XCHG_FLOAT] = FLOAT,
		[XCHG_DOUBLE] = FLOAT, [XCHG_DECIMAL] = DECIMAL, [XCHG_BLOB] = BINARY
	};
	static const enum kind shapes[] = { [TYPES_LEAF] = UTF8,
		                            [TYPES_ARRAY] = LIST,
		                            [TYPES_MAP] = MAP,
		                            [TYPES_STRUCT] = STRUCT };
	_cleanup_types_parts_ struct types_parts parts = types_split(type, NULL);
	struct node_arrow *a = array_new(name, shapes[parts.shape]), *parent = a;
	(void)xchg_type_parse(type, &a->column, NULL);
	a->kind = kinds[a->column.type] ? kinds[a->column.type] : a->kind;
	a->width = a->kind == DECIMAL ? 16 : a->kind <= FLOAT ? xchg_width(&a->column) : 0;
	if (a->kind == MAP) {
		parent = array_new("entries", STRUCT);
		vec_push(&a->children, parent);
	}
	for (size_t i = 0; i < parts.of.n; i++)
		vec_push(&parent->children, array_of(a->kind == STRUCT ? parts.of.v[i].name
		                                     : a->kind == LIST ? "item"
		                                     : i               ? "value"
		                                                       : "key",
		                                     parts.of.v[i].type));
	if (a->kind == MAP)
		parent->required = parent->children.v[0]->required = true;
	return a;
}

struct node_arrow *node_arrow_new(const json_t *columns)
{
	struct node_arrow *root = array_new("", STRUCT);
	DATA_EACH(c, columns)
		vec_push(&root->children, array_of(data_text(c, "name"), data_text(c, "type")));
	return root;
}

void node_arrow_free(struct node_arrow *a)
{
	if (!a)
		return;
	for (size_t i = 0; i < a->children.n; i++)
		node_arrow_free(a->children.v[i]);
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

static bool has_offsets(const struct node_arrow *a)
{
	return !a->width && a->kind != BOOL && a->kind != STRUCT;
}

static void end_row(struct node_arrow *a, bool valid)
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
static void add_time(struct node_arrow *a, int64_t micros)
{
	char text[TYPES_TIME_TEXT];
	types_time_text(micros, a->column.type == XCHG_DATE, text);
	(void)buf_adds(&a->data, text);
}

static void add_scalar(struct node_arrow *a, struct str text)
{
	__int128 number = 0;
	int64_t micros;
	if (a->kind == FLOAT) {
		autofree char *own = str_dup(text);
		(void)buf_add(&a->data,
		              a->width == 4 ? (void *)&(float){ strtof(own, NULL) }
		                            : &(double){ strtod(own, NULL) },
		              a->width);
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
static void add_literal(struct node_arrow *a, struct str literal)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(INT32_MAX);
	struct str rest = STR_LIT(""), key, value;
	if (!a->children.n) {
		value = literal_text(literal, &scratch);
		add_scalar(a, value.p ? value : rest);
		end_row(a, value.p);
		return;
	}
	bool valid = literal_open(literal, a->kind == LIST ? "[]" : "{}", &rest);
	struct node_arrow *first = a->children.v[0];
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

static void add_valid_rows(struct node_arrow *a, size_t n)
{
	size_t end = a->rows + n;
	while (a->rows < end && a->rows % 8)
		add_bit(&a->validity, a->rows++, true);
	for (; a->rows + 8 <= end; a->rows += 8)
		(void)buf_add(&a->validity, "\xff", 1);
	while (a->rows < end)
		add_bit(&a->validity, a->rows++, true);
}

static void add_strings(struct node_arrow *a, const struct xchg_vector *v, uint32_t from,
                        uint32_t to)
{
	uint32_t ends[XCHG_BLOCK_ROWS], start = v->offsets[from];
	for (uint32_t i = from; i < to; i++)
		ends[i - from] = (uint32_t)a->data.len + v->offsets[i + 1] - start;
	(void)buf_add(&a->offsets, ends, (to - from) * sizeof(*ends));
	(void)buf_add(&a->data, v->data + start, v->offsets[to] - start);
}

static void add_dates(struct node_arrow *a, const struct xchg_vector *v, uint32_t from, uint32_t to)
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

static void add_numbers(struct node_arrow *a, const struct xchg_vector *v, uint32_t from,
                        uint32_t to)
{
	size_t width = xchg_width(&a->column);
	__int128 wide[XCHG_BLOCK_ROWS];
	for (uint32_t i = from; width < a->width && i < to; i++)
		wide[i - from] = number_at(v->data + i * width, width);
	(void)buf_add(&a->data, width < a->width ? (const void *)wide : v->data + from * width,
	              (to - from) * a->width);
}

static void add_vector(struct node_arrow *a, const struct xchg_vector *v, uint32_t from,
                       uint32_t to)
{
	size_t width = xchg_width(&a->column);
	if (a->width)
		add_numbers(a, v, from, to);
	if (!v->validity &&
	    (a->width || a->column.type == XCHG_VARCHAR || a->column.type == XCHG_DATE)) {
		if (!a->width)
			(width ? add_dates : add_strings)(a, v, from, to);
		add_valid_rows(a, to - from);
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
		else if (!a->width)
			(void)xchg_cell_text(&a->column, v, i, &a->data);
		end_row(a, valid);
	}
}

static size_t bytes_of(const struct node_arrow *a)
{
	size_t bytes = a->data.len + a->offsets.len;
	for (size_t i = 0; i < a->children.n; i++)
		bytes += bytes_of(a->children.v[i]);
	return bytes;
}

size_t node_arrow_add(struct node_arrow *a, const struct xchg_block *b, uint32_t from, uint32_t to)
{
	for (size_t i = 0; i < a->children.n; i++)
		add_vector(a->children.v[i], &b->columns[i], from, to);
	a->rows += to - from;
	return bytes_of(a);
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

static void add_fields(struct buf *out, size_t from, const struct node_arrow *parent)
{
	autofree char *zeros = xcalloc(parent->children.n + 1, 4);
	size_t first = add_items(out, from, parent->children.n,
	                         (struct str){ zeros, 4 * parent->children.n });
	for (size_t i = 0; i < parent->children.n; i++) {
		const struct node_arrow *a = parent->children.v[i];
		const uint64_t integer[] = { 8 * a->width, true }, real[] = { a->width / 4 },
			       decimal[] = { a->column.precision, a->column.scale };
		size_t field = add_table(out, first + 4 * i,
		                         (uint64_t[]){ 0, !a->required, a->kind, 0, ABSENT, 0 }, 6),
		       len = strlen(a->column.name);
		(void)add_items(out, slot(field, 0), len, (struct str){ a->column.name, len + 1 });
		(void)add_table(out, slot(field, 3),
		                a->kind == INT     ? integer
		                : a->kind == FLOAT ? real
		                                   : decimal,
		                a->kind == FLOAT ? 1
		                : a->width       ? 2
		                                 : 0);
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

static void move_buffer(struct buf *from, struct buf *buffers, struct buf *body)
{
	(void)buf_add(buffers, (uint64_t[]){ body->len, from->len }, 16);
	(void)buf_add(body, buf_cstr(from), from->len);
	body->overflow |= from->overflow;
	pad(body, 0);
	buf_reset(from);
}

static void move_arrays(struct node_arrow *parent, struct buf *nodes, struct buf *buffers,
                        struct buf *body)
{
	for (size_t i = 0; i < parent->children.n; i++) {
		struct node_arrow *a = parent->children.v[i];
		(void)buf_add(nodes, (uint64_t[]){ a->rows, a->nulls }, 16);
		move_buffer(&a->validity, buffers, body);
		if (has_offsets(a)) {
			move_buffer(&a->offsets, buffers, body);
			(void)buf_addle(&a->offsets, 0, 4);
		}
		if (!a->children.n)
			move_buffer(&a->data, buffers, body);
		move_arrays(a, nodes, buffers, body);
	}
	parent->rows = parent->nulls = 0;
}

void node_arrow_flush(struct node_arrow *a, struct buf *out)
{
	_cleanup_buf_ struct buf nodes = BUF_INIT(out->max), buffers = BUF_INIT(out->max),
				 body = BUF_INIT(out->max);
	size_t rows = a->rows;
	add_fields(out,
	           slot(add_table(out, begin_message(out, SCHEMA, 0), (uint64_t[]){ ABSENT, 0 }, 2),
	                1),
	           a);
	end_message(out, 0);
	move_arrays(a, &nodes, &buffers, &body);
	size_t start = out->len, batch = add_table(out, begin_message(out, RECORD_BATCH, body.len),
	                                           (uint64_t[]){ rows, 0, 0 }, 3);
	(void)add_items(out, slot(batch, 1), nodes.len / 16, buf_str(&nodes));
	(void)add_items(out, slot(batch, 2), buffers.len / 16, buf_str(&buffers));
	end_message(out, start);
	(void)buf_add(out, buf_cstr(&body), body.len);
	(void)buf_addle(out, UINT32_MAX, 8);
	out->overflow |= body.overflow;
}
