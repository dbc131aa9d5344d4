/* Applies the disk budget (store/budget.h). It measures the file systems, because executors and other programs write there too.
 *
 * Thread: safe; it has one of its own. */
#ifndef ROOST_ENGINE_NODE_DISK_H
#define ROOST_ENGINE_NODE_DISK_H

#include "engine/worker/node/node_priv.h"

/* After the node's stores and executors are open. */
int node_disk_start(struct node *n, struct node_disk **ret, struct err *err);
void node_disk_stop(struct node_disk *d); /* NULL is allowed */

/* Between these calls, the scratch files of a write to a local table count as table data. */
void node_disk_write_begin(const struct node_ctx *c);
void node_disk_write_end(const struct node_ctx *c);
/* For the heartbeat: {stored, disks:[{id, data:bool, avail, temporary}…], SHORTAGE?, demand:{ts, bytes, room, SHORTAGE}?}.
 * stored: the bytes of rowsets. id: equal for workers that share a file system. temporary: this worker's cache, queries' files and deleted rowsets there.
 * SHORTAGE is limit, capacity and lacks: the bytes of rowsets to keep, those that would fill the disks, and the further capacity that would end it.
 * demand: a write needs `bytes` more than `room`. The FE meets it once, because its limit leaves out that write's own rowsets.
 * Workers before 0.4.1 send no stored, disks, capacity or lacks. */
json_t *node_disk_report(struct node_disk *d);

/* Appends what uses the space to a message. It does not wait for the disk. */
void node_disk_describe(struct node_disk *d, char message[ERR_MSG_MAX]);
/* The same for a write that the disk has just refused. One of rowsets also makes a demand. */
void node_disk_refused(struct node_disk *d, bool rowsets, char message[ERR_MSG_MAX]);

/* tasks.c: cancels the task of a query that has the most files here, if they take at least so many bytes. */
void node_tasks_cancel_largest(struct node_tasks *t, int64_t bytes);

#endif
