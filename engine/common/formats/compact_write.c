#include "engine/common/formats/compact_write.h"

void compact_add_varint(struct buf *out, uint64_t value)
{
	char bytes[COMPACT_VARINT_MAX];
	(void)buf_add(out, bytes, (size_t)(compact_store_varint(bytes, value) - bytes));
}

void compact_add_zigzag(struct buf *out, int64_t value)
{
	compact_add_varint(out, (uint64_t)value << 1 ^ (uint64_t)(value >> 63));
}

void compact_add_text(struct buf *out, struct str text)
{
	compact_add_varint(out, text.len);
	(void)buf_add(out, text.p, text.len);
}

static struct buf *put_header(struct compact_out *s, int id, int type)
{
	(void)buf_addc(s->buf, (char)((id - s->last_id) << 4 | type));
	s->last_id = id;
	return s->buf;
}

void compact_put_bool(struct compact_out *s, int id, bool value)
{
	(void)put_header(s, id, value ? COMPACT_TRUE : COMPACT_FALSE);
}

void compact_put_i32(struct compact_out *s, int id, size_t value)
{
	s->buf->overflow |= value > INT32_MAX;
	compact_add_zigzag(put_header(s, id, COMPACT_I32), (int64_t)value);
}

void compact_put_i64(struct compact_out *s, int id, size_t value)
{
	compact_add_zigzag(put_header(s, id, COMPACT_I64), (int64_t)value);
}

void compact_put_text(struct compact_out *s, int id, struct str text)
{
	compact_add_text(put_header(s, id, COMPACT_BINARY), text);
}

void compact_put_list(struct compact_out *s, int id, int type, size_t n)
{
	enum { LONG_LIST = 15 };
	(void)buf_addc(put_header(s, id, COMPACT_LIST),
	               (char)((n < LONG_LIST ? (int)n : LONG_LIST) << 4 | type));
	if (n >= LONG_LIST)
		compact_add_varint(s->buf, n);
}

struct compact_out compact_put_struct(struct compact_out *s, int id)
{
	return (struct compact_out){ put_header(s, id, COMPACT_STRUCT), 0 };
}

void compact_put_choice(struct compact_out *s, int id, int member)
{
	struct compact_out choice = compact_put_struct(s, id);
	compact_end(compact_put_struct(&choice, member));
	compact_end(choice);
}

void compact_end(struct compact_out s)
{
	(void)buf_addc(s.buf, 0);
}
