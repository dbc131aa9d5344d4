/* BITMAP, HLL and PERCENTILE, together called sketches. Each has a binary form, in which it is computed and stored, and an array
 * form, which clients, other functions and columns from before format 13 have. docs/design/sketches.md describes both.
 * Thread: constant data. */
#ifndef ROOST_ENGINE_COMMON_TYPES_SKETCH_H
#define ROOST_ENGINE_COMMON_TYPES_SKETCH_H

#include "engine/common/types/types.h"

#define TYPES_SKETCH_BINARY "BLOB"

const char *types_sketch_name(enum types_kind sketch); /* "bitmap" */
/* Ignores case. name may be NULL. */
enum types_kind types_sketch_named(const char *name);
struct types_type types_sketch_array(enum types_kind sketch);
/* The sketch whose binary form a column stores, or TYPES_UNKNOWN. declared may be NULL. */
enum types_kind types_sketch_stored(const char *type, const char *declared);

#endif
