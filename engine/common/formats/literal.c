#include "engine/common/formats/literal.h"

#include <ctype.h>

#include "engine/common/types/json.h"
#include "lib/base/mem.h"

static inline void advance(struct str *s, size_t n)
{
	*s = (struct str){ s->p + n, s->len - n };
}

static inline bool is_space(char c)
{
	return c == ' ' || c == '\n' || c == '\r' || c == '\t';
}

static inline bool take(struct str *s, char c)
{
	bool found = s->len && *s->p == c;
	advance(s, found);
	return found;
}

static inline void skip_space(struct str *s)
{
	while (s->len && is_space(*s->p))
		advance(s, 1);
}

bool literal_accept(struct str *rest, char c)
{
	skip_space(rest);
	return take(rest, c);
}

/* After the opening quote. */
static bool json_string_end(struct str *s)
{
	for (size_t i = 0; i < s->len && (uint8_t)s->p[i] >= ' '; i++) {
		if (s->p[i] == '"') {
			advance(s, i + 1);
			return true;
		}
		if (s->p[i] != '\\')
			continue;
		i++;
		if (i == s->len || !s->p[i] || !strchr("\"\\/bfnrtu", s->p[i]))
			return false;
		for (size_t k = 1; s->p[i] == 'u' && k <= 4; k++)
			if (i + k >= s->len || !isxdigit((uint8_t)s->p[i + k]))
				return false;
	}
	return false;
}

static bool digits(struct str *s)
{
	size_t n = 0;
	while (n < s->len && s->p[n] >= '0' && s->p[n] <= '9')
		n++;
	advance(s, n);
	return n > 0;
}

static bool json_scalar(struct str *s)
{
	static const char *const words[] = { "Infinity", "null", "true", "false", "NaN" };
	bool minus = take(s, '-');
	if (digits(s)) {
		if (take(s, '.') && !digits(s))
			return false;
		if (!take(s, 'e') && !take(s, 'E'))
			return true;
		(void)(take(s, '+') || take(s, '-'));
		return digits(s);
	}
	for (size_t i = 0; i < (minus ? 1 : ARRAY_LEN(words)); i++) {
		if (str_starts(*s, words[i])) {
			advance(s, strlen(words[i]));
			return true;
		}
	}
	return false;
}

static bool json_value(struct str *s, int depth)
{
	if (literal_accept(s, '"'))
		return json_string_end(s);
	bool object = take(s, '{');
	if (!object && !take(s, '['))
		return json_scalar(s);
	do {
		if (literal_accept(s, object ? '}' : ']'))
			return true;
		if (object && !(take(s, '"') && json_string_end(s) && literal_accept(s, ':')))
			return false;
		if (depth == TYPES_JSON_LEVELS || !json_value(s, depth + 1))
			return false;
	} while (literal_accept(s, ','));
	return take(s, object ? '}' : ']');
}

bool literal_json(struct str *rest, struct str *ret)
{
	skip_space(rest);
	const char *from = rest->p;
	bool valid = json_value(rest, 0);
	*ret = (struct str){ from, (size_t)(rest->p - from) };
	return valid;
}

bool literal_open(struct str text, const char brackets[2], struct str *ret)
{
	text = str_trim(text);
	if (text.len < 2 || *text.p != brackets[0] || text.p[text.len - 1] != brackets[1])
		return false;
	*ret = (struct str){ text.p + 1, text.len - 2 };
	return true;
}

/* The position of the quote that closes the one at `at`; at least s.len if there is none. */
static size_t closing_quote(struct str s, size_t at)
{
	char quote = s.p[at++];
	while (at < s.len && s.p[at] != quote)
		at += s.p[at] == '\\' ? 2 : 1;
	return at;
}

static bool next_part(struct str *s, bool key, struct str *ret)
{
	size_t i = 0, depth = 0, len = 0;
	bool in_word = false; /* where an apostrophe is not a quote */
	for (skip_space(s); i < s->len; i++) {
		char c = s->p[i];
		bool opens = c == '[' || c == '{', pairs = c == ':' || c == '=';
		if (!depth && (key ? pairs : c == ','))
			break;
		if (is_space(c))
			continue;
		if (!in_word && (c == '"' || c == '\''))
			i = closing_quote(*s, i);
		if (i >= s->len || ((c == ']' || c == '}') && !depth))
			return false;
		depth += opens;
		depth -= c == ']' || c == '}';
		in_word = !opens && !pairs && c != ',';
		len = i + 1;
	}
	bool ended = i == s->len;
	*ret = (struct str){ s->p, len };
	advance(s, i + !ended);
	return !depth && !(key && ended);
}

bool literal_next(struct str *rest, struct str *key, struct str *value)
{
	skip_space(rest);
	struct str s = *rest;
	if (!s.len || (key && !next_part(&s, true, key)) || !next_part(&s, false, value))
		return false;
	*rest = s;
	return true;
}

bool literal_is_quoted(struct str value)
{
	return value.len >= 2 && (*value.p == '"' || *value.p == '\'') &&
	       value.p[value.len - 1] == *value.p;
}

static struct str minified(struct str value, struct buf *out)
{
	size_t copied = 0;
	buf_reset(out);
	for (size_t i = 0; i < value.len; i++) {
		size_t close = value.p[i] == '"' ? closing_quote(value, i) : i;
		i = close < value.len ? close : i;
		if (!is_space(value.p[i]))
			continue;
		(void)buf_add(out, value.p + copied, i - copied);
		copied = i + 1;
	}
	(void)buf_add(out, value.p + copied, value.len - copied);
	return buf_str(out);
}

struct str literal_text(struct str value, struct buf *scratch)
{
	if (value.len && (*value.p == '[' || *value.p == '{'))
		return minified(value, scratch);
	if (!literal_is_quoted(value))
		return value.len == 4 && str_caseeqs(value, "null") ? (struct str){ 0 } : value;
	struct str inside = { value.p + 1, value.len - 2 };
	if (!memchr(inside.p, '\\', inside.len))
		return inside;
	buf_reset(scratch);
	if (*value.p == '"' && types_json_text(value, scratch))
		return buf_str(scratch);
	buf_reset(scratch);
	for (size_t i = 0; i < inside.len; i++) {
		i += inside.p[i] == '\\' && i + 1 < inside.len && strchr("\\'\"", inside.p[i + 1]);
		(void)buf_addc(scratch, inside.p[i]);
	}
	return buf_str(scratch);
}
