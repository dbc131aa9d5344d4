#include "engine/catalog/lake/lake_priv.h"
#include "lib/data/base64.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void open_view(const char *key, json_t *value /* stolen */)
{
	struct err err = ERR_INIT;
	struct metastore m = { .err = &err };
	_cleanup_json_ json_t *is = json_pack("{s:o*}", key, value);
	struct lake_table t = { .m = &m, .is = is };
	(void)lake_view_open(&t);
	json_decref(t.fields);
	json_decref(t.view);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str in = { (const char *)data, size };
	autofree char *encoded = data_base64_encode(in);
	open_view("view_text", json_stringn(in.p, in.len));
	open_view("view_text", json_sprintf("/* Presto View: %s */", encoded));
	open_view("view_metadata", json_loadb(in.p, in.len, 0, NULL));
	return 0;
}
