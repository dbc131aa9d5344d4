/* Tracks the FEs that send heartbeats to this worker. A clone of a cluster has the same ID, and perhaps the same token, so it can be detected only
 * while it runs beside its original. Thread: the caller locks. Times are monotonic. */
#ifndef ROOST_ENGINE_WORKER_SERVER_SENDERS_H
#define ROOST_ENGINE_WORKER_SERVER_SENDERS_H

#include "lib/data/json.h"

/* Records a heartbeat (common/rpc.h) in `senders`, an object that starts empty. -EPERM: another FE that is still running has the sender's
 * disk, or leads an earlier generation. A sender that has run beside such an FE stays rejected until it restarts. */
int node_senders_admit(json_t *senders, const json_t *heartbeat, int64_t now_ms, struct err *err);
/* Returns the number of voting FEs whose heartbeats were admitted within the last two intervals. */
int node_senders_voters(json_t *senders, int64_t now_ms);

#endif
