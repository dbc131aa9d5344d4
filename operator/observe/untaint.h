/* Removes the startup taint from Nodes whose CN is gone or does not start. Karpenter does not consolidate a Node that has it.
 *
 * Thread: its own. While a CN starts on the Node, reconciliation removes the taint (plan/everyday/nodes.c). */
#ifndef ROOST_OPERATOR_OBSERVE_UNTAINT_H
#define ROOST_OPERATOR_OBSERVE_UNTAINT_H

#include "lib/base/map.h"
#include "operator/observe/nodes.h"

enum {
	OBSERVE_EMPTY_MS = 30000,  /* ready, and without a pod of ours for so long */
	OBSERVE_START_MS = 900000, /* ready for so long, whatever is there */
};

struct observe_untaint;
struct observe_untaint_config {
	const struct kube_config *kube;
	struct observe_nodes *nodes;
	struct observe_store *store;
	bool (*may_write)(void *arg);
	void *arg;
};
int observe_untaint_start(const struct observe_untaint_config *config, struct observe_untaint **ret,
                          struct err *err);
void observe_untaint_free(struct observe_untaint *u); /* waits for its thread */

/* Of observe_nodes_starting(), those whose time is over. since: map_new(free), what is remembered from look to look. */
json_t *observe_untaint_due(struct map *since, const json_t *starting, struct observe_store *store,
                            int64_t now_ms);

DEFINE_CLEANUP(struct observe_untaint, observe_untaint_free)

#endif
