/* A hash table of cells, for keys with too many combinations for an array. A cell's last word is its key plus one, or 0 if it is empty.
 *
 * Thread: one. */
#ifndef ROOST_ENGINE_PREAGG_HASH_H
#define ROOST_ENGINE_PREAGG_HASH_H

#include "engine/common/segment/value.h"

struct preagg_hash {
	uint64_t *cells;    /* for free() */
	size_t width;       /* words of a cell */
	size_t n, capacity; /* cells */
};

/* Zeroed words for free(), in huge pages if they are many. */
uint64_t *preagg_words_new(size_t n);
/* Moves the cells. The capacity is greater than n, and has at most 32 bits. */
void preagg_hash_resize(struct preagg_hash *h, size_t capacity);
/* Copies the cells of the slots from `first` to `end`, as one step of a resize. The entry count of `to` is not updated. */
void preagg_hash_copy(const struct preagg_hash *from, size_t first, size_t end,
                      struct preagg_hash *to);
/* Removes the cells whose keys are not kept, and moves others. The table is not full. */
void preagg_hash_filter(struct preagg_hash *h, bool (*keeps)(const void *arg, uint64_t key),
                        const void *arg);
/* Finds or adds the cell of each key; there is room for all. added: 1 where the key is new, else 0. */
void preagg_hash_add(struct preagg_hash *h, const uint64_t *keys, size_t n, uint32_t *slots,
                     uint8_t *added);
/* Returns the cell of the key, or else an empty one. */
const uint64_t *preagg_hash_find(const struct preagg_hash *h, uint64_t key);

#endif
