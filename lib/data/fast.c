#include "lib/data/fast.h"

#include "lib/base/mem.h"

enum { DIGITS_MAX = 19, STACK_MEMBERS = 8 };

struct input {
	const char *p, *end;
};

/* The length of the prefix that needs neither escapes nor UTF-8 validation. */
static size_t plain_prefix(const char *p, size_t len)
{
	const uint64_t ones = UINT64_MAX / 255;
	size_t n = 0;
	for (uint64_t w; len - n >= sizeof(w); n += sizeof(w)) {
		memcpy(&w, p + n, sizeof(w));
		if ((w | (w - ones * ' ') | ((w ^ ones * '"') - ones) |
		     ((w ^ ones * '\\') - ones)) &
		    ones << 7)
			break;
	}
	while (n < len && (int8_t)p[n] >= ' ' && p[n] != '"' && p[n] != '\\')
		n++;
	return n;
}

static bool accept(struct input *in, char c)
{
	bool found = in->p < in->end && *in->p == c;
	in->p += found;
	return found;
}

/* After the opening quote. */
static bool take_plain(struct input *in, struct str *ret)
{
	*ret = (struct str){ in->p, plain_prefix(in->p, (size_t)(in->end - in->p)) };
	in->p += ret->len;
	return accept(in, '"');
}

static json_t *parse_string(struct input *in)
{
	struct str s;
	if (take_plain(in, &s))
		return json_stringn_nocheck(s.p, s.len);
	while (in->p < in->end && !accept(in, '"'))
		in->p += *in->p == '\\' && in->end - in->p > 1 ? 2 : 1;
	return json_loadb(s.p - 1, (size_t)(in->p - s.p) + 1, JSON_DECODE_ANY, NULL);
}

static json_t *parse_scalar(struct input *in)
{
	struct str s = { in->p, 0 };
	uint64_t value = 0;
	bool digits = true;
	for (; in->p < in->end && *in->p > ' ' && *in->p != ',' && *in->p != ']' && *in->p != '}';
	     in->p++, s.len++) {
		digits &= *in->p >= '0' && *in->p <= '9';
		value = 10 * value + (uint8_t)(*in->p - '0');
	}
	if (digits && s.len && s.len <= DIGITS_MAX && value <= INT64_MAX &&
	    (s.len == 1 || *s.p != '0'))
		return json_integer((json_int_t)value);
	if (str_eq(s, STR_LIT("null")))
		return json_null();
	if (str_eq(s, STR_LIT("false")) || str_eq(s, STR_LIT("true")))
		return json_boolean(*s.p == 't');
	return json_loadb(s.p, s.len, JSON_DECODE_ANY, NULL);
}

static json_t *parse_value(struct input *in, int depth)
{
	if (accept(in, '"'))
		return parse_string(in);
	bool object = accept(in, '{');
	if (!object && !accept(in, '['))
		return parse_scalar(in);
	if (depth == JSON_DEPTH_MAX)
		return NULL;
	_cleanup_json_ json_t *j = object ? json_object() : json_array();
	for (size_t n = 0; !accept(in, object ? '}' : ']'); n++) {
		struct str key = { "", 0 };
		if ((n && !accept(in, ',')) ||
		    (object && !(accept(in, '"') && take_plain(in, &key) && accept(in, ':'))))
			return NULL;
		json_t *item = parse_value(in, depth + 1);
		if (object ? json_object_setn_new_nocheck(j, key.p, key.len, item) ||
		                     json_object_size(j) == n
		           : json_array_append_new(j, item))
			return NULL;
	}
	return TAKE_PTR(j);
}

json_t *data_fast_parse(struct str text)
{
	if (!text.len)
		return NULL;
	struct input in = { text.p, text.p + text.len };
	_cleanup_json_ json_t *j = parse_value(&in, 0);
	return in.p == in.end ? TAKE_PTR(j) : NULL;
}

static int dump_chunk(const char *data, size_t len, void *out)
{
	return buf_add(out, data, len) < 0 ? -1 : 0;
}

static bool dump_slowly(const json_t *j, bool sorted, struct buf *out)
{
	return json_dump_callback(j, dump_chunk, out,
	                          JSON_COMPACT | JSON_ENCODE_ANY | (sorted ? JSON_SORT_KEYS : 0)) ==
	       0;
}

static bool dump_string(struct str s, struct buf *out)
{
	if (plain_prefix(s.p, s.len) == s.len)
		return !buf_addc(out, '"') && !buf_add(out, s.p, s.len) && !buf_addc(out, '"');
	_cleanup_json_ json_t *j = json_stringn_nocheck(s.p, s.len);
	return dump_slowly(j, false, out);
}

struct member {
	struct str key;
	const json_t *value;
};

static int by_key(const void *left, const void *right)
{
	const struct str a = ((const struct member *)left)->key,
			 b = ((const struct member *)right)->key;
	int order = memcmp(a.p, b.p, a.len < b.len ? a.len : b.len);
	return order ? order : (a.len > b.len) - (a.len < b.len);
}

static bool dump_value(const json_t *j, bool sorted, int depth, struct buf *out);

static bool dump_object(json_t *j, bool sorted, int depth, struct buf *out)
{
	autofree struct member *many =
		json_object_size(j) > STACK_MEMBERS
			? xreallocarray(NULL, json_object_size(j), sizeof(*many))
			: NULL;
	struct member few[STACK_MEMBERS], *all = many ? many : few;
	size_t n = 0;
	for (void *at = json_object_iter(j); at; at = json_object_iter_next(j, at))
		all[n++] =
			(struct member){ { json_object_iter_key(at), json_object_iter_key_len(at) },
			                 json_object_iter_value(at) };
	if (sorted && n > 1)
		qsort(all, n, sizeof(*all), by_key);
	for (size_t i = 0; i < n; i++)
		if (buf_addc(out, i ? ',' : '{') || !dump_string(all[i].key, out) ||
		    buf_addc(out, ':') || !dump_value(all[i].value, sorted, depth + 1, out))
			return false;
	return !buf_adds(out, n ? "}" : "{}");
}

static bool dump_value(const json_t *j, bool sorted, int depth, struct buf *out)
{
	if (!j || json_is_real(j) || depth > JSON_DEPTH_MAX) /* jansson detects cycles */
		return dump_slowly(j, sorted, out);
	switch (json_typeof(j)) {
	case JSON_OBJECT:
		return dump_object((json_t *)(uintptr_t)j, sorted, depth, out);
	case JSON_ARRAY:
		DATA_EACH(item, j)
			if (buf_addc(out, item_at ? ',' : '[') ||
			    !dump_value(item, sorted, depth + 1, out))
				return false;
		return !buf_adds(out, json_array_size(j) ? "]" : "[]");
	case JSON_STRING:
		return dump_string(data_str(j), out);
	case JSON_INTEGER:
		data_json_add_int(out, json_integer_value(j));
		return !out->overflow;
	default:
		return !buf_adds(out, json_is_null(j)   ? "null"
		                      : json_is_true(j) ? "true"
		                                        : "false");
	}
}

bool data_fast_dump(const json_t *j, bool sorted, struct buf *out)
{
	return dump_value(j, sorted, 0, out);
}
