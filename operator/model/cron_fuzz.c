#include <stdlib.h>

#include "operator/model/cron.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	int64_t now = 1700000000000, next = 0;
	if (model_cron_next((struct str){ (const char *)data, size }, now, &next, NULL) == 0 &&
	    (next <= now || next % 60000))
		abort();
	return 0;
}
