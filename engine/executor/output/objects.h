/* The Parquet files of output "objects" (engine/common/exec/request.h).
 *
 * Thread: the task's; duck_objects_copy() may run on another, with a session of its own. It appends the answer's entries to `list`,
 * and after a failure the caller deletes the files in it. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_OBJECTS_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_OBJECTS_H

#include "engine/executor/output/stage.h"

struct duck_copy {
	const struct duck_stage *stage;
	struct duck_session *session;
	const struct buf *rows; /* a SELECT */
	const char *infix;      /* of the files' names; unique among concurrent copies */
	json_t *fields;         /* of each entry, beside its path and size */
	bool in_order;          /* one file, with the rows in the order of the SELECT */
	int64_t group_rows;     /* at most so many in a row group; 0: the default */
};
int64_t duck_rows_per_object(const json_t *output);
int duck_objects_copy(const struct duck_copy *c, json_t *list, struct err *err);

#endif
