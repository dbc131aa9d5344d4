/* Idempotent calls to the leader FE. Thread: safe. */
#ifndef ROOST_ENGINE_NODE_LEADER_H
#define ROOST_ENGINE_NODE_LEADER_H

#include "engine/worker/node/node_priv.h"

enum { NODE_FAILOVER_MS = 15000 };

/* As node_fe_call(), but repeated through a failover. Returns the HTTP status, or a negative code. */
int node_leader_call(struct node *n, const char *path, const json_t *message, struct deadline by,
                     json_t **ret_reply, struct err *err);

#endif
