#include <stdlib.h>

#include "engine/common/rowset/routes.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct str rest = { (const char *)data, size };
	for (struct rowset_route r; rowset_route_next(&rest, &r); size = rest.len)
		if (rest.len + r.id.len + r.name.len + r.from.len + r.to.len >= size)
			abort();
	return 0;
}
