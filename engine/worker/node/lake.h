/* What the files of one input of an external table share, so that it is worked out once.
 * Thread: safe. Ownership: it borrows the input, and outlives the task's stream. */
#ifndef ROOST_ENGINE_NODE_LAKE_H
#define ROOST_ENGINE_NODE_LAKE_H

#include "engine/worker/node/chunks.h"
#include "engine/worker/node/node_priv.h"

struct node_lake;
struct node_lake *node_lake_new(const json_t *input);
void node_lake_free(struct node_lake *l); /* NULL is fine */

/* Looks the file up in the cache, once for the task. True: opening it into the same *ret most likely needs no download. */
bool node_lake_find(struct node_ctx *c, const struct node_lake *l, const json_t *object,
                    struct node_lake_file *ret);
/* *ret is to be released after a failure too. */
int node_lake_open(struct node_ctx *c, struct node_lake *l, const json_t *object,
                   struct node_lake_file *ret);
/* For an input's data files in order, on one thread. True: the file is open, from the slot that an earlier task filled. Otherwise
 * the caller opens it if it is cached, and in any case calls node_lake_remember(). */
bool node_lake_reopen(struct node_ctx *c, struct node_lake *l, const json_t *object,
                      node_opened_slot *slot, struct node_lake_file *ret);
void node_lake_remember(struct node_lake *l, node_opened_slot *slot,
                        const struct node_lake_file *f);
/* The same as node_lake_open(), for a file of a delete list. */
int node_lake_open_deletes(struct node_ctx *c, struct node_lake *l, const json_t *object,
                           struct node_lake_file *ret);

#endif
