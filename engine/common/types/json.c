#include "engine/common/types/json.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/vec.h"
#include "lib/data/json.h"

enum { TEXT_MAX = 16 * 1024 * 1024 };

struct reader {
	const char *p, *end;
	int level;
};

static char look(struct reader *r)
{
	while (r->p < r->end && strchr(" \t\r\n", *r->p) && *r->p)
		r->p++;
	return (char)(r->p < r->end ? *r->p : '\0');
}

static bool accept(struct reader *r, char c)
{
	if (look(r) != c || r->p == r->end)
		return false;
	r->p++;
	return true;
}

/* == strings ================================================================================================= */
static int hex4(const char *p)
{
	int v = 0;
	for (int i = 0; i < 4; i++) {
		int c = tolower((unsigned char)p[i]);
		if (!isxdigit(c))
			return -1;
		v = v * 16 + (c <= '9' ? c - '0' : c - 'a' + 10);
	}
	return v;
}

static void put_utf8(struct buf *out, unsigned c)
{
	static const struct {
		unsigned below, first, tails;
	} forms[] = { { 0x80, 0, 0 }, { 0x800, 0xc0, 1 }, { 0x10000, 0xe0, 2 }, { 0, 0xf0, 3 } };
	size_t i = 0;
	while (forms[i].below && c >= forms[i].below)
		i++;
	unsigned tails = forms[i].tails;
	(void)buf_addc(out, (char)(forms[i].first | c >> 6 * tails));
	while (tails-- > 0)
		(void)buf_addc(out, (char)(0x80 | (c >> 6 * tails & 0x3f)));
}

/* Behind the u of \uXXXX; two of them may be one character. */
static bool escaped(struct reader *r, struct buf *out)
{
	int c = r->end - r->p >= 4 ? hex4(r->p) : -1;
	if (c < 0)
		return false;
	r->p += 4;
	if (c >= 0xd800 && c < 0xdc00 && r->end - r->p >= 6 && r->p[0] == '\\' && r->p[1] == 'u') {
		int low = hex4(r->p + 2);
		if (low >= 0xdc00 && low < 0xe000) {
			c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
			r->p += 6;
		}
	}
	if (c >= 0xd800 && c < 0xe000) /* half of one */
		c = 0xfffd;
	put_utf8(out, (unsigned)c);
	return true;
}

/* At its first quote; the text goes to out, which may be NULL. */
static bool string(struct reader *r, struct buf *out)
{
	static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
	_cleanup_buf_ struct buf unused = BUF_INIT(TEXT_MAX);
	struct buf *text = out ? out : &unused;
	for (r->p++; r->p < r->end && *r->p != '"';) {
		char c = *r->p++;
		if (c != '\\') {
			(void)(out ? buf_addc(text, c) : 0);
			continue;
		}
		const char *plain = r->p < r->end && *r->p ? strchr(from, *r->p) : NULL;
		if (plain) {
			(void)buf_addc(text, to[plain - from]);
			r->p++;
		} else {
			bool code = r->p < r->end && *r->p == 'u';
			r->p += code;
			if (!code || !escaped(r, text))
				return false;
		}
	}
	bool closed = r->p < r->end;
	r->p += closed;
	return closed;
}

/* == values ================================================================================================== */
static size_t digits(const char *p, const char *end)
{
	size_t n = 0;
	while (p + n < end && isdigit((unsigned char)p[n]))
		n++;
	return n;
}

