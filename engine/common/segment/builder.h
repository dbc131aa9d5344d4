/* Inside engine/common/segment: a shared dictionary that a writer is still extending. Thread: one at a time. */
#ifndef ROOST_ENGINE_SEGMENT_BUILDER_H
#define ROOST_ENGINE_SEGMENT_BUILDER_H

#include "engine/common/segment/dictionary.h"

struct segment_builder;
/* NULL unless a sample of these strings shows that many of them would recur in a segment of so many rows. */
struct segment_builder *segment_builder_try(struct segment_values v, uint32_t rows,
                                            size_t segment_rows);
void segment_builder_free(struct segment_builder *b);
DEFINE_CLEANUP(struct segment_builder, segment_builder_free)

/* Adds the strings, and fills in their codes and their zone map. False, with nothing added: they are too long. */
bool segment_builder_add(struct segment_builder *b, struct segment_values v, uint32_t rows,
                         uint32_t *codes, struct segment_page_info *zone);
bool segment_builder_is_full(const struct segment_builder *b);
/* Whether its entries have so many rows each that it is a small part of the column. */
bool segment_builder_is_reused(const struct segment_builder *b);
/* Valid until the next addition. */
struct segment_page segment_builder_entries(const struct segment_builder *b);
size_t segment_builder_memory(void); /* of all builders of the process */

#endif
