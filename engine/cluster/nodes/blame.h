/* Decides from the workers' probes (rpc.h's `reach`) which of them are cut off. Pure.
 *
 * Only a stalled transfer accuses anybody; the probes that the FE asks for are evidence. Of the two ends of a broken link, the one with
 * the worse record is blamed, unless only the other can be replaced.
 * A worker is blamed for object storage only if another reaches it, so an outage blames nobody. */
#ifndef ROOST_ENGINE_CLUSTER_NODES_BLAME_H
#define ROOST_ENGINE_CLUSTER_NODES_BLAME_H

#include <jansson.h>
#include <stdbool.h>

struct cluster_witness { /* a live worker */
	const char *rpc;
	json_t *reach;      /* may be NULL */
	bool needed;        /* no other worker can replace it */
	const char *misses; /* out, borrowed: what it is blamed for not reaching; NULL: nothing */
	bool storage;       /* out: that is object storage */
};

/* Returns the addresses that all workers are to probe. volumes: the endpoints of the storage volumes. Blame for another address
 * ends soon after the last stall, since no query may need it again. */
json_t *cluster_blame(struct cluster_witness *all, size_t n, const json_t *volumes);

#endif
