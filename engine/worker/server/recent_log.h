/* The worker's last log lines, for information_schema.be_logs. Thread: safe, once started. */
#ifndef ROOST_ENGINE_WORKER_SERVER_RECENT_LOG_H
#define ROOST_ENGINE_WORKER_SERVER_RECENT_LOG_H

#include <jansson.h>

void node_recent_log_start(void);
json_t *node_recent_log(void); /* [{level, ts (seconds), tid, text}…], oldest first */

#endif
