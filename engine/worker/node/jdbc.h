/* The rows of a JDBC catalog's table, streamed into an exchange file in the task's scratch directory: the executor has no network.
 * Thread: any. Memory: one block. */
#ifndef ROOST_ENGINE_NODE_JDBC_H
#define ROOST_ENGINE_NODE_JDBC_H

#include "engine/worker/node/node_priv.h"

/* As node_lake_open(). */
int node_jdbc_get(struct node_ctx *c, const json_t *input, const json_t *object,
                  struct node_lake_file *ret);
/* Whether one of the inputs is such a table, which is not cached and so cannot be fetched ahead. */
bool node_jdbc_among(const json_t *inputs);

#endif
