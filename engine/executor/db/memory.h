/* Sizes the block cache: it takes what the executor's memory limit leaves, and shrinks as DuckDB's operators grow.
 *
 * Thread: safe. */
#ifndef ROOST_ENGINE_EXECUTOR_DB_MEMORY_H
#define ROOST_ENGINE_EXECUTOR_DB_MEMORY_H

#include <stdint.h>

#define DUCK_MEMORY_FILE "/proc/self/statm"
enum { DUCK_MEMORY_MS = 10 }; /* between calls while tasks run */

/* Returns the resident bytes outside the cache. */
int64_t duck_memory_balance(int64_t memory_limit);

struct duck;
/* db.c. If the spill files are larger already, the limit becomes about their size. */
void duck_limit_spill(struct duck *d, int64_t bytes);

#endif
