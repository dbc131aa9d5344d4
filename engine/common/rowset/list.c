#include "engine/common/rowset/list.h"

#include "lib/base/mem.h"

enum { PREFIX = sizeof(RPC_SEGMENT_ID) - 1, SUFFIX = RPC_ID_LEN - PREFIX, FIELDS = 9 };
enum { PLAIN_FIELDS = 5 };

void rowset_pack(const struct rowset_ref *r, struct buf *out)
{
	const int64_t fields[FIELDS] = { r->crc,     r->bytes, r->partition, r->schema, r->deletes,
		                         r->deleted, r->write, r->number,    r->vector };
	const bool marked = r->deleted || r->write || r->number || r->vector;
	char text[SUFFIX + 17 * FIELDS + 1], *end = text + sizeof(text), *p = end;
	*--p = ';';
	for (size_t i = marked ? FIELDS : PLAIN_FIELDS; i-- > 0; *--p = ',')
		for (uint64_t rest = (uint64_t)fields[i]; rest; rest >>= 4)
			*--p = "0123456789abcdef"[rest & 15];
	p = memcpy(p - SUFFIX, r->id + PREFIX, SUFFIX);
	(void)buf_add(out, p, (size_t)(end - p));
}

static json_t *unless_zero(int64_t value)
{
	return value ? json_integer(value) : NULL;
}

json_t *rowset_json(const struct rowset_ref *r)
{
	return json_pack("{s:s, s:I, s:o, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*, s:o*}", "id", r->id,
	                 "bytes", (json_int_t)r->bytes, "crc", json_sprintf("%08x", r->crc),
	                 "schema", unless_zero(r->schema), "deletes",
	                 r->deletes ? json_true() : NULL, "partition", unless_zero(r->partition),
	                 "deleted", unless_zero(r->deleted), "write", unless_zero(r->write),
	                 "number", unless_zero(r->number), "vector",
	                 r->vector ? json_true() : NULL);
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
	for (size_t i = 0; i < FIELDS && (i != PLAIN_FIELDS || *p != ';'); i++) {
		if (*p++ != ',')
			return false;
		while (digit(*p) >= 0 && fields[i] <= INT64_MAX / 16)
			fields[i] = 16 * fields[i] + digit(*p++);
	}
	if (*p != ';' || fields[0] > UINT32_MAX)
		return false;
	*ret = (struct rowset_ref){ RPC_SEGMENT_ID, fields[4] != 0, (uint32_t)fields[0], fields[1],
		                    fields[2],      fields[3],      fields[5],           fields[6],
		                    fields[7],      fields[8] != 0 };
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
		                    .schema = data_get_int(j, "schema", 0),
		                    .deleted = data_get_int(j, "deleted", 0),
		                    .write = data_get_int(j, "write", 0),
		                    .number = data_get_int(j, "number", 0),
		                    .vector = data_get_bool(j, "vector", false) };
	data_get_copy(j, "id", ret->id, sizeof(ret->id));
	return j != NULL;
}
