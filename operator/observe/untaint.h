/* Finds the Nodes that have had the startup taint for too long. */
#ifndef ROOST_OPERATOR_OBSERVE_UNTAINT_H
#define ROOST_OPERATOR_OBSERVE_UNTAINT_H

#include "lib/base/map.h"
#include "operator/observe/nodes.h"

enum {
	OBSERVE_EMPTY_MS = 30000,  /* ready, and without a pod of ours for so long */
	OBSERVE_START_MS = 900000, /* ready for so long, whatever is there */
};

/* Of observe_nodes_starting(), those whose time is over. since: map_new(free), what is remembered from look to look. */
json_t *observe_untaint_due(struct map *since, const json_t *starting, struct observe_store *store,
                            int64_t now_ms);

#endif
