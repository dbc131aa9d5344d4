/* Finds the Nodes that have had the startup taint for too long. */
#ifndef ROOST_OPERATOR_OBSERVE_UNTAINT_H
#define ROOST_OPERATOR_OBSERVE_UNTAINT_H

#include "lib/base/map.h"
#include "operator/observe/nodes.h"

enum {
	/* The limit for a ready Node without one of the operator's pods. */
	OBSERVE_EMPTY_MS = 30000,
	OBSERVE_START_MS = 900000, /* The limit for any ready Node. */
};

/* Returns the Nodes of observe_nodes_starting() that have exceeded a limit. `since`, a map_new(free), holds the state between calls. */
json_t *observe_untaint_due(struct map *since, const json_t *starting, struct observe_store *store,
                            int64_t now_ms);

#endif
