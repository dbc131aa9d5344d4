#include "engine/common/formats/serde.h"

#include "engine/common/formats/field.h"
#include "engine/common/formats/serde_json.h"
#include "engine/common/types/names.h"
#include "lib/base/vec.h"
#include "lib/data/base64.h"
#include "lib/data/json.h"

enum { LEVELS = 2 * FIELD_DEPTH_MAX + 2, NONE = -1 };
#define VALUE_MAX ((size_t)8 * LINES_BYTES_MAX)

struct serde {
	enum serde_kind kind;
	enum lines_encoding encoding;
	char delimiters[LEVELS];
	struct str separator, null;
	int quote, escape;
	int64_t last;
	bool crlf, raw_binary;
	VEC(struct str) fields;
	struct str rest; /* The rest of a JSON line, from its next object on. */
	struct buf unescaped, decoded, value;
};

enum serde_kind serde_kind_of(const json_t *format)
{
	if (data_is(format, "kind", "json"))
		return data_get_bool(format, "openx", false) ? SERDE_OPENX : SERDE_JSON;
	return *data_text(format, "quote") ? SERDE_OPENCSV : SERDE_LAZY;
}

static int next_byte(struct bytes *in)
{
	int first = bytes_one(in);
	return in->bad ? NONE : first < 0x80 ? first : (first & 3) << 6 | (bytes_one(in) & 0x3f);
}

static int byte_of(const json_t *format, const char *name)
{
	struct bytes in = bytes_of(str_of(data_text(format, name)));
	return next_byte(&in);
}

struct serde *serde_new(const json_t *format)
{
	struct serde *s = xmalloc(sizeof(*s));
	struct bytes delimiters = bytes_of(str_of(data_text(format, "delimiters")));
	*s = (struct serde){ .kind = serde_kind_of(format),
		             .encoding = (enum lines_encoding)data_get_int(format, "encoding",
		                                                           LINES_UTF8),
		             .separator = str_of(data_text(format, "separator")),
		             .null = str_of(data_text(format, "null")),
		             .quote = byte_of(format, "quote"),
		             .escape = byte_of(format, "escape"),
		             .last = data_get_int(format, "last", NONE),
		             .crlf = data_get_bool(format, "crlf", false),
		             .raw_binary = data_get_bool(format, "raw_binary", false),
		             .unescaped = BUF_INIT(VALUE_MAX),
		             .decoded = BUF_INIT(VALUE_MAX),
		             .value = BUF_INIT(VALUE_MAX) };
	for (size_t i = 0; i < LEVELS; i++)
		s->delimiters[i] = (char)next_byte(&delimiters);
	if (!s->separator.len)
		s->separator = (struct str){ s->delimiters, 1 };
	if (s->kind == SERDE_OPENCSV &&
	    s->escape == '"') /* the writer's default selects the reader's */
		s->escape = '\\';
	return s;
}

void serde_free(struct serde *s)
{
	if (!s)
		return;
	vec_free(&s->fields);
	buf_free(&s->unescaped);
	buf_free(&s->decoded);
	buf_free(&s->value);
	free(s);
}

static bool is_at(struct str text, size_t at, struct str what)
{
	return at < text.len && text.p[at] == *what.p && what.len <= text.len - at &&
	       memcmp(text.p + at, what.p, what.len) == 0;
}

/* == LazySimpleSerDe ========================================================================================= */
/* Takes the next item off rest, whose p becomes NULL after the last. */
static struct str cut(const struct serde *s, struct str *rest, size_t level)
{
	struct str by = level ? (struct str){ s->delimiters + level % LEVELS, 1 } : s->separator,
		   all = *rest;
	for (size_t at = 0; at < all.len; at += (uint8_t)all.p[at] == s->escape ? 2 : 1) {
		if (is_at(all, at, by)) {
			*rest = (struct str){ all.p + at + by.len, all.len - at - by.len };
			return (struct str){ all.p, at };
		}
	}
	*rest = (struct str){ 0 };
	return all;
}

static struct str unescape(struct serde *s, struct str text)
{
	if (s->escape == NONE || !memchr(text.p, s->escape, text.len))
		return text;
	buf_reset(&s->unescaped);
	for (size_t at = 0; at < text.len; at++) {
		bool escaped = (uint8_t)text.p[at] == s->escape && at + 1 < text.len;
		char c = text.p[at += escaped];
		(void)buf_addc(&s->unescaped, !escaped || !s->crlf ? c
		                              : c == 'n'           ? '\n'
		                              : c == 'r'           ? '\r'
		                                                   : c);
	}
	return buf_str(&s->unescaped);
}

static struct str lazy_leaf(struct serde *s, struct str text, const json_t *field)
{
	if (!text.p || str_eq(text, s->null))
		return (struct str){ 0 };
	if (!field || types_kind_of(data_text(field, "type")) != TYPES_VARBINARY)
		return lines_decode(unescape(s, text), s->encoding, &s->decoded);
	buf_reset(&s->decoded);
	bool encoded = !s->raw_binary && data_base64_decode(text, &s->decoded) == 0;
	autofree char *base64 = data_base64_encode(encoded ? buf_str(&s->decoded) : text);
	buf_reset(&s->decoded);
	(void)buf_adds(&s->decoded, base64);
	return buf_str(&s->decoded);
}

static void lazy_value(struct serde *s, struct str text, const json_t *field, size_t level);

