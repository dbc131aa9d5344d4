/* Tasks that are still running, and their exchange outputs. Thread: safe. */
#ifndef ROOST_ENGINE_WORKER_NODE_RUNNING_H
#define ROOST_ENGINE_WORKER_NODE_RUNNING_H

#include "engine/worker/node/node_priv.h"

/* [{id, age_ms, output (its kind), compaction?}…] */
json_t *node_tasks_list(struct node_tasks *t);
void node_rpc_query_progress(void *arg, struct http_req *req); /* common/exec/progress.h */
char *node_sink_path(const struct node_ctx *c);                /* malloc'd */
/* That path of an attempt; NULL if it is not running, or may start its output again. */
char *node_tasks_output(struct node_tasks *t, const struct store_attempt *id);

#endif
