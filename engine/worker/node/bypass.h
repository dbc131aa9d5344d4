/* A task's latest downloads that bypass the data cache, because it is full or the table is excluded. They stay in memory, so that
 * the small reads of adjacent column chunks share a request.
 *
 * Thread: safe. Limits: 16 ranges. */
#ifndef ROOST_ENGINE_WORKER_NODE_BYPASS_H
#define ROOST_ENGINE_WORKER_NODE_BYPASS_H

#include "engine/worker/node/download.h"

struct node_bypass *node_bypass_new(void);
void node_bypass_free(struct node_bypass *b); /* NULL is allowed */
/* As node_download_read(), but downloads all of `around`, which contains the range. d->object identifies the object. */
int node_bypass_read(struct node_bypass *b, struct node_download *d, struct s3_range around,
                     struct s3_range range, char *to, struct err *err);

#endif
