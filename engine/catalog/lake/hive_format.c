/* From a Hive table's SerDe and its properties to formats/serde.h's FORMAT. A property that changes rows is obeyed or rejected. */
#include "engine/catalog/lake/lake_priv.h"
#include "engine/common/formats/calendar.h"
#include "engine/common/formats/lines.h"

struct build {
	const struct lake_table *t;
	const json_t *storage;
	json_t *format;
	int rc;
};

struct str lake_hive_option(const struct lake_table *t, const json_t *storage, const char *name)
{
	const json_t *value = json_object_get(json_object_get(storage, "parameters"), name);
	const json_t *of_table = json_object_get(json_object_get(t->is, "parameters"), name);
	/* As in Hive, the table's property overrides that of its SerDe. A partition may still have its own. */
	if (of_table &&
	    (!value ||
	     json_equal(value, json_object_get(data_get(t->is, "storage.parameters"), name))))
		value = of_table;
	return (struct str){ json_string_value(value), json_string_length(value) };
}

static struct str option(const struct build *b, const char *name, struct str absent)
{
	struct str value = lake_hive_option(b->t, b->storage, name);
	return value.len ? value : absent;
}

static struct str text(const struct build *b, const char *name)
{
	return option(b, name, STR_LIT(""));
}

static void reject(struct build *b, const char *name, const char *allowed)
{
	b->rc = err_set(b->t->m->err, -ENOTSUP, "property %s = '%.100s' is not supported: %s", name,
	                text(b, name).p, allowed);
}

static void set_flag(struct build *b, const char *key, const char *name, const char *when)
{
	field_mark(b->format, key, str_caseeqs(text(b, name), when));
}

static void set_text(struct build *b, const char *key, const char *name, struct str value)
{
	if (memchr(value.p, '\0', value.len) ||
	    json_object_set_new(b->format, key, json_stringn(value.p, value.len)) < 0)
		reject(b, name, "it must be UTF-8 without NUL characters");
}

static void set_count(struct build *b, const char *key, const char *name)
{
	int64_t n = 0;
	if (str_to_i64(str_trim(option(b, name, STR_LIT("0"))), &n) < 0 || n < 0)
		reject(b, name, "it must be a non-negative integer");
	if (n)
		json_object_set_new(b->format, key, json_integer(n));
}

static void set_bytes(struct build *b, const char *key, const uint8_t *bytes, size_t n)
{
	_cleanup_buf_ struct buf out = BUF_INIT(2 * n);
	for (size_t i = 0; i < n; i++) {
		int c = bytes[i] ? bytes[i] : 0x100;
		if (c >= 0x80)
			(void)buf_addc(&out, (char)(0xc0 | c >> 6));
		(void)buf_addc(&out, (char)(c < 0x80 ? c : 0x80 | (c & 0x3f)));
	}
	json_object_set_new(b->format, key, json_string(buf_cstr(&out)));
}

static struct str first_character(struct str s)
{
	size_t len = 1;
	while (len < s.len && (s.p[len] & 0xc0) == 0x80)
		len++;
	return (struct str){ s.p, len };
}

/* As in Hive: a number from -128 to 127, or the low byte of the first character. */
static uint8_t byte_of(struct str s)
{
	int64_t n = 0;
	if (str_to_i64(s, &n) == 0 && n >= INT8_MIN && n <= INT8_MAX)
		return (uint8_t)n;
	s = first_character(s);
	return (uint8_t)(s.len == 1 ? *s.p : (s.p[s.len - 2] & 3) << 6 | (s.p[s.len - 1] & 0x3f));
}

static void lazy_simple(struct build *b)
{
	struct str fields =
		option(b, "field.delim", option(b, "serialization.format", STR_LIT("1")));
	struct str items =
		option(b, "collection.delim",
	               option(b, "colelction.delim" /* Hive 2's spelling */, STR_LIT("2")));
	struct str null = lake_hive_option(b->t, b->storage, "serialization.null.format");
	uint8_t levels[24] = { byte_of(fields), byte_of(items),
		               byte_of(option(b, "mapkey.delim", STR_LIT("3"))) };
	bool deep = false;
	for (uint8_t n = 3, c = 4; c < ' ' && n < ARRAY_LEN(levels); c++)
		if (!strchr("\t\n\f\r\033", c))
			levels[n++] = c;
	DATA_EACH(field, b->t->fields)
		deep = deep || field_kids(field);
	set_bytes(b, "delimiters", levels, deep ? ARRAY_LEN(levels) : 1);
	if (strstr(data_text(b->storage, "serde"), "MultiDelimitSerDe"))
		set_text(b, "separator", "field.delim", text(b, "field.delim"));
	if (lake_hive_option(b->t, b->storage, "escape.delim").p)
		set_bytes(b, "escape",
		          &(uint8_t){ byte_of(option(b, "escape.delim", STR_LIT("\\"))) }, 1);
	set_text(b, "null", "serialization.null.format", null.p ? null : STR_LIT("\\N"));
	set_flag(b, "crlf", "serialization.escape.crlf", "true");
	set_flag(b, "booleans", "hive.lazysimple.extended_boolean_literal", "true");
	set_flag(b, "raw_binary", "hive.serialization.decode.binary.as.base64", "false");
	if (str_caseeqs(text(b, "serialization.last.column.takes.rest"), "true"))
		json_object_set_new(b->format, "last",
		                    json_integer((json_int_t)json_array_size(
							 json_object_get(b->t->is, "columns")) -
		                                 1));
}

