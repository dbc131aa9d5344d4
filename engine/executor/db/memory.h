/* Sizes the block cache: it takes what the executor's memory limit leaves, and shrinks as DuckDB's operators grow.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_MEMORY_H
#define ROOST_ENGINE_EXECUTOR_DB_MEMORY_H

#include <stdint.h>

#define DUCK_MEMORY_FILE "/proc/self/statm"
#define DUCK_MAPPINGS_FILE "/proc/self/maps"
enum { DUCK_MEMORY_MS = 10 }; /* between calls while tasks run */

/* Returns the resident bytes outside the cache. */
int64_t duck_memory_balance(int64_t memory_limit);

/* From now on, an allocation fails if it and the resident memory together exceed so many bytes. The allocators retain free addresses
 * without bound, so RLIMIT_DATA has to move with those: duck_memory_balance() moves it, and so does duck_memory_follow(). */
void duck_memory_confine(int64_t bytes);
void duck_memory_follow(void);
/* Returns the number of this process's memory mappings, which vm.max_map_count limits, or 0 if unknown. */
int64_t duck_memory_mappings(void);

struct duck;
/* db.c. If the spill files are larger already, the limit becomes about their size. */
void duck_limit_spill(struct duck *d, int64_t bytes);

#endif
