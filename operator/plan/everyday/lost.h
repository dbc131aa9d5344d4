/* Pods that will never serve again: those that have ended, and those on a Node that does not respond. Pure. */
#ifndef ROOST_OPERATOR_PLAN_EVERYDAY_LOST_H
#define ROOST_OPERATOR_PLAN_EVERYDAY_LOST_H

#include "operator/plan/step_priv.h"

/* A shallow copy of the world without the pods that a Deployment has given up. They move to `past_pods`, which only step_lost() reads. */
json_t *step_without_past_pods(const json_t *world);
/* The node controller takes Ready from the pods of a lost Node, and leaves the rest of their status. */
bool step_looks_abandoned(const json_t *pod);
/* The pod's entry in world.lost_nodes; NULL: its Node is not lost, or the pod's own status contradicts that. */
const json_t *step_lost_node(const struct step *s, const json_t *pod);
/* Deletes ended pods and compute nodes on lost Nodes, and reports the Nodes. */
void step_lost(struct step *s);

#endif
