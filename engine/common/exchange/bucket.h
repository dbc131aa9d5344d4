/* The hash that says in which tablet a row lies: DuckDB's hash() of the distribution columns as texts (rpc.h's
 * RPC_BUCKET_HASH), for who knows a key and has no DuckDB. engine/executor/output/bucket_test.c holds the two together.
 * Thread: any; pure. */
#ifndef ROOST_ENGINE_EXCHANGE_BUCKET_H
#define ROOST_ENGINE_EXCHANGE_BUCKET_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/str.h"

/* The row's tablet is this modulo their number. n: at least 1; no key is NULL. */
uint64_t xchg_bucket_hash(const struct str *keys, size_t n);

#endif
