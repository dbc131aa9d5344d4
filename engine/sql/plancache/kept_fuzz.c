/* A normalised text: its shape, and the shape's literals back in their places. */
#include <string.h>

#include "engine/sql/plancache/kept.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	autofree char *text = xstrndup((const char *)data, size);
	struct sql_shape s;
	if (!sql_shape_of("", 0, text, &s))
		return 0;
	_cleanup_buf_ struct buf back = BUF_INIT((size_t)2 * SQL_KEPT_TEXT);
	size_t n = 0;
	for (const char *p = buf_cstr(&s.key) + strlen("\n0\n"); *p; p++) {
		if (*p >= '\1' && *p <= '\4' && n < s.n)
			(void)buf_add(&back, s.literals[n].text.p, s.literals[n].text.len), n++;
		else
			(void)buf_addc(&back, *p);
	}
	if (n != s.n || strcmp(buf_cstr(&back), text) != 0)
		__builtin_trap();
	sql_shape_clear(&s);
	return 0;
}
