/* Conversions to and from the binary form of BITMAP, HLL and PERCENTILE, in place. Thread: values of one thread. */
#ifndef ROOST_ENGINE_PARSER_AST_CONVERT_SKETCH_H
#define ROOST_ENGINE_PARSER_AST_CONVERT_SKETCH_H

#include <jansson.h>

#include "engine/common/types/sketch.h"

/* If e is a sketch, it becomes its array form. Returns its type. */
struct types_type plan_sketch_to_array(json_t *e, struct types_type type);
/* e becomes a sketch, or NULL if it is malformed. */
void plan_sketch_from(json_t *e, struct types_type from, enum types_kind to);
/* For a NOT NULL column: a NULL bitmap, such as to_bitmap(NULL), becomes an empty one. Other types stay. */
void plan_sketch_or_empty(json_t *e, struct types_type type);

#endif
