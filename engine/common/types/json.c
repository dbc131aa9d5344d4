#include "engine/common/types/json_priv.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/mem.h"
#include "lib/data/json.h"

/* buf_add(), inline for the many short tokens. */
static inline bool put(struct buf *out, const char *text, size_t len)
{
	if (out->len + len >= out->cap || out->len + len > out->max || out->overflow)
		return buf_add(out, text, len) == 0;
	*(char *)mempcpy(out->p + out->len, text, len) = '\0';
	out->len += len;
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
bool types_json_read_string(struct reader *r, struct buf *out)
{
	static const char from[] = "\"\\/bfnrt", to[] = "\"\\/\b\f\n\r\t";
	_cleanup_buf_ struct buf unused = BUF_INIT(TEXT_MAX);
	struct buf *text = out ? out : &unused;
	for (r->p++; r->p < r->end && *r->p != '"';) {
		char c = *r->p++;
		if (c != '\\') {
			const char *run = r->p - 1;
			r->p = find_special(r->p, r->end);
			(void)(out ? buf_add(text, run, (size_t)(r->p - run)) : 0);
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
	while (p + n < end && p[n] >= '0' && p[n] <= '9')
		n++;
	return n;
}

/* true, false, null or a number; *ret is its text. */
bool types_json_read_scalar(struct reader *r, struct str *ret)
{
	static const char *const words[] = { "true", "false", "null" };
	const char *from = r->p, *p = from;
	size_t left = (size_t)(r->end - from);
	for (size_t i = 0; left && *from > '9' && i < 3; i++) {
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

enum { FEW_MEMBERS = 24, FEW_BYTES = 2048 }; /* are sorted without allocations */

struct member { /* of an object, in the output */
	size_t at, key, len;
};

static int compare(const void *a, const void *b, void *text)
{
	const struct member *x = a, *y = b;
	const unsigned char *first = (unsigned char *)text + 1; /* after the quote */
	if (first[x->at] != first[y->at])
		return first[x->at] - first[y->at];
	int order = memcmp((char *)text + x->at, (char *)text + y->at,
	                   x->key < y->key ? x->key : y->key);
	return order ? order : (x->key > y->key) - (x->key < y->key);
}

static bool normal(struct reader *r, struct buf *out);

static bool normal_string(struct reader *r, struct buf *out)
{
	struct str plain;
	if (plain_string(r, &plain))
		return put(out, plain.p - 1, plain.len + 2);
	_cleanup_buf_ struct buf text = BUF_INIT(TEXT_MAX);
	bool good = types_json_read_string(r, &text);
	data_json_add_string(out, buf_str(&text));
	return good;
}

bool types_json_read_key(struct reader *r, struct buf *out)
{
	return look(r) == '"' && normal_string(r, out) && accept(r, ':');
}

static __attribute__((noinline)) void sort_members(struct member *all, size_t n, struct buf *out)
{
	char few[FEW_BYTES];
	size_t start = all->at, len = out->len - start;
	autofree char *many = len > sizeof(few) ? xmalloc(len) : NULL;
	char *to = out->p + start;
	const char *copy = memcpy(many ? many : few, to, len);
	if (n > FEW_MEMBERS)
		qsort_r(all, n, sizeof(*all), compare, out->p);
	for (size_t i = 1; n <= FEW_MEMBERS && i < n; i++) {
		const struct member m = all[i];
		size_t at = i;
		for (; at > 0 && compare(&all[at - 1], &m, out->p) > 0; at--)
			all[at] = all[at - 1];
		all[at] = m;
	}
	for (size_t i = 0; i < n; i++)
		to = mempcpy(i ? mempcpy(to, ", ", 2) : to, copy + (all[i].at - start), all[i].len);
}

static bool object(struct reader *r, struct buf *out)
{
	struct member few[FEW_MEMBERS], *all = few;
	autofree struct member *many = NULL;
	size_t n = 0, room = FEW_MEMBERS;
	bool sorted = true;
	(void)put(out, "{", 1);
	if (accept(r, '}'))
		return put(out, "}", 1);
	do {
		struct member m = { .at = out->len };
		if (!types_json_read_key(r, out))
			return false;
		m.key = out->len - m.at;
		if (!put(out, ": ", 2) || !normal(r, out) || out->overflow)
			return false;
		m.len = out->len - m.at;
		sorted = sorted && (!n || compare(&all[n - 1], &m, out->p) <= 0);
		if (n == room)
			all = many = xreallocarray(many, room *= 2, sizeof(m));
		if (n == FEW_MEMBERS)
			memcpy(all, few, sizeof(few));
		all[n++] = m;
	} while (accept(r, ',') && put(out, ", ", 2));
	if (!accept(r, '}') || out->overflow)
		return false;
	if (!sorted)
		sort_members(all, n, out);
	return put(out, "}", 1);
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
		good = normal_string(r, out);
	} else if (types_json_read_scalar(r, &plain)) {
		good = put(out, plain.p, plain.len);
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
