/* Objects of an unload, or of a table without a sort key, buckets or partitions, if duck_objects_are_flat(). Each of the statement's
 * threads encodes row groups of its own rows. Their remainders are joined, so the sizes of row groups do not depend on timing.
 *
 * Thread: the task's. The answer's entries are appended to `list`; after a failure the caller deletes the files in it. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_UNSORTED_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_UNSORTED_H

#include "engine/executor/output/stage.h"

struct duck_file_limits {
	size_t group_rows;
	size_t groups, bytes; /* A file ends with the row group that reaches either limit. */
};
int duck_unsorted_objects(const struct duck_stage *s, struct duck_file_limits limits, json_t *list,
                          struct err *err);

#endif
