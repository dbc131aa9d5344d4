/* Arrays of a table dictionary's codes that stay in the block cache when the pages that they were derived from are evicted.
 *
 * Thread: safe; threads share an array, and access its elements atomically. */
#ifndef ROOST_ENGINE_PREAGG_MEMO_H
#define ROOST_ENGINE_PREAGG_MEMO_H

#include "engine/common/segment/dictionary.h"
#include "engine/executor/scan/cache.h"

/* The n codes for that subject, which start as 0. They are valid until the block is released. */
struct scan_block *preagg_memo_open(uint64_t dictionary, struct segment_digest subject, size_t n,
                                    uint32_t **ret);

#endif
