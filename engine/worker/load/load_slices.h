/* Writes a body as files of whole rows, each about so large, so that no step of a load sees all of it.
 *
 * Thread: one at a time. The files are their taker's. */
#ifndef ROOST_ENGINE_NODE_LOAD_SLICES_H
#define ROOST_ENGINE_NODE_LOAD_SLICES_H

#include <stdint.h>

#include "engine/worker/load/load_cut.h"
#include "lib/base/err.h"
#include "lib/base/mem.h"

struct node_slice {
	char *path;
	int64_t bytes;
	bool first; /* of its body, so that headers are there */
};
/* One that is full. */
typedef int (*node_slice_take)(void *arg, struct node_slice slice /* taken over */,
                               struct err *err);

struct node_slices;
/* In dir, with names that begin with name; cut: from its first byte on. */
struct node_slices *node_slices_new(const char *dir, const char *name, const struct node_cut *cut,
                                    int64_t most, node_slice_take take, void *arg);
void node_slices_free(struct node_slices *s);
int node_slices_add(struct node_slices *s, const char *data, size_t len, struct err *err);
/* The last of them, which may be empty. */
int node_slices_end(struct node_slices *s, struct node_slice *ret, struct err *err);

DEFINE_CLEANUP(struct node_slices, node_slices_free)

#endif
