/* A number, a packed value or a type name. Numbers must survive packing, and a multiplication that a division undoes. */
#include <stdlib.h>

#include "engine/common/types/decimal256.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	const struct str input = { (const char *)data, size };
	char text[TYPES_BIG_TEXT], other[TYPES_BIG_TEXT];
	struct types_big v, copy;
	(void)types_decimal256_parse(input, &(struct types_type){ 0 });
	if (!types_big_unpack(input, &v) &&
	    types_big_fit(input, TYPES_BIG_DIGITS, (int)(size % TYPES_BIG_SCALE), &v) ==
	            TYPES_INVALID)
		return 0;
	const struct str packed = types_big_pack(&v, TYPES_BIG_SCALE, text);
	if (types_big_unpack(packed, &copy) != packed.len)
		abort();
	if (types_big_compute('*', &copy, &v, 2 * v.scale) &&
	    types_big_compute('/', &copy, &v, v.scale) &&
	    !str_eq(types_big_text(&v, text), types_big_text(&copy, other)))
		abort();
	return 0;
}
