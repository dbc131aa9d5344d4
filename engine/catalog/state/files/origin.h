/* A file's origin identifies its rows across compactions, for the query cache. It is the hash of the file's name or, after a
 * compaction, the sum of its inputs' origins. The sum over a partition or a table therefore changes only with its rows.
 *
 * Thread: safe. A lost origin or lineage costs a cache miss. */
#ifndef ROOST_ENGINE_CATALOG_STATE_ORIGIN_H
#define ROOST_ENGINE_CATALOG_STATE_ORIGIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include <jansson.h>

/* stored: the file's `origin` field. tablet: 0 for an object. */
uint64_t meta_origin(uint64_t stored, int64_t tablet, const char *name);

/* One compaction is a JSON object. Add all inputs, count all outputs, then ask for each output's origin; 0: it inherits none.
 * additive: the output is the union of the inputs' rows, which is remembered as its lineage. */
void meta_origin_add_input(json_t *compaction, int64_t partition, uint64_t origin);
void meta_origin_count_output(json_t *compaction, int64_t partition);
uint64_t meta_origin_of_output(json_t *compaction, int64_t partition, bool additive);

/* The origins that a recent compaction merged into this one; malloc'd. NULL: unknown. */
uint64_t *meta_origin_lineage(uint64_t origin, size_t *ret_n);

#endif
