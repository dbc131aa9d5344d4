#include "engine/cluster/nodes/unwritable.h"

#include "engine/cluster/nodes/cluster_priv.h"

size_t cluster_prefer_writable(struct cluster_node *nodes, size_t n)
{
	size_t kept = 0;
	for (size_t i = 0; i < n; i++)
		if (nodes[i].alive && !nodes[i].draining && !nodes[i].unwritable)
			nodes[kept++] = nodes[i];
	return kept ? kept : n;
}

bool cluster_take_shortage(struct cluster *c, int64_t node, struct cluster_space *ret)
{
	*ret = (struct cluster_space){ .limit = INT64_MAX };
	pthread_mutex_lock(&c->lock);
	struct cluster_live *l = cluster_find(c, node);
	if (l && l->good_ms && l->node.alive) {
		*ret = l->space;
		if (l->met_demand_ts == ret->demand_ts)
			ret->demand_bytes = 0;
		l->met_demand_ts = ret->demand_ts;
	}
	pthread_mutex_unlock(&c->lock);
	return ret->limit < INT64_MAX || ret->demand_bytes;
}