/* true, false, null or a number; *ret is its text. */
static bool scalar(struct reader *r, struct str *ret)
{
	static const char *const words[] = { "true", "false", "null" };
	const char *from = r->p, *p = from;
	size_t left = (size_t)(r->end - from);
	for (size_t i = 0; i < 3; i++) {
		size_t n = strlen(words[i]);
		if (left >= n && memcmp(from, words[i], n) == 0) {
			*ret = (struct str){ from, n };
			r->p += n;
			return true;
		}
	}
	p += p < r->end && *p == '-';
	size_t whole = digits(p, r->end);
	if (whole == 0 || (whole > 1 && *p == '0'))
		return false;
	p += whole;
	if (p < r->end && *p == '.') {
		size_t n = digits(p + 1, r->end);
		if (n == 0)
			return false;
		p += n + 1;
	}
	if (p < r->end && (*p == 'e' || *p == 'E')) {
		p++;
		p += p < r->end && (*p == '+' || *p == '-');
		size_t n = digits(p, r->end);
		if (n == 0)
			return false;
		p += n;
	}
	*ret = (struct str){ from, (size_t)(p - from) };
	r->p = p;
	return true;
}

struct member { /* of an object, in a text of its own */
	size_t at, key, len;
};

static int compare(const void *a, const void *b, void *text)
{
	const struct member *x = a, *y = b;
	int order = memcmp((char *)text + x->at, (char *)text + y->at,
	                   x->key < y->key ? x->key : y->key);
	return order ? order : (x->key > y->key) - (x->key < y->key);
}

static bool normal(struct reader *r, struct buf *out);

static bool key_of(struct reader *r, struct buf *out)
{
	_cleanup_buf_ struct buf key = BUF_INIT(TEXT_MAX);
	if (look(r) != '"' || !string(r, &key) || !accept(r, ':'))
		return false;
	data_json_add_string(out, (struct str){ buf_cstr(&key), key.len });
	return true;
}

static bool object(struct reader *r, struct buf *out)
{
	VEC(struct member) all = { 0 };
	_cleanup_buf_ struct buf text = BUF_INIT(TEXT_MAX);
	bool good = true;
	if (!accept(r, '}')) {
		do {
			struct member m = { .at = text.len };
			good = key_of(r, &text);
			m.key = text.len - m.at;
			(void)buf_adds(&text, ": ");
			good = good && normal(r, &text);
			m.len = text.len - m.at;
			vec_push(&all, m);
		} while (good && accept(r, ','));
		good = good && accept(r, '}') && !text.overflow;
	}
	if (good && all.n > 1)
		qsort_r(all.v, all.n, sizeof(*all.v), compare, text.p);
	(void)buf_addc(out, '{');
	for (size_t i = 0; good && i < all.n; i++) {
		(void)buf_adds(out, i ? ", " : "");
		(void)buf_add(out, text.p + all.v[i].at, all.v[i].len);
	}
	(void)buf_addc(out, '}');
	vec_free(&all);
	return good;
}

static bool array(struct reader *r, struct buf *out)
{
	bool first = true;
	(void)buf_addc(out, '[');
	if (!accept(r, ']')) {
		do {
			(void)buf_adds(out, first ? "" : ", ");
			first = false;
			if (!normal(r, out))
				return false;
		} while (accept(r, ','));
		if (!accept(r, ']'))
			return false;
	}
	return buf_addc(out, ']') == 0;
}

static bool normal(struct reader *r, struct buf *out)
{
	struct str plain;
	char c = look(r);
	bool good = false;
	if (++r->level > TYPES_JSON_LEVELS)
		return false;
	if (c == '{' || c == '[') {
		r->p++;
		good = c == '{' ? object(r, out) : array(r, out);
	} else if (c == '"') {
		_cleanup_buf_ struct buf text = BUF_INIT(TEXT_MAX);
		good = string(r, &text);
		data_json_add_string(out, (struct str){ buf_cstr(&text), text.len });
	} else if (scalar(r, &plain)) {
		good = buf_add(out, plain.p, plain.len) == 0;
	}
	r->level--;
	return good;
}

bool types_json_normal(struct str text, struct buf *out)
{
	struct reader r = { text.p, text.p + text.len, 0 };
	return normal(&r, out) && look(&r) == '\0' && r.p == r.end && !out->overflow;
}

