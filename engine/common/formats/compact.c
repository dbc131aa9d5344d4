#include "engine/common/formats/compact.h"

enum { DEPTH_MAX = 32 };

struct str compact_text(struct bytes *in)
{
	return bytes_take(in, bytes_varint(in));
}

bool compact_field(struct bytes *in, int64_t *id, int *type)
{
	uint8_t head = bytes_one(in);
	*type = head & 15;
	if (in->bad || *type == 0)
		return false;
	*id = head >> 4 ? *id + (head >> 4) : (int16_t)bytes_zigzag(in);
	return !in->bad;
}

uint64_t compact_list(struct bytes *in, int *type)
{
	uint8_t head = bytes_one(in);
	uint64_t n = head >> 4;
	*type = head & 15;
	if (n == 15)
		n = bytes_varint(in);
	return n > bytes_left(in) ? bytes_fail(in) : n;
}

static void skip(struct bytes *in, int type, bool element, int depth);

static void skip_many(struct bytes *in, uint64_t n, int key, int value, int depth)
{
	for (uint64_t i = 0; i < n && !in->bad; i++) {
		if (key)
			skip(in, key, true, depth);
		skip(in, value, true, depth);
	}
}

static void skip_container(struct bytes *in, int type, int depth)
{
	int value = 0, key = 0;
	uint64_t n;
	if (type == COMPACT_STRUCT) {
		for (int64_t id = 0; compact_field(in, &id, &value);)
			skip(in, value, false, depth);
		return;
	}
	if (type == COMPACT_MAP) {
		n = bytes_varint(in);
		if (n) {
			uint8_t types = bytes_one(in);
			key = types >> 4;
			value = types & 15;
		}
		if (n > bytes_left(in))
			n = bytes_fail(in);
	} else {
		n = compact_list(in, &value);
	}
	skip_many(in, n, key, value, depth);
}

static void skip(struct bytes *in, int type, bool element, int depth)
{
	int64_t bytes = type == COMPACT_DOUBLE ? 8
	                : type == COMPACT_UUID ? 16
	                : type == COMPACT_BYTE ? 1
	                                       : 0;
	switch (type) {
	case COMPACT_TRUE:
	case COMPACT_FALSE: /* a field's value is its type */
		bytes = element;
		break;
	case COMPACT_BYTE:
	case COMPACT_DOUBLE:
	case COMPACT_UUID:
		break;
	case COMPACT_I16:
	case COMPACT_I32:
	case COMPACT_I64:
		(void)bytes_varint(in);
		return;
	case COMPACT_BINARY:
		(void)compact_text(in);
		return;
	case COMPACT_LIST:
	case COMPACT_SET:
	case COMPACT_MAP:
	case COMPACT_STRUCT:
		if (depth == DEPTH_MAX)
			(void)bytes_fail(in);
		else
			skip_container(in, type, depth + 1);
		return;
	default:
		(void)bytes_fail(in);
		return;
	}
	if (bytes > in->end - in->p)
		(void)bytes_fail(in);
	else
		in->p += bytes;
}

void compact_skip(struct bytes *in, int type)
{
	skip(in, type, false, 0);
}

struct compact_struct compact_read(struct bytes *in)
{
	struct compact_struct s = { .number = { [0 ... COMPACT_FIELDS - 1] = -1 } };
	int type;
	for (int64_t id = 0; compact_field(in, &id, &type);) {
		const uint8_t *start = in->p;
		if (id < 0 || id >= COMPACT_FIELDS) {
			compact_skip(in, type);
		} else if (type == COMPACT_TRUE || type == COMPACT_FALSE) {
			s.number[id] = type == COMPACT_TRUE;
		} else if (type >= COMPACT_I16 && type <= COMPACT_I64) {
			s.number[id] = bytes_zigzag(in);
		} else if (type == COMPACT_BINARY) {
			s.bytes[id] = compact_text(in);
		} else {
			compact_skip(in, type);
			s.bytes[id] = (struct str){ (const char *)start, (size_t)(in->p - start) };
		}
	}
	return s;
}

struct compact_struct compact_parse(struct str encoded)
{
	struct bytes in = bytes_of(encoded);
	return compact_read(&in);
}
