/* Serves cached columns to other CNs (engine/worker/node/donor.h). */
#ifndef ROOST_ENGINE_WORKER_SERVER_PIECES_H
#define ROOST_ENGINE_WORKER_SERVER_PIECES_H

#include "engine/worker/node/donor.h"

void node_rpc_pieces(void *arg, struct http_req *req);

#endif
