/* Stores new rowsets on their tablets' replicas, this node among them, and succeeds once each has its write quorum. */
#ifndef ROOST_ENGINE_NODE_REPLICATE_H
#define ROOST_ENGINE_NODE_REPLICATE_H

#include "engine/worker/node/node_priv.h"

struct node_new_rowset {
	struct store_rowset rowset;
	int64_t table;
	const char *path;     /* moved into the store if this node is a replica */
	const json_t *target; /* its tablet in rpc.h's OUTPUT */
	json_t *answer;       /* its ROWSET, which gets stored_on */
};

/* -1: the context has failed, with the replicas that are to blame. */
int node_replicate(struct node_ctx *c, const struct node_new_rowset *rowsets, size_t n);

#endif
