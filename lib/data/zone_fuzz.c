/* A zone's canonical name finds the same zone, and a local time that exists converts back to the same reading. */
#include <assert.h>

#include "lib/data/zone.h"
#include "lib/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);
int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct data_zone zone, again;
	const struct str text = { (const char *)data, size };
	if (!data_zone_find(text, &zone))
		return 0;
	autofree char *name = data_zone_name(&zone);
	const bool found = data_zone_find(str_of(name), &again);
	assert(found && again.history == zone.history && again.offset == zone.offset);
	const int64_t utc = (int64_t)str_hash(text, 0) >> 26,
		      local = utc + data_zone_offset(&zone, utc),
		      first = data_zone_to_utc(&zone, local);
	assert(first <= utc && first + data_zone_offset(&zone, first) == local);
	return 0;
}
