#include "engine/common/formats/field_merge.h"
#include "engine/common/formats/literal.h"
#include "engine/common/formats/records.h"
#include "engine/common/types/fit.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void parse_value(struct str value, bool valid_json, int depth)
{
	_cleanup_buf_ struct buf scratch = BUF_INIT(RECORDS_BYTES_MAX);
	struct str text = literal_text(value, &scratch), rest, key, item;
	if (!text.p || depth > 8)
		return;
	(void)types_fit_scaled(text, depth * 4, true, &(__int128){ 0 });
	(void)types_fit_bool(text, &(bool){ false });
	(void)types_fit_timestamp(text, &(struct types_timestamp){ 0 });
	bool object = literal_open(value, "{}", &rest);
	if (!object && !literal_open(value, "[]", &rest))
		return;
	while (literal_next(&rest, object ? &key : NULL, &item))
		parse_value(item, valid_json, depth + 1);
	if (valid_json && rest.len)
		abort();
}

/* The first byte selects the dialect. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const dialects[] = {
		"{}",
		("{\"enclose\":\"'\",\"escape\":\"\\\\\",\"column_separator\":\"||\",\"row_"
		 "delimiter\":\"|~\",\"trim_space\":true}"),
		"{\"strip_outer_array\":true}",
		"{\"strip_outer_array\":true,\"json_root\":\"$.a\"}",
	};
	if (!size)
		return 0;
	size_t kind = data[0] % ARRAY_LEN(dialects);
	_cleanup_json_ json_t *options = json_loads(dialects[kind], 0, NULL);
	_cleanup_json_ json_t *schema = json_array();
	(void)field_infer_csv(schema, (struct str){ (const char *)data, size }, false, options, 9,
	                      NULL);
	struct records r;
	struct str record, fields[4];
	records_init(&r, kind >= 2, options, ARRAY_LEN(fields));
	(void)records_open(&r, (struct str){ (const char *)data + 1, size - 1 }, NULL);
	while (records_next(&r, &record, NULL) == 0) {
		autofree char *scratch = xmalloc(record.len);
		fields[0] = record;
		size_t n =
			r.json ? 1 : csv_split(&r.csv, record, scratch, fields, ARRAY_LEN(fields));
		for (size_t i = 0; n <= ARRAY_LEN(fields) && i < n; i++)
			if (fields[i].p)
				parse_value(fields[i], r.json, 0);
	}
	return 0;
}
