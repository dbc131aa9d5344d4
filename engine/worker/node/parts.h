/* Brings a part of an exchange to its task. A peer's part stays in memory while that suffices. Otherwise it becomes a file in the
 * task's scratch directory, as does a link to this node's own part or to a download from object storage.
 *
 * Thread: any; one for each part. */
#ifndef ROOST_ENGINE_WORKER_NODE_PARTS_H
#define ROOST_ENGINE_WORKER_NODE_PARTS_H

#include "engine/common/exec/inbox.h"
#include "engine/worker/node/node_priv.h"

struct node_part {
	const json_t *from; /* the part, as in rpc.h */
	char *path;         /* malloc'd; NULL if the part came with its task, or is in the inbox */
	struct exec_inbox_part inbox; /* its owner frees it */
	int64_t first, end;           /* its partitions in that file */
};

/* number: unique in the task. Returns -1 after it has recorded the failure in c. */
int node_part_fetch(struct node_ctx *c, size_t number, struct node_part *f);

#endif
