/* Remembers the columns that recent queries scanned, also across restarts. While no task runs, the executor reads those columns of
 * the files that it has not seen yet into its block cache, and finishes the summaries that queries have begun.
 *
 * Thread: safe; it has one of its own. Limits: 1,024 tablets or tables in object storage, and columns of the last seven days. */
#ifndef ROOST_ENGINE_NODE_WARM_H
#define ROOST_ENGINE_NODE_WARM_H

#include "engine/worker/node/node_priv.h"

struct node_warmer *node_warmer_new(struct node *n);
/* Once the executors are open. */
void node_warmer_start(struct node_warmer *w);
void node_warmer_free(struct node_warmer *w);

/* Of a task that has succeeded: its inputs (rpc.h), the same as the executor got them, and its answer. */
void node_warmer_note(struct node_warmer *w, const json_t *inputs, const json_t *fetched,
                      const json_t *answer);
/* Records the summary backlog from any reply of the executor that has these limits, which may be NULL. */
void node_warmer_note_backlog(struct node_warmer *w, const struct node_limits *limits,
                              const json_t *reply);
/* The object of that key is new in the data cache; path: its stub. */
void node_warmer_add(struct node_warmer *w, const char *key, const char *path);
/* A load has stored the rowset. If its tablet is new, it has the recent columns of the table's other tablets. */
void node_warmer_add_rowset(struct node_warmer *w, int64_t table,
                            const struct store_rowset *rowset);

#endif
