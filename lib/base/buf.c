#include "lib/base/buf.h"

#include <errno.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/mem.h"

char *buf_reserve(struct buf *b, size_t n)
{
	if (b->overflow || n > b->max || b->len > b->max - n) {
		b->overflow = true;
		return NULL;
	}
	size_t need = b->len + n + 1;
	if (need > b->cap) {
		size_t cap = b->cap ? b->cap : 64;
		while (cap < need)
			cap = cap > SIZE_MAX / 2 ? need : cap * 2;
		b->p = xrealloc(b->p, cap);
		b->cap = cap;
		b->p[b->len] = '\0';
	}
	return b->p + b->len;
}

int buf_add(struct buf *b, const void *data, size_t len)
{
	char *to = buf_reserve(b, len);
	if (!to)
		return -E2BIG;
	if (len)
		memcpy(to, data, len);
	b->len += len;
	b->p[b->len] = '\0';
	return 0;
}

int buf_adds(struct buf *b, const char *s)
{
	return buf_add(b, s, strlen(s));
}

int buf_addc(struct buf *b, char c)
{
	return buf_add(b, &c, 1);
}

int buf_addf(struct buf *b, const char *fmt, ...)
{
	va_list ap, again;
	va_start(ap, fmt);
	va_copy(again, ap);
	char text[256]; /* most fit, and are formatted once */
	int n = vsnprintf(text, sizeof(text), fmt, ap);
	va_end(ap);
	char *to = n < 0 ? NULL : buf_reserve(b, (size_t)n);
	if (to && (size_t)n < sizeof(text))
		memcpy(to, text, (size_t)n + 1);
	else if (to)
		(void)vsnprintf(to, (size_t)n + 1, fmt, again);
	b->len += to ? (size_t)n : 0;
	explicit_bzero(text, sizeof(text)); /* it may be a secret */
	va_end(again);
	return to ? 0 : -E2BIG;
}

int buf_addle(struct buf *b, uint64_t value, size_t bytes)
{
	unsigned char le[8];
	for (size_t i = 0; i < sizeof(le); i++)
		le[i] = (unsigned char)(value >> (8 * i));
	return buf_add(b, le, bytes < sizeof(le) ? bytes : sizeof(le));
}

void buf_consume(struct buf *b, size_t n)
{
	if (n > b->len)
		n = b->len;
	if (!n)
		return;
	memmove(b->p, b->p + n, b->len - n);
	b->len -= n;
	b->p[b->len] = '\0';
}

void buf_reset(struct buf *b)
{
	b->len = 0;
	b->overflow = false;
	if (b->p)
		b->p[0] = '\0';
}

char *buf_take(struct buf *b)
{
	char *p = b->p ? b->p : xstrdup("");
	b->p = NULL;
	b->len = b->cap = 0;
	b->overflow = false;
	return p;
}

const char *buf_cstr(const struct buf *b)
{
	return b->p ? b->p : "";
}

void buf_free(struct buf *b)
{
	free(b->p);
	b->p = NULL;
	b->len = b->cap = 0;
	b->overflow = false;
}

struct str buf_str(const struct buf *b)
{
	return (struct str){ buf_cstr(b), b->len };
}

void buf_add_quoted(struct buf *b, const char *text, char quote)
{
	(void)buf_addc(b, quote);
	for (; *text; text++) {
		if (*text == quote)
			(void)buf_addc(b, quote);
		(void)buf_addc(b, *text);
	}
	(void)buf_addc(b, quote);
}
