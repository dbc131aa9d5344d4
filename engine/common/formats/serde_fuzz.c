#include "engine/common/formats/calendar.h"
#include "engine/common/formats/field.h"
#include "engine/common/formats/serde.h"
#include "lib/data/json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_value(const json_t *format, struct str text)
{
	_cleanup_json_ json_t *utf8 = json_stringn(text.p, text.len);
	_cleanup_buf_ struct buf out = BUF_INIT(1024);
	struct str patterns = str_of(data_text(format, "timestamps"));
	int64_t n = 0;
	if (!utf8 && !data_get(format, "quote"))
		abort();
	(void)serde_integer(serde_kind_of(format), text, &n);
	(void)serde_date(serde_kind_of(format), text, &n);
	if (serde_timestamp(serde_kind_of(format), text, patterns, &n))
		calendar_print(patterns, calendar_from_julian(n), &out);
}

/* The first line is a FORMAT with the file's name and a column's type. */
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str file = { (const char *)data, size }, line;
	struct err err = ERR_INIT;
	_cleanup_json_ json_t *format = NULL, *field = NULL;
	_cleanup_(lines_closep) struct lines *l = NULL;
	if (!str_split(&file, '\n', &line) || !file.p || data_json_parse(line, &format, &err) < 0)
		return 0;
	_cleanup_(serde_freep) struct serde *s = serde_new(format);
	(void)field_parse(STR_LIT("c"), data_text(format, "type"), &field, &err);
	(void)lines_open(file,
	                 (struct lines_options){ data_text(format, "name"),
	                                         str_of(data_text(format, "line")),
	                                         data_get_int(format, "skip", 0),
	                                         data_get_int(format, "footer", 0) },
	                 &l, &err);
	while (l && lines_next(l, &line, &err) == 0) {
		(void)serde_split(s, line, 3);
		do {
			for (size_t i = 0; i < 3; i++) {
				struct str text = serde_field(s, i, i == 2 ? field : NULL);
				if (text.p)
					read_value(format, text);
			}
		} while (serde_split_rest(s));
	}
	return 0;
}
