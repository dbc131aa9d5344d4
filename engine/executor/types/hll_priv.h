/* What hll.c shares with its vector kernel. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_HLL_PRIV_H
#define ROOST_ENGINE_EXECUTOR_TYPES_HLL_PRIV_H

#include <stddef.h>
#include <stdint.h>

/* Of MurmurHash64A, with StarRocks' seed. */
static const uint64_t MURMUR_FACTOR = 0xc6a4a7935bd1e995ULL, MURMUR_SEED = 0xadc83b19ULL;

/* Text is made in words of eight digits. */
enum { WORD = 8, WORD_LIMIT = 100000000 };
static const uint64_t ZEROS = 0x3030303030303030ULL;

enum { DUCK_HLL_BATCH = 256 };

/* Hashes the decimal text of up to DUCK_HLL_BATCH members, eight at a time, and returns how many. It stops before eight of which one is
 * negative or has over 16 digits. Without AVX-512 it returns 0. */
size_t duck_hll_hash_batch(const int64_t *members, size_t n, uint64_t hashes[DUCK_HLL_BATCH]);

#endif
