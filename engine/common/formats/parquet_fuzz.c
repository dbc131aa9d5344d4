#include <stdlib.h>

#include "engine/common/formats/parquet.h"
#include "lib/base/mem.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const char *const columns[] = { "k", "v" };
	const int64_t file = 1 << 20;
	autofree struct parquet_range *ranges = NULL;
	size_t n = 0;
	json_t *fields = NULL;
	if (parquet_fields((struct str){ (const char *)data, size }, &fields, NULL) == 0)
		json_decref(fields);
	if (parquet_ranges((struct str){ (const char *)data, size }, file, columns, 2, &ranges, &n,
	                   NULL) != 0)
		return 0;
	for (size_t i = 0; i < n; i++)
		if (ranges[i].at < 0 || ranges[i].at > ranges[i].end || ranges[i].end > file ||
		    (i && ranges[i].at <= ranges[i - 1].end))
			abort();
	return 0;
}
