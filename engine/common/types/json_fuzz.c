/* Checks that normalization is idempotent, and that every path yields a part of the value or nothing. */
#include <stdlib.h>
#include <string.h>

#include "engine/common/types/json.h"

enum { SIZE = 1024 * 1024 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_buf_ struct buf once = BUF_INIT(SIZE), twice = BUF_INIT(SIZE);
	_cleanup_buf_ struct buf text = BUF_INIT(SIZE);
	const char *line = size ? memchr(data, '\n', size) : NULL;
	size_t n = line ? (size_t)(line - (const char *)data) : 0;
	struct str path = { (const char *)data, n }, value = { (const char *)data + n, size - n };
	struct str found;
	if (types_json_find(value, path, &found) &&
	    (found.p < value.p || found.p + found.len > value.p + value.len))
		abort();
	(void)types_json_find_each(value, path, &text);
	(void)types_json_length(value);
	(void)types_json_keys(value, &text);
	buf_reset(&text);
	(void)types_json_text(value, &text);
	if (!types_json_normal(value, &once))
		return 0;
	if (!types_json_normal((struct str){ once.p, once.len }, &twice) ||
	    strcmp(buf_cstr(&once), buf_cstr(&twice)) != 0)
		abort();
	return 0;
}
