/* The hash tables by which summaries and memos are found in the block cache. Their size follows the executor's memory.
 *
 * Thread: safe, except that preagg_slots_configure() comes before any other call. */
#ifndef ROOST_ENGINE_PREAGG_SLOTS_H
#define ROOST_ENGINE_PREAGG_SLOTS_H

#include <stddef.h>
#include <stdint.h>

enum preagg_slot_table { PREAGG_SUMMARY_SLOTS, PREAGG_MEMO_SLOTS, PREAGG_SLOT_TABLES };
enum { PREAGG_SLOT_WAYS = 4 };

void preagg_slots_configure(int64_t memory_limit);
size_t preagg_slots_count(void); /* Returns the number of slots in each table. */
/* Returns the first of the PREAGG_SLOT_WAYS adjacent slots for a hash. */
struct scan_block **preagg_slots_of(enum preagg_slot_table table, uint64_t hash);

#endif
