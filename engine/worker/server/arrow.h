/* Rows as an Arrow IPC stream with one record batch (arrow.apache.org/docs/format/Columnar.html), with the types that StarRocks'
 * connectors expect: dates, timestamps and LARGEINT are strings. Debian 12 packages no Arrow library. Thread: one owner. */
#ifndef ROOST_ENGINE_NODE_ARROW_H
#define ROOST_ENGINE_NODE_ARROW_H

#include <jansson.h>

#include "engine/common/exchange/format.h"

struct node_arrow *node_arrow_new(const json_t *columns /* [{name, type}…] */);
void node_arrow_free(struct node_arrow *a);
/* Adds rows [from, to) of a block with these columns. Returns the bytes collected so far. */
size_t node_arrow_add(struct node_arrow *a, const struct xchg_block *b, uint32_t from, uint32_t to);
/* Appends the stream to an empty buffer and begins the next batch. */
void node_arrow_flush(struct node_arrow *a, struct buf *out);

#endif
