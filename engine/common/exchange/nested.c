/* Types of arrays, maps and structs. A peer's type is parsed and printed again, to prevent SQL injection. */
#include <ctype.h>
#include <string.h>

#include "engine/common/exchange/block.h"

enum { LEVELS = 32 };

static bool accept(struct str *s, const char *what)
{
	*s = str_trim(*s);
	size_t n = strlen(what);
	if (s->len < n || !str_caseeqs((struct str){ s->p, n }, what))
		return false;
	*s = str_trim((struct str){ s->p + n, s->len - n });
	return true;
}

/* INTEGER, DECIMAL(10,2) and their like. */
static bool plain(struct str *s, struct buf *out)
{
	size_t n = 0;
	while (n < s->len && (isalnum((unsigned char)s->p[n]) || s->p[n] == '_'))
		n++;
	if (n < s->len && s->p[n] == '(') {
		const char *end = memchr(s->p + n, ')', s->len - n);
		n = end ? (size_t)(end - s->p) + 1 : s->len;
	}
	struct xchg_column c = { 0 };
	if (!xchg_plain_parse((struct str){ s->p, n }, &c))
		return false;
	*s = (struct str){ s->p + n, s->len - n };
	return xchg_type_name(&c, out) == 0;
}

/* a or "a ""b""", written in quotes. */
static bool field_name(struct str *s, struct buf *out)
{
	size_t n = 0;
	(void)buf_addc(out, '"');
	if (s->len && s->p[0] == '"') {
		for (n = 1;
		     n < s->len && (s->p[n] != '"' || (n + 1 < s->len && s->p[n + 1] == '"'));
		     n++) {
			(void)buf_addc(out, s->p[n]);
			if (s->p[n] == '"')
				(void)buf_addc(out, s->p[n++]);
		}
		n++;
	} else {
		for (; n < s->len && (isalnum((unsigned char)s->p[n]) || s->p[n] == '_' ||
		                      (unsigned char)s->p[n] >= 0x80);
		     n++)
			(void)buf_addc(out, s->p[n]);
	}
	(void)buf_addc(out, '"');
	if (n == 0 || n > s->len)
		return false;
	*s = str_trim((struct str){ s->p + n, s->len - n });
	return true;
}

static bool type(struct str *s, int level, struct buf *out);

static bool fields(struct str *s, int level, struct buf *out)
{
	(void)buf_adds(out, "STRUCT(");
	do {
		if (!field_name(s, out))
			return false;
		(void)buf_addc(out, ' ');
		if (!type(s, level + 1, out))
			return false;
		if (accept(s, ")"))
			return buf_addc(out, ')') == 0;
		(void)buf_adds(out, ", ");
	} while (accept(s, ","));
	return false;
}

static bool key_and_value(struct str *s, int level, struct buf *out)
{
	(void)buf_adds(out, "MAP(");
	if (!type(s, level + 1, out) || !accept(s, ","))
		return false;
	(void)buf_adds(out, ", ");
	return type(s, level + 1, out) && accept(s, ")") && buf_addc(out, ')') == 0;
}

static bool type(struct str *s, int level, struct buf *out)
{
	*s = str_trim(*s);
	bool good = level <= LEVELS && (accept(s, "STRUCT(") ? fields(s, level, out)
	                                : accept(s, "MAP(")  ? key_and_value(s, level, out)
	                                                     : plain(s, out));
	while (good && accept(s, "[]"))
		(void)buf_adds(out, "[]");
	return good && !out->overflow;
}

bool xchg_nested_parse(struct str *s, struct buf *out)
{
	const char *from = s->p;
	return s->len && (memchr(from, '(', s->len) || memchr(from, '[', s->len)) &&
	       type(s, 0, out);
}
