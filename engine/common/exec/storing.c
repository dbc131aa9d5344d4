#include "engine/common/exec/storing.h"

#include "lib/data/json.h"

bool exec_is_worth_storing(const json_t *terms, int64_t took_ms, int64_t bytes)
{
	const int64_t rate = data_get_int(terms, "worth.bytes_per_ms", 0);
	if (took_ms < data_get_int(terms, "after_ms", 0))
		return false;
	return rate <= 0 || took_ms >= data_get_int(terms, "worth.until_ms", 0) ||
	       took_ms - bytes / rate >= data_get_int(terms, "worth.ms", 0);
}
