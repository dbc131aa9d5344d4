#include "engine/cluster/nodes/unwritable.h"

size_t cluster_prefer_writable(struct cluster_node *nodes, size_t n)
{
	size_t kept = 0;
	for (size_t i = 0; i < n; i++)
		if (nodes[i].alive && !nodes[i].draining && !nodes[i].unwritable)
			nodes[kept++] = nodes[i];
	return kept ? kept : n;
}
