/* Whether this worker reaches its peers and object storage. An address is probed when a transfer to it stalls or an FE asks, and the
 * results go into the heartbeat (rpc.h). The FE decides who is at fault: engine/cluster/nodes/blame.h.
 *
 * Thread: safe; one table for the process, with a thread for each of at most RPC_PROBES_MAX addresses. */
#ifndef ROOST_ENGINE_WORKER_SERVER_REACH_H
#define ROOST_ENGINE_WORKER_SERVER_REACH_H

#include <jansson.h>
#include <stdbool.h>

void node_reach_stalled(const char *address, bool storage); /* an http_stall_fn */
void node_reach_ask(const json_t *addresses);
json_t *node_reach_report(void); /* NULL: nothing is being probed */

#endif
