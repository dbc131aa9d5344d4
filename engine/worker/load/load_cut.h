/* Where a row of a Stream Load's body ends, so that a large body can be read in slices.
 *
 * Thread: one a body. CSV rows end where the executor's parser ends them. Rows below a json_root are never cut. */
#ifndef ROOST_ENGINE_NODE_LOAD_CUT_H
#define ROOST_ENGINE_NODE_LOAD_CUT_H

#include <stdbool.h>
#include <stddef.h>
#include <sys/types.h>

#include "engine/common/formats/csv.h"

enum node_cut_kind {
	NODE_CUT_NEVER,
	NODE_CUT_ANYWHERE, /* packed */
	NODE_CUT_LINES,
	NODE_CUT_CSV,
	NODE_CUT_OBJECTS,
	NODE_CUT_LIST
};

struct node_cut { /* { .kind = NODE_CUT_ANYWHERE, .head = "", .tail = "" } for what is no text */
	enum node_cut_kind kind;
	struct csv_dialect csv;
	/* What a slice but the first begins with, a slice but the last ends with, and the bytes between two that are left out. */
	const char *head, *tail;
	size_t skip;
	/* Of the bytes so far: */
	int state;
	size_t depth;
	bool in_array; /* the outermost JSON value */
	struct csv_scan scan;
};

/* options: as the executor's INPUT "file" has them; json: the format. */
void node_cut_init(struct node_cut *c, bool json, const json_t *options);
/* The next bytes: where among them the last row ends that does; -1: none does. */
ssize_t node_cut_next(struct node_cut *c, const char *p, size_t len);

#endif
