/* Counters of this process's writes, compactions, clones and transaction requests, under StarRocks' names. Thread: safe. */
#ifndef ROOST_ENGINE_NODE_ACTIVITY_H
#define ROOST_ENGINE_NODE_ACTIVITY_H

#include <jansson.h>

#include "lib/base/buf.h"

/* output: the task's (rpc.h). answer: NULL if the task failed. */
void node_activity_task(const json_t *output, const json_t *answer, int64_t took_us);
void node_activity_clone(bool succeeded);
void node_activity_fe_call(const char *path);
void node_activity_metrics(struct buf *out);

#endif
