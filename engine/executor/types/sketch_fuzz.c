/* Whatever is accepted as a sketch is stored in a form that decodes to itself. */
#include <stdlib.h>

#include "engine/executor/types/sketch.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	for (enum types_kind s = TYPES_BITMAP; s <= TYPES_PERCENTILE; s++) {
		_cleanup_buf_ struct buf once = BUF_INIT(DUCK_SKETCH_MAX),
					 twice = BUF_INIT(DUCK_SKETCH_MAX);
		if (duck_sketch_import(s, (struct str){ (const char *)data, size }, &once) &&
		    (!duck_sketch_import(s, buf_str(&once), &twice) ||
		     !str_eq(buf_str(&once), buf_str(&twice))))
			abort();
	}
	return 0;
}
