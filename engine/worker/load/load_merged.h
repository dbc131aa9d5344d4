/* Stream Loads with enable_merge_commit. Small loads with equal options within merge_commit_interval_ms share one transaction and
 * its rowsets. All return when their rows are visible; if one has rows that its headers do not allow, none is loaded.
 *
 * Thread: the server's for heads and bodies; one of the pool's for each transaction, from its begin to its answers. */
#ifndef ROOST_ENGINE_NODE_LOAD_MERGED_H
#define ROOST_ENGINE_NODE_LOAD_MERGED_H

#include <stddef.h>

#include "lib/base/err.h"

struct node;
struct node_load;
struct node_merged;

struct node_merged *node_merged_new(struct node *n);
/* Waits for what runs. */
void node_merged_free(struct node_merged *m);

struct node_member; /* one of the loads */
/* Holds the body of l's request until somebody has begun for it. NULL: too many run. */
struct node_member *node_merged_join(struct node_merged *m, const struct node_load *l);
int node_member_chunk(struct node_member *m, struct node_merged *merged, const char *data,
                      size_t len, struct err *err);
/* Its body is whole: its request is answered with the others'. */
void node_member_end(struct node_member *m, struct node_merged *merged);
/* Last of all, also when its connection broke. */
void node_member_free(struct node_member *m, struct node_merged *merged);

#endif
