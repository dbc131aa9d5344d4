/* The exchange output of a task that is still running. Thread: safe. */
#ifndef ROOST_ENGINE_WORKER_NODE_RUNNING_H
#define ROOST_ENGINE_WORKER_NODE_RUNNING_H

#include "engine/worker/node/node_priv.h"

char *node_sink_path(const struct node_ctx *c); /* malloc'd */
/* That path of an attempt; NULL if it is not running, or may start its output again. */
char *node_tasks_output(struct node_tasks *t, const struct store_attempt *id);

#endif
