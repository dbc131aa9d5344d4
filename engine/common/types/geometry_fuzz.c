/* A shape's text parses to a shape of the same size. */
#include "engine/common/types/geometry.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	_cleanup_(types_shape_release) struct types_shape once = { 0 }, twice = { 0 };
	_cleanup_buf_ struct buf text = BUF_INIT(32 * size);
	if (!types_shape_parse((struct str){ (const char *)data, size }, &once))
		return 0;
	types_shape_print(&once, &text);
	if (!types_shape_parse(buf_str(&text), &twice) || once.vertices.n != twice.vertices.n)
		abort();
	(void)types_shape_contains(&once, &twice);
	return 0;
}
