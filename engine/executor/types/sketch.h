/* Validation of BITMAP, HLL and PERCENTILE values from outside. Thread: any. */
#ifndef ROOST_ENGINE_EXECUTOR_TYPES_SKETCH_H
#define ROOST_ENGINE_EXECUTOR_TYPES_SKETCH_H

#include "engine/common/types/sketch.h"

enum { DUCK_SKETCH_MAX = 512 << 20 };

/* Appends the binary form of a value that is given in that form, or as the text of an array. False: it is malformed or too large. */
bool duck_sketch_import(enum types_kind sketch, struct str given, struct buf *out);

#endif
