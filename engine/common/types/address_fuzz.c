/* A line that names a part or a parameter, then an address. */
#include <stdlib.h>
#include <string.h>

#include "engine/common/types/address.h"

enum { SIZE = 1024 * 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf out = BUF_INIT(SIZE);
	const char *text = (const char *)data, *line = size ? memchr(data, '\n', size) : NULL;
	size_t n = line ? (size_t)(line - text) : 0;
	const struct str name = { text, n }, url = { text + n, size - n };
	struct str part;
	int64_t number;
	if (types_url_part(url, name, &part) &&
	    (part.p < url.p || part.p + part.len > url.p + url.len))
		abort();
	(void)types_url_parameter(url, name, &out);
	(void)types_inet_aton(url, &number);
	return 0;
}
