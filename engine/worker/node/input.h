/* What follows from the description of a task's input of objects (engine/common/rpc.h). Thread: any. */
#ifndef ROOST_ENGINE_NODE_INPUT_H
#define ROOST_ENGINE_NODE_INPUT_H

#include <stdbool.h>

#include <jansson.h>

/* Returns a new list of the input's columns as an object of that form (may be NULL) stores them. The list has __op if the object has
 * tombstones, the distribution columns if only some of its buckets are read, and no row id if the object is numbered. */
json_t *node_input_columns(const json_t *input, const char *form, bool deletes, bool shared,
                           bool numbered);
/* Whether stored delete vectors leave each key once, so that no keys need to be read. */
bool node_input_is_disjoint(const json_t *input);

#endif
