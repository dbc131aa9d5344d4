#include "engine/catalog/lake/lake_priv.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	struct err err = ERR_INIT;
	_cleanup_(avro_closep) struct avro *a = NULL;
	_cleanup_(lake_item_dropp) struct lake_item *item = lake_item_new(NULL);
	struct avro_value row;
	if (avro_open(in, &a, &err) < 0)
		return 0;
	for (struct avro_items rows = avro_rows(a); avro_next(&rows, &row);)
		json_decref(avro_json(row));
	if (lake_manifest_read(in, item, &err) < 0)
		return 0;
	for (size_t i = 0; i < item->entries.n; i++)
		(void)lake_datum(types_of(TYPES_BIGINT),
		                 lake_of_column(item->entries.v[i].lower, 1));
	return 0;
}
