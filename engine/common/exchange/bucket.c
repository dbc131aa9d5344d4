#include "engine/common/exchange/bucket.h"

uint64_t xchg_bucket_hash(const struct str *keys, size_t n)
{
	uint64_t h = xchg_bucket_text(keys[0]);
	for (size_t i = 1; i < n; i++)
		h = xchg_bucket_combine(h, xchg_bucket_text(keys[i]));
	return h;
}