bool types_json_parse(struct str text, struct buf *out)
{
	struct reader r = { text.p, text.p + text.len, 0 };
	char c = look(&r);
	if (types_json_normal(text, out))
		return true;
	if (out->overflow || (c && strchr("{[\"", c)))
		return false;
	buf_reset(out);
	data_json_add_string(out, text);
	return !out->overflow;
}

/* == paths =================================================================================================== */
/* Over one value, which is looked at no closer than its end needs. */
static bool skip(struct reader *r)
{
	size_t open = 0;
	struct str plain;
	do {
		char c = look(r);
		if (!c)
			return false;
		if (c == '"') {
			if (!string(r, NULL))
				return false;
		} else if (strchr("{[", c)) {
			open++;
			r->p++;
			continue;
		} else if (strchr("}]", c)) {
			if (open-- == 0)
				return false;
			r->p++;
		} else if (strchr(",:", c)) {
			if (open == 0)
				return false;
			r->p++;
			continue;
		} else if (!scalar(r, &plain)) {
			return false;
		}
	} while (open > 0);
	return true;
}

/* To the value of a key, or to item n; false: it is not there. */
static bool step_into(struct reader *r, const struct str *key, uint64_t n)
{
	if (!accept(r, key ? '{' : '['))
		return false;
	for (uint64_t i = 0; !accept(r, key ? '}' : ']'); i++) {
		bool found = !key && i == n;
		if (key) {
			_cleanup_buf_ struct buf name = BUF_INIT(TEXT_MAX);
			if (look(r) != '"' || !string(r, &name) || !accept(r, ':'))
				return false;
			found = str_eq(*key, (struct str){ buf_cstr(&name), name.len });
		}
		if (found)
			return true;
		if (!skip(r))
			return false;
		(void)accept(r, ',');
	}
	return false;
}

/* One step of a path; false: it is none. */
static bool next_step(struct str *path, struct str *key, uint64_t *n, bool *is_key)
{
	const char *end;
	size_t len;
	*is_key = path->p[0] != '[';
	if (!*is_key) {
		end = memchr(path->p, ']', path->len);
		if (!end || str_to_u64((struct str){ path->p + 1, (size_t)(end - path->p) - 1 }, n))
			return false;
		len = (size_t)(end - path->p) + 1;
	} else if (path->p[0] == '.' && path->len > 1) {
		*path = (struct str){ path->p + 1, path->len - 1 };
		bool quoted = path->p[0] == '"';
		const char *from = path->p + quoted;
		size_t left = path->len - quoted;
		for (len = 0; len < left && !strchr(quoted ? "\"" : ".[", from[len]); len++)
			;
		if (len == 0 || (quoted && len == left))
			return false;
		*key = (struct str){ from, len };
		len += 2 * (size_t)quoted;
	} else {
		return false;
	}
	*path = (struct str){ path->p + len, path->len - len };
	return true;
}

bool types_json_locate(struct str text, struct str path, struct str *ret)
{
	struct reader r = { text.p, text.p + text.len, 0 };
	_cleanup_buf_ struct buf rooted = BUF_INIT(TEXT_MAX);
	path = str_trim(path);
	if (path.len && path.p[0] == '$') {
		size_t root = str_eqs(path, "$.") || str_starts(path, "$.[") ? 2 : 1;
		path = (struct str){ path.p + root, path.len - root };
	} else if (path.len && path.p[0] != '[') { /* a.b is $.a.b */
		(void)buf_addc(&rooted, '.');
		(void)buf_add(&rooted, path.p, path.len);
		path = (struct str){ buf_cstr(&rooted), rooted.len };
	}
	while (path.len) {
		struct str key;
		uint64_t n = 0;
		bool is_key;
		if (!next_step(&path, &key, &n, &is_key) || !step_into(&r, is_key ? &key : NULL, n))
			return false;
	}
	(void)look(&r);
	const char *from = r.p;
	if (!skip(&r))
		return false;
	*ret = (struct str){ from, (size_t)(r.p - from) };
	return true;
}

