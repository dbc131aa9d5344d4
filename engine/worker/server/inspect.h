/* POST /rpc/v1/inspect?what=config -> {v, config:{key: effective value}}
 * POST /rpc/v1/inspect?what=metrics -> {v, metrics: the text of /metrics}
 * POST /rpc/v1/inspect?what=threads, log or tasks -> {v, that word: the list of exec/threads.h, recent_log.h or node/running.h}
 * POST /rpc/v1/inspect?what=error_logs -> {v, error_logs:{txn: [text…]}}, of the newest loads. Thread: safe. */
#ifndef ROOST_ENGINE_WORKER_SERVER_INSPECT_H
#define ROOST_ENGINE_WORKER_SERVER_INSPECT_H

#include "engine/worker/node/node_priv.h"

void node_rpc_inspect(void *arg, struct http_req *req);
char *node_metrics_text(struct node *n); /* malloc'd */

#endif
