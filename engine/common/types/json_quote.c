/* The first letter of each quoted string value tells what it was. Keys stay as they are. */
#include <ctype.h>
#include <string.h>

#include "engine/common/types/json_trino.h"

/* The end of the string, number, word or other byte at p. */
static const char *token_end(const char *p, const char *end)
{
	if (*p == '"') {
		for (p++; p < end && *p != '"'; p++)
			p += *p == '\\' && p + 1 < end;
		return p + (p < end);
	}
	const char *start = p;
	while (p < end && (isalnum((unsigned char)*p) || *p == '-' || *p == '+' || *p == '.'))
		p++;
	return p + (p == start);
}

static bool is_string_value(const char *token, const char *next, const char *end)
{
	if (*token != '"')
		return false;
	while (next < end && isspace((unsigned char)*next))
		next++;
	return next == end || *next != ':';
}

static void add(struct buf *out, const char *prefix, const char *from, const char *to,
                const char *suffix)
{
	(void)buf_adds(out, prefix);
	(void)buf_add(out, from, (size_t)(to - from));
	(void)buf_adds(out, suffix);
}

static bool is_non_finite(struct str word)
{
	return str_eqs(word, "NaN") || str_eqs(word, "Infinity") || str_eqs(word, "-Infinity");
}

bool types_json_quote(struct str text, struct buf *out)
{
	for (const char *p = text.p, *end = p + text.len, *next; p < end; p = next) {
		next = token_end(p, end);
		if (is_string_value(p, next, end))
			add(out, "\"s", p + 1, next, "");
		else if (isdigit((unsigned char)next[-1]))
			add(out, "\"n", p, next, "\"");
		else if (next - p > 1 && is_non_finite((struct str){ p, (size_t)(next - p) }))
			add(out, "\"s", p, next, "\"");
		else
			(void)buf_add(out, p, (size_t)(next - p));
	}
	return !out->overflow;
}

bool types_json_unquote(struct str text, struct buf *out)
{
	for (const char *p = text.p, *end = p + text.len, *next; p < end; p = next) {
		next = token_end(p, end);
		if (next - p < 3 || !is_string_value(p, next, end))
			(void)buf_add(out, p, (size_t)(next - p));
		else if (p[1] == 'n')
			(void)buf_add(out, p + 2, (size_t)(next - p - 3));
		else
			add(out, "\"", p + 2, next, "");
	}
	return !out->overflow;
}

void types_json_with_keys(struct str text, struct str other, struct buf *out)
{
	const char *p = text.p, *end = p + text.len, *q = other.p, *other_end = q + other.len;
	while (p < end && q < other_end) {
		const char *next = token_end(p, end), *other_next = token_end(q, other_end);
		if (*p == '"' && !is_string_value(p, next, end))
			add(out, "", q, other_next, "");
		else
			add(out, "", p, next, "");
		p = next;
		q = other_next;
	}
}
