#include "lib/base/mem.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static void *check(void *p)
{
	if (!p) {
		fputs("out of memory\n", stderr);
		abort();
	}
	return p;
}

void *xmalloc(size_t size)
{
	return check(malloc(size ? size : 1));
}

/* jemalloc zeroes a large block by discarding its pages, which then fault again. That pays only for a huge one, which may stay sparse. */
void *xcalloc(size_t n, size_t size)
{
	enum { LARGE_BYTES = 8 << 10, HUGE_BYTES = 2 << 20 };
	size_t bytes = 0;
	if (!__builtin_mul_overflow(n, size, &bytes) && bytes >= LARGE_BYTES &&
	    bytes < HUGE_BYTES) {
		void *p = xmalloc(bytes);
		explicit_bzero(p, bytes); /* The compiler would turn memset() back into calloc(). */
		return p;
	}
	return check(calloc(n ? n : 1, size ? size : 1));
}

void *xrealloc(void *p, size_t size)
{
	return check(realloc(p, size ? size : 1));
}

void *xreallocarray(void *p, size_t n, size_t size)
{
	return check(reallocarray(p, n ? n : 1, size ? size : 1));
}

char *xstrdup(const char *s)
{
	return check(strdup(s));
}

char *xstrndup(const char *s, size_t n)
{
	return check(strndup(s, n));
}

char *xasprintf(const char *fmt, ...)
{
	char *out = NULL;
	va_list ap;
	va_start(ap, fmt);
	int n = vasprintf(&out, fmt, ap);
	va_end(ap);
	return check(n < 0 ? NULL : out);
}

void mem_free_secret(char *s)
{
	if (!s)
		return;
	explicit_bzero(s, strlen(s));
	free(s);
}

void mem_freep(void *pointer_to_pointer)
{
	void **pp = pointer_to_pointer;
	free(*pp);
	*pp = NULL;
}