bool types_json_find(struct str text, struct str path, struct str *ret)
{
	return types_json_locate(text, path, ret) && !str_eqs(*ret, "null");
}

/* The first [*] or [from:to] of a path. p NULL: it has none. */
static struct str find_slice(struct str path, uint64_t *from, uint64_t *to)
{
	struct str part, inside, first;
	for ((void)str_split(&path, '[', &part); str_split(&path, '[', &part);) {
		if (!str_split(&part, ']', &inside) || !part.p)
			continue;
		const struct str whole = { inside.p - 1, inside.len + 2 };
		*from = 0;
		*to = UINT64_MAX;
		if (str_eqs(inside, "*") ||
		    (str_split(&inside, ':', &first) && inside.p &&
		     !str_to_u64(str_trim(first), from) && !str_to_u64(str_trim(inside), to)))
			return whole;
	}
	return (struct str){ 0 };
}

static bool find_each(struct str text, struct str path, int level, struct buf *out)
{
	uint64_t first = 0, end = 0;
	const struct str slice = find_slice(path, &first, &end);
	const char *each = slice.p;
	struct str head = { path.p, each ? (size_t)(each - path.p) : path.len }, value;
	if ((!each && level == 0) || level > TYPES_JSON_LEVELS ||
	    !types_json_find(text, head, &value))
		return false;
	if (!each)
		return buf_add(out, value.p, value.len) == 0;
	struct reader r = { value.p, value.p + value.len, 0 };
	_cleanup_buf_ struct buf rest = BUF_INIT(TEXT_MAX), item = BUF_INIT(TEXT_MAX);
	const char *comma = "";
	(void)buf_addc(&rest, '$');
	(void)buf_add(&rest, each + slice.len, path.len - head.len - slice.len);
	if (!accept(&r, '['))
		return false;
	(void)buf_addc(out, '[');
	for (uint64_t i = 0; !accept(&r, ']'); i++) {
		const char *from = r.p;
		if (!skip(&r))
			return false;
		buf_reset(&item);
		if (i >= first && i < end &&
		    find_each((struct str){ from, (size_t)(r.p - from) },
		              (struct str){ rest.p, rest.len }, level + 1, &item)) {
			(void)buf_addf(out, "%s%s", comma, buf_cstr(&item));
			comma = ", ";
		}
		(void)accept(&r, ',');
	}
	return buf_addc(out, ']') == 0 && !out->overflow;
}

bool types_json_find_each(struct str text, struct str path, struct buf *out)
{
	return find_each(text, path, 0, out);
}

/* == of a value ============================================================================================== */
bool types_json_text(struct str value, struct buf *out)
{
	struct reader r = { value.p, value.p + value.len, 0 };
	if (look(&r) == '"')
		return string(&r, out) && !out->overflow;
	return types_json_normal(value, out);
}

int64_t types_json_length(struct str value)
{
	struct reader r = { value.p, value.p + value.len, 0 };
	char c = look(&r);
	if (c != '{' && c != '[')
		return r.p < r.end;
	char end = (char)(c == '{' ? '}' : ']');
	int64_t n = 0;
	r.p++;
	while (r.p < r.end && !accept(&r, end)) {
		if (!skip(&r) || (c == '{' && (!accept(&r, ':') || !skip(&r))))
			return 0;
		(void)accept(&r, ',');
		n++;
	}
	return n;
}

bool types_json_keys(struct str value, struct buf *out)
{
	struct reader r = { value.p, value.p + value.len, 0 };
	if (!accept(&r, '{'))
		return false;
	(void)buf_addc(out, '[');
	for (bool first = true; !accept(&r, '}'); first = false) {
		(void)buf_adds(out, first ? "" : ", ");
		if (!key_of(&r, out) || !skip(&r))
			return false;
		(void)accept(&r, ',');
	}
	return buf_addc(out, ']') == 0;
}