static void open_csv(struct build *b)
{
	static const char *const names[][2] = { { "quote", "quoteChar" },
		                                { "escape", "escapeChar" } };
	struct str separator = first_character(option(b, "separatorChar", STR_LIT(",")));
	set_bytes(b, "delimiters", (const uint8_t *)separator.p, 1);
	if (separator.len > 1)
		set_text(b, "separator", "separatorChar", separator);
	for (size_t i = 0; i < ARRAY_LEN(names); i++) {
		uint8_t c = (uint8_t)*option(b, names[i][1], STR_LIT("\"")).p;
		if (c >= 0x80)
			reject(b, names[i][1], "it must be an ASCII character");
		set_bytes(b, names[i][0], &c, 1);
	}
}

bool lake_is_openx(const json_t *storage)
{
	return strstr(data_text(storage, "serde"), "openx");
}

static void json_serde(struct build *b)
{
	static const char prefix[] = "mapping.";
	json_t *both[] = { json_object_get(b->t->is, "parameters"),
		           json_object_get(b->storage, "parameters") },
	       *mapping = json_object();
	json_object_update_new(b->format,
	                       json_pack("{s:s, s:o}", "kind", "json", "mapping", mapping));
	field_mark(b->format, "openx", lake_is_openx(b->storage));
	set_flag(b, "lenient", "ignore.malformed.json", "true");
	set_flag(b, "dots", "dots.in.keys", "true");
	set_flag(b, "exact", "case.insensitive", "false");
	for (size_t i = 0; i < ARRAY_LEN(both); i++) {
		for (void *at = json_object_iter(both[i]); at;
		     at = json_object_iter_next(both[i], at)) {
			autofree char *key = xstrdup(json_object_iter_key(at));
			for (char *c = key; *c; c++)
				*c |= *c >= 'A' && *c <= 'Z' ? 0x20
				                             : 0; /* as Hive's column names */
			if (str_starts(str_of(key), prefix))
				json_object_set_new(
					mapping, key + strlen(prefix),
					json_string(text(b, json_object_iter_key(at)).p));
		}
	}
}

static void set_encoding(struct build *b)
{
	static const struct {
		const char *name;
		enum lines_encoding is;
	} known[] = { { "UTF-8", LINES_UTF8 },         { "UTF8", LINES_UTF8 },
		      { "US-ASCII", LINES_UTF8 },      { "ASCII", LINES_UTF8 },
		      { "ISO-8859-1", LINES_LATIN1 },  { "ISO8859_1", LINES_LATIN1 },
		      { "latin1", LINES_LATIN1 },      { "windows-1252", LINES_WINDOWS_1252 },
		      { "cp1252", LINES_WINDOWS_1252 } };
	struct str name = text(b, "serialization.encoding");
	for (size_t i = 0; i < ARRAY_LEN(known); i++)
		if (str_caseeqs(name, known[i].name))
			json_object_set_new(b->format, "encoding", json_integer(known[i].is));
	if (name.len && !json_object_get(b->format, "encoding"))
		reject(b, "serialization.encoding", "use UTF-8, ISO-8859-1 or windows-1252");
}

static void any_text(struct build *b)
{
	struct str line = option(b, "textinputformat.record.delimiter", text(b, "line.delim")),
		   patterns = text(b, "timestamp.formats");
	set_count(b, "skip", "skip.header.line.count");
	set_count(b, "footer", "skip.footer.line.count");
	set_encoding(b);
	if (line.len && !str_eqs(line, "\n") && !str_eqs(line, "10") && !str_eqs(line, "\\n"))
		set_text(b, "line", "line.delim", line);
	if (patterns.len)
		set_text(b, "timestamps", "timestamp.formats", patterns);
	for (struct str one; str_split(&patterns, ',', &one);)
		if (str_ends(one, "\\") ||
		    (!str_caseeqs(str_trim(one), "millis") && !calendar_supports(one)))
			reject(b, "timestamp.formats",
			       "use millis, or the pattern letters y M d H h a m s S E X Z and no "
			       "comma");
}

int lake_hive_format(const struct lake_table *t, const json_t *storage, json_t **ret)
{
	const char *serde = data_text(storage, "serde"), *input = data_text(storage, "input");
	bool lines = !*input || str_ends(str_of(input), ".TextInputFormat"),
	     direct = !strstr(input, "Symlink");
	_cleanup_json_ json_t *format = json_pack("{s:s}", "kind", "csv");
	struct build b = { t, storage, format, 0 };
	if (direct && strcasestr(serde, "parquet"))
		return 0;
	if (direct && strstr(serde, "OrcSerde"))
		json_object_set_new(format, "kind", json_string("orc"));
	else if (lines && strcasestr(serde, "JsonSerDe"))
		json_serde(&b);
	else if (lines && strstr(serde, "OpenCSVSerde"))
		open_csv(&b);
	else if (lines && (strstr(serde, "LazySimpleSerDe") || strstr(serde, "MultiDelimitSerDe")))
		lazy_simple(&b);
	else
		return err_set(
			t->m->err, -ENOTSUP,
			"the format %s with %s is not supported: Parquet, ORC, CSV and JSON are",
			input, serde);
	if (!data_is(format, "kind", "orc"))
		any_text(&b);
	if (b.rc == 0)
		*ret = TAKE_PTR(format);
	return b.rc;
}
