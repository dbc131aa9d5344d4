/* Finds a task's stubs (common/exec/stream.h) by inode.
 *
 * After a commit, a task reads a few new files among thousands that are in memory. So the process remembers the inodes of paths, and
 * checks only the one that matches. If that fails, it checks them all.
 * Thread: one at a time for an index. Ownership: it borrows the paths; a stub lives until the index is released. */
#ifndef ROOST_ENGINE_EXECUTOR_SCAN_STUB_INDEX_H
#define ROOST_ENGINE_EXECUTOR_SCAN_STUB_INDEX_H

#include <sys/types.h>

#include "lib/data/json.h"

struct scan_stub {
	dev_t device;
	ino_t inode;
	const char *path;
	uint32_t number;
	bool uncached, is_checked;
};

struct scan_stub_index {
	const json_t *stream; /* of the request */
	struct scan_stubs {
		struct scan_stub *v; /* by inode; NULL until first needed */
		size_t n;
	} remembered, checked;
};

/* NULL: the task has no stub with the key's device and inode. */
const struct scan_stub *scan_stub_find(struct scan_stub_index *index, const struct scan_stub *key);
void scan_stub_index_release(struct scan_stub_index *index);

#endif