/* The first of equal keys counts. */
static void lazy_map(struct serde *s, struct str text, const json_t *kids, size_t level)
{
	_cleanup_json_ json_t *seen = json_object();
	while (text.p) {
		struct str pair = cut(s, &text, level),
			   key = lazy_leaf(s, cut(s, &pair, level + 1), json_array_get(kids, 0));
		if (!key.p || json_object_getn(seen, key.p, key.len))
			continue;
		(void)buf_adds(&s->value, json_object_size(seen) ? "," : "");
		json_object_setn_nocheck(seen, key.p, key.len, json_true());
		data_json_add_string(&s->value, key);
		(void)buf_addc(&s->value, ':');
		lazy_value(s, pair, json_array_get(kids, 1), level + 2);
	}
}

static void lazy_value(struct serde *s, struct str text, const json_t *field, size_t level)
{
	const json_t *kids = field_kids(field);
	char kind = *data_text(field, "kind");
	if (!text.p || str_eq(text, s->null)) {
		(void)buf_adds(&s->value, "null");
		return;
	}
	if (!kids) {
		data_json_add_string(&s->value, lazy_leaf(s, text, field));
		return;
	}
	(void)buf_addc(&s->value, kind == 'l' ? '[' : '{');
	if (kind == 'm' && text.len)
		lazy_map(s, text, kids, level);
	for (bool more = kind == 'l' && text.len; more; more = text.p) {
		lazy_value(s, cut(s, &text, level), json_array_get(kids, 0), level + 1);
		(void)buf_adds(&s->value, text.p ? "," : "");
	}
	DATA_EACH(kid, kind == 's' ? kids : NULL) {
		(void)buf_adds(&s->value, kid_at ? "," : "");
		data_json_add_string(&s->value, str_of(data_text(kid, "name")));
		(void)buf_addc(&s->value, ':');
		lazy_value(s, cut(s, &text, level), kid, level + 1);
	}
	(void)buf_addc(&s->value, kind == 'l' ? ']' : '}');
}

/* == OpenCSVSerde ============================================================================================ */
/* A quote that is not at a field's edge is text. opencsv 2.3 does not look for one in a line's first three characters. */
static bool is_inner_quote(const struct serde *s, struct str line, size_t at)
{
	size_t before = 0;
	for (size_t i = 0; i < at && before < 3; i++)
		before += (line.p[i] & 0xc0) != 0x80;
	return before == 3 && at + 1 < line.len &&
	       !is_at(line, at - s->separator.len, s->separator) &&
	       !is_at(line, at + 1, s->separator);
}

/* Reads the field at *at into `to`. It is NULL if its quote is never closed. */
static struct str quoted_field(const struct serde *s, struct str line, size_t *at, char *to)
{
	bool open = false, begun = false;
	size_t len = 0, i = *at;
	for (; i < line.len && (open || !is_at(line, i, s->separator)); i++) {
		int c = (uint8_t)line.p[i], next = i + 1 < line.len ? (uint8_t)line.p[i + 1] : NONE;
		bool quote = c == s->quote;
		if (!quote && c != s->escape) {
			to[len++] = (char)c;
			begun = true;
		} else if ((open || begun) && (next == s->quote || next == c)) {
			to[len++] = line.p[++i];
		} else if (quote) {
			open = !open;
			to[len] = (char)c;
			if (is_inner_quote(s, line, i))
				len = len && !str_trim((struct str){ to, len }).len ? 0 : len + 1;
		}
		begun ^= quote;
	}
	*at = i + s->separator.len;
	return (struct str){ open ? NULL : to, len };
}

/* == JSON ==================================================================================================== */
bool serde_split_rest(struct serde *s)
{
	s->fields.n = 0;
	if (!s->rest.len)
		return false;
	vec_push(&s->fields,
	         serde_json_take(&s->rest, s->kind == SERDE_OPENX ? &s->unescaped : NULL));
	return true;
}

bool serde_split(struct serde *s, struct str line, size_t n)
{
	s->fields.n = 0;
	if (s->kind == SERDE_LAZY) {
		while (line.p && s->fields.n < n) {
			struct str item = (int64_t)s->fields.n == s->last ? line : cut(s, &line, 0);
			vec_push(&s->fields, item);
		}
		return true;
	}
	line = lines_decode(line, s->encoding, &s->decoded);
	if (s->kind == SERDE_OPENCSV) {
		char *room = buf_reserve(&s->unescaped, line.len + 1);
		for (size_t at = 0; line.len && at <= line.len && s->fields.n < n;)
			vec_push(&s->fields, quoted_field(s, line, &at, room + at));
		return true;
	}
	line = str_trim(line);
	const bool has_value =
		s->kind == SERDE_JSON || str_starts(line, "{") || str_starts(line, "[");
	s->rest = has_value ? line : STR_LIT("");
	return serde_split_rest(s) || s->kind == SERDE_OPENX;
}

struct str serde_field(struct serde *s, size_t i, const json_t *field)
{
	struct str text = i < s->fields.n ? s->fields.v[i] : (struct str){ 0 };
	if (s->kind != SERDE_LAZY)
		return text;
	if (!field_kids(field))
		return lazy_leaf(s, text, field);
	buf_reset(&s->value);
	lazy_value(s, text, field, 1);
	return buf_str(&s->value);
}
