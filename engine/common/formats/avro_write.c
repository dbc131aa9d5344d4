#include <errno.h>

#include "engine/common/formats/avro.h"
#include "lib/base/fd.h"
#include "lib/data/json.h"

static void put_number(struct buf *out, int64_t n)
{
	uint64_t v = (uint64_t)n << 1 ^ (uint64_t)(n >> 63);
	for (; v >= 0x80; v >>= 7)
		(void)buf_addc(out, (char)(v | 0x80));
	(void)buf_addc(out, (char)v);
}

static void put_text(struct buf *out, struct str s)
{
	put_number(out, (int64_t)s.len);
	(void)buf_add(out, s.p, s.len);
}

static void put(struct buf *out, const json_t *schema, const json_t *v)
{
	struct str type = str_of(json_is_string(schema) ? json_string_value(schema)
	                                                : data_text(schema, "type"));
	if (json_is_array(schema)) {
		put_number(out, v && !json_is_null(v));
		if (v && !json_is_null(v))
			put(out, json_array_get(schema, 1), v);
	} else if (str_eqs(type, "record")) {
		DATA_EACH(field, json_object_get(schema, "fields")) {
			autofree char *id =
				xasprintf("%d", (int)data_get_int(field, "field-id", 0));
			put(out, json_object_get(field, "type"), json_object_get(v, id));
		}
	} else if (str_eqs(type, "array")) {
		if (json_array_size(v))
			put_number(out, (int64_t)json_array_size(v));
		DATA_EACH(item, v)
			put(out, json_object_get(schema, "items"), item);
		put_number(out, 0);
	} else if (str_eqs(type, "boolean")) {
		(void)buf_addc(out, json_integer_value(v) != 0);
	} else if (str_eqs(type, "fixed")) {
		(void)buf_add(out, data_str(v).p, data_str(v).len);
	} else if (str_eqs(type, "string") || str_eqs(type, "bytes")) {
		put_text(out, data_str(v));
	} else {
		put_number(out, json_integer_value(v));
	}
}

int avro_write(const json_t *schema, json_t *meta, const json_t *rows, struct buf *out,
               struct err *err)
{
	_cleanup_buf_ struct buf block = BUF_INIT(AVRO_BYTES_MAX);
	autofree char *text = data_json_text(schema);
	char sync[17];
	const char *key;
	json_t *value;
	fd_random_hex(sync, 8);
	(void)buf_adds(out, "Obj\001");
	put_number(out, (int64_t)json_object_size(meta) + 2);
	put_text(out, STR_LIT("avro.codec")); /* pyiceberg has no default */
	put_text(out, STR_LIT("null"));
	put_text(out, STR_LIT("avro.schema"));
	put_text(out, str_of(text));
	json_object_foreach(meta, key, value)
	{
		put_text(out, str_of(key));
		put_text(out, data_str(value));
	}
	put_number(out, 0);
	(void)buf_adds(out, sync);
	DATA_EACH(row, rows)
		put(&block, schema, row);
	put_number(out, (int64_t)json_array_size(rows));
	put_text(out, buf_str(&block));
	(void)buf_adds(out, sync);
	return block.overflow || out->overflow ? err_set(err, -E2BIG, "an Avro file is too large")
	                                       : 0;
}
