/* The state of the node that tasks and loads read. */
#include "engine/worker/node/node_priv.h"

bool node_refuses(const struct node *n)
{
	return atomic_load(&n->state) >= NODE_REFUSING;
}

int node_http_port(const struct node *n)
{
	return http_server_port(n->web_server);
}
