/* Finds the Nodes that do not respond. Only Nodes with a pod that is not ready are read, so this needs no watch on all Nodes.
 * Thread: safe; all clusters share the answers. */
#ifndef ROOST_OPERATOR_ACT_LOST_NODES_H
#define ROOST_OPERATOR_ACT_LOST_NODES_H

#include "lib/base/buf.h"
#include "lib/kube/client.h"

/* Adds world.lost_nodes. Returns how soon to look again, since no watch reports a change; 0: there is no need. */
int64_t act_add_lost_nodes(struct kube_client *kube, json_t *world);
void act_lost_nodes_metrics(struct buf *out);

#endif
