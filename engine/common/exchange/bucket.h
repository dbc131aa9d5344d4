/* The hash that says in which tablet a row lies: DuckDB's hash() of the distribution columns as texts (rpc.h's
 * RPC_BUCKET_HASH), for who knows a key and has no DuckDB. engine/executor/output/bucket_test.c holds the two together.
 * Thread: any; pure. */
#ifndef ROOST_ENGINE_EXCHANGE_BUCKET_H
#define ROOST_ENGINE_EXCHANGE_BUCKET_H

#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include "lib/base/str.h"

#define XCHG_BUCKET_NULL 0xbf58476d1ce4e5b9U /* the hash of NULL */
#define XCHG_BUCKET_MIX 0xd6e8feb86659fd93U

static inline uint64_t xchg_bucket_combine(uint64_t h, uint64_t next)
{
	return (h ^ h >> 32) * XCHG_BUCKET_MIX ^ next;
}

/* The hash of a text is that of its length, then of its words, padded with zeros. */
static inline uint64_t xchg_bucket_begin(size_t len)
{
	return 0xe17a1465U ^ len * 0xc6a4a7935bd1e995U;
}

static inline uint64_t xchg_bucket_word(uint64_t h, uint64_t word)
{
	return (h ^ word) * XCHG_BUCKET_MIX;
}

static inline uint64_t xchg_bucket_end(uint64_t h)
{
	h = xchg_bucket_combine(xchg_bucket_combine(h, 0), 0);
	return h ^ h >> 32;
}

static inline uint64_t xchg_bucket_text(struct str s)
{
	uint64_t h = xchg_bucket_begin(s.len), word;
	for (; s.len >= sizeof(word); s.p += sizeof(word), s.len -= sizeof(word)) {
		memcpy(&word, s.p, sizeof(word));
		h = xchg_bucket_word(h, word);
	}
	word = 0;
	for (size_t i = 0; i < s.len; i++)
		word |= (uint64_t)(uint8_t)s.p[i] << (8 * i);
	return xchg_bucket_end(s.len ? xchg_bucket_word(h, word) : h);
}

/* The row's tablet is this modulo their number. n: at least 1; no key is NULL. */
uint64_t xchg_bucket_hash(const struct str *keys, size_t n);

#endif
