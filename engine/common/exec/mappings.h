/* The number of an executor's memory mappings. Only the executor may read them, so it adds the number to a reply once a second.
 * Thread: any. */
#ifndef ROOST_ENGINE_EXEC_MAPPINGS_H
#define ROOST_ENGINE_EXEC_MAPPINGS_H

#include "engine/common/exec/exec.h"

#define EXEC_MAPPINGS "mappings"

/* Returns the child's number of memory mappings, or 0 until it has reported them. */
int64_t exec_mappings(struct exec *e);

#endif
