/* How a worker divides a disk. As free space runs out:
 *   1. The data cache shrinks to keep an eighth of the disk free.
 *   2. Spill files may use the cache's space, but not a reserve for writes.
 *   3. If less than 5% would be free without any worker's cache and queries' files, the FE purges the recycle bin until 10% is.
 * All numbers are bytes. Thread: pure functions. */
#ifndef ROOST_ENGINE_STORE_BUDGET_H
#define ROOST_ENGINE_STORE_BUDGET_H

#include <stdint.h>

int64_t store_budget_reserve(int64_t total);
/* room: the free space plus the cache's own files. */
int64_t store_budget_cache(int64_t total, int64_t room);
/* What the recycle bin should free. room: the free space plus the cache and queries' files. */
int64_t store_budget_shortage(int64_t total, int64_t room);
/* How much more room would end that shortage. */
int64_t store_budget_lack(int64_t total, int64_t room);
/* The shortage after a write of unknown size has failed although it had `had` to itself. */
int64_t store_budget_refused(int64_t total, int64_t room, int64_t had);

#endif
