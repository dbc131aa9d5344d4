/* Serves cached segments to other CNs (node/donor.h). */
#ifndef ROOST_ENGINE_WORKER_SERVER_SEGMENT_H
#define ROOST_ENGINE_WORKER_SERVER_SEGMENT_H

#include "engine/worker/node/donor.h"

void node_rpc_segment(void *arg, struct http_req *req);

#endif
