#include "engine/common/formats/avro.h"
#include "engine/common/formats/debezium.h"
#include "engine/common/formats/literal.h"
#include "engine/common/formats/typed.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void expect_value(struct buf *out)
{
	_cleanup_buf_ struct buf json = BUF_INIT(1 << 24), scratch = BUF_INIT(1 << 24);
	struct str rest = buf_str(out), value, parsed;
	__int128 number;
	int64_t micros;
	if (!typed_next(&rest, NULL, &value) || rest.len)
		abort();
	typed_add_json(&json, value);
	rest = buf_str(&json);
	if (!json.overflow && (!literal_json(&rest, &parsed) || rest.len))
		abort();
	(void)typed_find(value, STR_LIT("$.k[*].k"), &scratch);
	(void)typed_scaled(typed_member(value, STR_LIT("k"), true), 2, &number);
	(void)typed_micros(typed_member(value, STR_LIT("k"), true), &micros);
}

static void unwrap(struct str event)
{
	_cleanup_buf_ struct buf row = BUF_INIT(1 << 16);
	_cleanup_json_ json_t *keys = json_pack("[s]", "k");
	if (debezium_row(event, &row, NULL) == 0)
		expect_value(&row);
	buf_reset(&row);
	if (debezium_former_row(event, keys, &row))
		expect_value(&row);
}

/* A change event, or a line with an Avro schema and then a record. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 16);
	_cleanup_(debezium_release) struct debezium d = { 0 };
	_cleanup_json_ json_t *types = json_object();
	struct str rest = { size ? (const char *)data : "", size }, line;
	if (debezium_decode(&d, rest, &out, NULL) == 0)
		unwrap(buf_str(&out));
	debezium_note_types(&d, types);
	buf_reset(&out);
	(void)str_split(&rest, '\n', &line);
	_cleanup_(avro_closep) struct avro *schema = avro_open_schema(line);
	if (schema)
		avro_note_types(schema, NULL, types);
	if (schema && avro_decode(schema, rest, &out)) {
		expect_value(&out);
		unwrap(buf_str(&out));
	}
	return 0;
}
