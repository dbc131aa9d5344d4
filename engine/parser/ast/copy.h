/* Copies of syntax trees. Thread: any; the original is only read. */
#pragma once

#include <jansson.h>

/* Copies the objects and arrays of a tree, and shares its strings and numbers, which must be replaced rather than changed in place.
 * Returns NULL for NULL. It is several times faster than json_deep_copy(), which also looks for cycles. */
json_t *ast_copy(const json_t *tree);
