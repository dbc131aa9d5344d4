#include "engine/common/rowset/list.h"

#include "lib/base/mem.h"

enum { PREFIX = sizeof(RPC_SEGMENT_ID) - 1, SUFFIX = RPC_ID_LEN - PREFIX, FIELDS = 5 };

void rowset_pack(const struct rowset_ref *r, struct buf *out)
{
	const int64_t fields[FIELDS] = { r->crc, r->bytes, r->partition, r->schema, r->deletes };
	char text[SUFFIX + 17 * FIELDS + 1], *end = text + sizeof(text), *p = end;
	*--p = ';';
	for (size_t i = FIELDS; i-- > 0; *--p = ',')
		for (uint64_t rest = (uint64_t)fields[i]; rest; rest >>= 4)
			*--p = "0123456789abcdef"[rest & 15];
	p = memcpy(p - SUFFIX, r->id + PREFIX, SUFFIX);
	(void)buf_add(out, p, (size_t)(end - p));
}

json_t *rowset_json(const struct rowset_ref *r)
{
	return json_pack("{s:s, s:I, s:o, s:o*, s:o*, s:o*}", "id", r->id, "bytes",
	                 (json_int_t)r->bytes, "crc", json_sprintf("%08x", r->crc), "schema",
	                 r->schema ? json_integer(r->schema) : NULL, "deletes",
	                 r->deletes ? json_true() : NULL, "partition",
	                 r->partition ? json_integer(r->partition) : NULL);
}

size_t rowset_count(const json_t *list)
{
	size_t n = json_array_size(list);
	for (const char *p = json_string_value(list); p && (p = strchr(p, ';')); p++)
		n++;
	return n;
}

/* -1 unless c is a lowercase hexadecimal digit. A table, since ids are random and branches would be mispredicted. */
static inline int digit(char c)
{
	static const int8_t values[256] = { ['0'] = 1, 2,  3,          4,  5,  6,  7,  8,
		                            9,         10, ['a'] = 11, 12, 13, 14, 15, 16 };
	return values[(uint8_t)c] - 1;
}

static bool unpack(const char *text, size_t *at, struct rowset_ref *ret)
{
	const char *p = text + *at;
	int64_t fields[FIELDS] = { 0 };
	for (size_t i = 0; i < SUFFIX; i++)
		if (digit(*p++) < 0)
			return false;
	for (size_t i = 0; i < FIELDS; i++) {
		if (*p++ != ',')
			return false;
		while (digit(*p) >= 0 && fields[i] <= INT64_MAX / 16)
			fields[i] = 16 * fields[i] + digit(*p++);
	}
	if (*p != ';' || fields[0] > UINT32_MAX)
		return false;
	*ret = (struct rowset_ref){ RPC_SEGMENT_ID, fields[4] != 0, (uint32_t)fields[0],
		                    fields[1],      fields[2],      fields[3] };
	memcpy(ret->id + PREFIX, text + *at, SUFFIX);
	*at = (size_t)(p + 1 - text);
	return true;
}

bool rowset_next(const json_t *list, size_t *at, struct rowset_ref *ret)
{
	if (json_is_string(list))
		return unpack(json_string_value(list), at, ret);
	const json_t *j = json_array_get(list, (*at)++);
	*ret = (struct rowset_ref){ .deletes = data_get_bool(j, "deletes", false),
		                    .crc = (uint32_t)strtoul(data_text(j, "crc"), NULL, 16),
		                    .bytes = data_get_int(j, "bytes", 0),
		                    .partition = data_get_int(j, "partition", 0),
		                    .schema = data_get_int(j, "schema", 0) };
	data_get_copy(j, "id", ret->id, sizeof(ret->id));
	return j != NULL;
}
