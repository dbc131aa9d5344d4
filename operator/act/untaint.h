/* Removes the startup taint from Nodes whose CN is gone or does not start. Karpenter does not consolidate a Node that has it.
 *
 * Thread: its own. While a CN starts on the Node, reconciliation removes the taint (plan/everyday/nodes.c). */
#ifndef ROOST_OPERATOR_ACT_UNTAINT_H
#define ROOST_OPERATOR_ACT_UNTAINT_H

#include "operator/observe/nodes.h"

struct act_untaint;
struct act_untaint_config {
	const struct kube_config *kube;
	struct observe_nodes *nodes;
	struct observe_store *store;
	bool (*may_write)(void *arg);
	void *arg;
};
int act_untaint_start(const struct act_untaint_config *config, struct act_untaint **ret,
                      struct err *err);
void act_untaint_free(struct act_untaint *u); /* Waits for the thread to end. */

#endif
