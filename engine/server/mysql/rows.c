/* Row packets of the text and binary protocols, directly from column blocks. */
#include <errno.h>

#include "engine/common/exchange/block.h"
#include "engine/common/exchange/text.h"
#include "engine/server/mysql/cell.h"
#include "engine/server/mysql/latin1.h"
#include "engine/server/mysql/result.h"
#include "engine/server/mysql/wire.h"

enum { NULL_CELL = 0xfb, CELL_ROOM = NULL_CELL + 1 };

struct encoder {
	enum { GENERAL, STRING, FORMATTED, COPIED, CIVIL } how;
	size_t width;
	const struct xchg_column *type;
	struct xchg_vector values;
};

static struct encoder encoder_of(const struct wire_result *r, const struct sql_batch *b, size_t i)
{
	const struct xchg_column *c = &b->types[i];
	struct encoder e = { GENERAL, xchg_width(c), c, b->block->columns[i] };
	if (r->binary && r->types[i] == SQL_TYPE_TIME)
		return e;
	if (c->type == XCHG_BLOB || (c->type == XCHG_VARCHAR && !r->latin1))
		e.how = STRING;
	else if (e.width && (!r->binary || r->types[i] == SQL_TYPE_DECIMAL))
		e.how = FORMATTED;
	else if (c->type <= XCHG_DOUBLE && c->type != XCHG_HUGEINT)
		e.how = COPIED;
	else if (c->type == XCHG_DATE || c->type == XCHG_TIMESTAMP)
		e.how = CIVIL;
	return e;
}

static size_t put_civil(const struct encoder *e, const uint8_t *value, uint8_t *to)
{
	const struct xchg_civil t = xchg_civil_of(e->type, value);
	if (t.year < 0 || t.year > 9999)
		return 0;
	const uint8_t size = e->type->type == XCHG_DATE ? 4 : t.micro ? 11 : 7;
	const uint8_t fields[] = { size,     (uint8_t)t.year, (uint8_t)(t.year >> 8),
		                   t.month,  t.day,           t.hour,
		                   t.minute, t.second };
	memcpy(to, fields, sizeof(fields));
	memcpy(to + sizeof(fields), &t.micro, sizeof(t.micro));
	return size + 1U;
}

/* Writes at most CELL_ROOM bytes and returns their number; 0 if the value needs put_general(). */
static inline size_t put_short(const struct encoder *e, uint32_t row, char *to)
{
	const struct xchg_vector *v = &e->values;
	size_t len = 0;
	switch (e->how) {
	case STRING:
		len = v->offsets[row + 1] - v->offsets[row];
		if (len >= NULL_CELL)
			return 0;
		memmove(to + 1, v->data + v->offsets[row],
		        len); /* gcc expands a short memcpy() to a slow rep movs */
		break;
	case FORMATTED:
		len = (size_t)(xchg_value_text(e->type, v->data + row * e->width, e->width,
		                               to + 1) -
		               to - 1);
		break;
	case COPIED:
		memcpy(to, v->data + row * e->width, e->width);
		return e->width;
	case CIVIL:
		return put_civil(e, v->data + row * e->width, (uint8_t *)to);
	case GENERAL:
		return 0;
	}
	*to = (char)len;
	return len + 1;
}

static int put_general(struct wire_result *r, const struct encoder *e, enum sql_type type,
                       uint32_t row, struct err *err)
{
	_cleanup_buf_ struct buf text = BUF_INIT(WIRE_PACKET_MAX),
				 latin1 = BUF_INIT(WIRE_PACKET_MAX);
	(void)xchg_cell_text(e->type, &e->values, row, &text);
	r->io->out.overflow |= text.overflow;
	struct str s = buf_str(&text);
	if (r->latin1 && wire_is_text(type)) {
		wire_to_latin1(s, &latin1);
		s = buf_str(&latin1);
	}
	return wire_put_binary(&r->io->out, r->binary ? type : SQL_TYPE_VARCHAR,
	                       (struct sql_cell){ s.p, s.len }, err);
}

/* An overflow of the buffer is left for wire_end() to report. */
static int put_row(struct wire_result *r, const struct encoder *all, uint32_t row, struct err *err)
{
	struct buf *out = &r->io->out;
	const size_t n = r->n_columns, start = out->len, head = r->binary ? 1 + (n + 9) / 8 : 0;
	char *to = buf_reserve(out, head + n * CELL_ROOM);
	if (to && head)
		to = (char *)memset(to, 0, head) + head;
	for (size_t i = 0, len = 0; to && i < n; i++) {
		const struct encoder *e = &all[i];
		if (e->type->type == XCHG_NULL || !xchg_bit(e->values.validity, row)) {
			if (head)
				out->p[start + 1 + (i + 2) / 8] |= (char)(1 << (i + 2) % 8);
			else
				*to++ = (char)NULL_CELL;
		} else if ((len = put_short(e, row, to))) {
			to += len;
		} else {
			out->len = (size_t)(to - out->p);
			if (put_general(r, e, r->types[i], row, err) < 0 && !out->overflow)
				return err->code;
			to = buf_reserve(out, (n - i) * CELL_ROOM);
		}
	}
	if (to)
		out->len = (size_t)(to - out->p);
	return 0;
}

int wire_put_rows(struct wire_result *r, const struct sql_batch *batch, struct err *err)
{
	autofree struct encoder *all = xcalloc(r->n_columns + 1, sizeof(*all));
	for (size_t i = 0; batch->to && i < r->n_columns; i++)
		all[i] = encoder_of(r, batch, i);
	for (uint32_t row = batch->from; row < batch->to; row++) {
		wire_begin(r->io);
		int rc = put_row(r, all, row, err);
		if (rc < 0)
			r->io->out.len = r->io->begun;
		else if ((rc = wire_end(r->io, err)) < 0)
			r->broken = rc != -E2BIG;
		if (rc < 0)
			return rc;
	}
	return 0;
}
