/* Process, network and disk metrics from /proc, under StarRocks' names. An unreadable file yields no series. Thread: safe. */
#ifndef ROOST_ENGINE_WORKER_HOST_METRICS_H
#define ROOST_ENGINE_WORKER_HOST_METRICS_H

#include "lib/base/buf.h"

void node_host_metrics(struct buf *out);

#endif
