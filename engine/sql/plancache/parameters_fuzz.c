/* Any text: its key with the parameters back in their places is the text. */
#include <string.h>

#include "engine/sql/plancache/parameters.h"
#include "lib/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str text = { size ? (const char *)data : "", size };
	struct sql_parameters p;
	(void)sql_statement_digest("", text);
	if (!sql_parameters_of("", text, &p))
		return 0;
	_cleanup_buf_ struct buf back = BUF_INIT((size_t)2 * SQL_PARAMETERS_TEXT);
	size_t n = 0;
	for (const char *at = buf_cstr(&p.key); *at; at++) {
		if (*at != '\1') {
			(void)buf_addc(&back, *at);
			continue;
		}
		(void)buf_add(&back, text.p + p.v[n].at, p.v[n].len);
		n++;
		at++;
	}
	if (n != p.n || !str_eq(buf_str(&back), text))
		__builtin_trap();
	sql_parameters_clear(&p);
	return 0;
}
