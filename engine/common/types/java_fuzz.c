/* A line that is a format, a JSON path or a type, then the text to read with it. */
#include "engine/common/types/java_text.h"
#include "engine/common/types/java_time.h"
#include "engine/common/types/json_trino.h"
#include "lib/base/mem.h"

enum { SIZE = 1024 * 1024 };

static void read_times(struct str format, struct str text, struct buf *out)
{
	struct types_java_time t;
	(void)types_java_parse_mysql(text, format, &t);
	(void)types_java_parse_joda(text, format, &t);
	if (types_java_parse_iso(text, true, &t) || types_java_parse_sql(text, true, &t))
		(void)types_java_print_joda(t.local, format, out);
}

static void read_json(struct str path, struct str text, struct buf *out)
{
	struct str found;
	if (types_json_trino_find(text, path, &found) &&
	    (!found.len || found.p < text.p || found.p + found.len > text.p + text.len))
		abort();
	autofree char *type = str_dup(path);
	struct types_json_shape *shape = types_json_shape_new(type);
	(void)types_json_trino_shaped(text, shape, text.len % 2, out);
	types_json_shape_free(shape);
	types_json_with_keys(text, path, out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf out = BUF_INIT(SIZE);
	struct str text = { size ? (const char *)data : "", size }, first;
	struct types_java_uri uri;
	double real = 0;
	(void)str_split(&text, '\n', &first);
	text.p = text.p ? text.p : "";
	read_times(first, text, &out);
	read_json(first, text, &out);
	(void)types_java_format(first, &text, 1, &out);
	if (types_java_double_of(text, &real))
		types_java_double_text(real, size % 2, &out);
	if (types_java_uri_of(text, &uri))
		(void)types_java_uri_decode(uri.query, true, &out);
	return 0;
}
