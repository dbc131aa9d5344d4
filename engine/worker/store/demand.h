/* How much recent queries have asked for each object and each of its columns, whether or not the data cache had them.
 * The cache protects the entries with the highest demand, as in TinyLFU (Einziger, Friedman and Manes, 2017).
 *
 * Thread: safe, but concurrent additions to one subject may count as one.
 * Limits: the process has a million counters, and subjects that share one add up. A demand halves every ten minutes. */
#ifndef ROOST_ENGINE_STORE_DEMAND_H
#define ROOST_ENGINE_STORE_DEMAND_H

#include <stdint.h>

enum { STORE_DEMAND_HALF_LIFE_MS = 10 * 60 * 1000 };

/* `file` is any store_cached_file() of the object. `column` is an exec_column_hash(), or 0 for the object's downloaded blocks. */
uint64_t store_demand_subject(const char *file, uint64_t column);
/* Times are monotonic. */
void store_demand_add(uint64_t subject, float amount, int64_t now_ms);
float store_demand_of(uint64_t subject, int64_t now_ms);

#endif
