#include "engine/common/exchange/bucket.h"

#include <string.h>

#define SEED 0xe17a1465U
#define OF_LENGTH 0xc6a4a7935bd1e995U
#define MIX 0xd6e8feb86659fd93U

static uint64_t fold(uint64_t h)
{
	return h ^ h >> 32;
}

static uint64_t hash_text(struct str s)
{
	uint64_t h = SEED ^ s.len * OF_LENGTH;
	for (size_t i = 0; i < s.len; i += sizeof(uint64_t)) {
		uint64_t word = 0;
		size_t left = s.len - i;
		memcpy(&word, s.p + i, left < sizeof(word) ? left : sizeof(word));
		h = (h ^ word) * MIX;
	}
	return fold(fold(fold(h) * MIX) * MIX);
}

uint64_t xchg_bucket_hash(const struct str *keys, size_t n)
{
	uint64_t h = hash_text(keys[0]);
	for (size_t i = 1; i < n; i++)
		h = fold(h) * MIX ^ hash_text(keys[i]);
	return h;
}
