#include "engine/server/flight/proto.h"

#include <endian.h>

#include "engine/common/formats/compact_write.h"

enum { VARINT = 0, FIXED64 = 1, DELIMITED = 2, FIXED32 = 5 };

static bool take(struct str *rest, uint64_t len, struct str *ret)
{
	if (len > rest->len)
		return false;
	*ret = (struct str){ rest->p, len };
	*rest = (struct str){ rest->p + len, rest->len - len };
	return true;
}

bool flight_next_varint(struct str *rest, uint64_t *ret)
{
	*ret = 0;
	for (size_t i = 0; i < rest->len && i < 10; i++) {
		*ret |= (uint64_t)(rest->p[i] & 0x7f) << 7 * i;
		if (!(rest->p[i] & 0x80))
			return take(rest, i + 1, &(struct str){ 0 });
	}
	return false;
}

bool flight_next_field(struct str *rest, struct flight_field *ret)
{
	struct str s = *rest, fixed;
	uint64_t tag = 0;
	if (!flight_next_varint(&s, &tag))
		return false;
	const unsigned type = tag % 8;
	*ret = (struct flight_field){ .number = tag / 8 };
	if ((type == FIXED64 || type == FIXED32) && take(&s, type == FIXED64 ? 8 : 4, &fixed))
		memcpy(&ret->value, fixed.p, fixed.len);
	else if ((type != VARINT && type != DELIMITED) || !flight_next_varint(&s, &ret->value) ||
	         (type == DELIMITED && !take(&s, ret->value, &ret->bytes)))
		return false;
	*rest = s;
	return true;
}

bool flight_next_message(struct str *rest, struct str *ret)
{
	struct str s = *rest, head;
	uint32_t len = 0;
	if (!take(&s, FLIGHT_FRAME_HEAD, &head) || *head.p /* compressed */)
		return false;
	memcpy(&len, head.p + 1, sizeof(len));
	if (!take(&s, be32toh(len), ret))
		return false;
	*rest = s;
	return true;
}

struct flight_field flight_find(struct str message, unsigned number)
{
	struct flight_field found = { 0 };
	for (struct flight_field f; flight_next_field(&message, &f);)
		if (f.number == number)
			found = f;
	return message.len ? (struct flight_field){ 0 } : found;
}

struct str flight_get(struct str message, unsigned number)
{
	const struct str bytes = flight_find(message, number).bytes;
	return bytes.p ? bytes : STR_LIT("");
}

void flight_put_int(struct buf *out, unsigned number, uint64_t value)
{
	compact_add_varint(out, number << 3 | VARINT);
	compact_add_varint(out, value);
}

void flight_put_length(struct buf *out, unsigned number, size_t len)
{
	compact_add_varint(out, number << 3 | DELIMITED);
	compact_add_varint(out, len);
}

void flight_put(struct buf *out, unsigned number, struct str bytes)
{
	flight_put_length(out, number, bytes.len);
	(void)buf_add(out, bytes.p, bytes.len);
}

void flight_wrap(struct buf *b, unsigned number)
{
	_cleanup_buf_ struct buf inner = *b;
	*b = (struct buf){ .max = inner.max, .overflow = inner.overflow };
	flight_put(b, number, buf_str(&inner));
}
