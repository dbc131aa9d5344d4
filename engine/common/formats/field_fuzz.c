#include "engine/common/formats/datum.h"
#include "engine/common/formats/field.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	autofree char *text = xstrndup(in.p, in.len);
	_cleanup_json_ json_t *field = NULL;
	_cleanup_buf_ struct buf out = BUF_INIT(1 << 20);
	(void)field_parse(str_of("f"), text, &field, &err);
	const struct types_type types[] = { types_of(TYPES_BIGINT), types_of(TYPES_DATE),
		                            types_of(TYPES_DATETIME), types_of(TYPES_VARCHAR),
		                            types_decimal(38, 4) };
	struct str value = in, name = in;
	(void)str_split(&value, ' ', &name);
	for (size_t i = 0; i < 2 * ARRAY_LEN(types); i++) {
		struct datum_transform t = datum_transform_of(name, types[i / 2]);
		struct datum d = datum_transformed(
			&t, (i % 2 ? datum_parse : datum_decode)(types[i / 2], value));
		if (d.known) {
			datum_print(t.to, d, &out);
			datum_encode(t.to, d, &out);
		}
	}
	return 0;
}
