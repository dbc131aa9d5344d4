/* The outputs of a stage's tasks as one stream of blocks, while the tasks run. Only the first is read while it is written,
 * so the other tasks can still be retried.
 *
 * The stream ends only when the run has succeeded and each output has matched its task's row count and checksum.
 * Thread: these functions are the run's; the reader is another's. The feed is freed when both have ended. */
#ifndef ROOST_ENGINE_SCHEDULER_COORD_FEED_H
#define ROOST_ENGINE_SCHEDULER_COORD_FEED_H

#include "engine/common/exchange/block.h"
#include "engine/scheduler/coord/coord_priv.h"

/* Begins with the output of `first`, and takes its header over. NULL if that lacks a column. */
struct coord_feed *coord_feed_new(const struct run *r, const struct run_task *first,
                                  struct xchg_header *header, struct xchg_reader **ret_rows);
/* Publishes the tasks' states. Fails if the reader has failed or is gone, or has begun an output that is lost. */
int coord_feed_update(struct coord_feed *f, const struct run *r);
/* Returns coord_streaming's rows. After a success, the feed drops the query's files on its nodes. */
uint64_t coord_feed_end(struct coord_feed *f, struct run *r, int rc);

#endif
