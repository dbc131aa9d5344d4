/* Inside engine/executor: a task's rows to where they go, and what the answer says of them.
 *
 * Thread: the task's. Each adds rows, bytes and its own lists to reply. */
#ifndef ROOST_ENGINE_DUCK_OUTPUT_H
#define ROOST_ENGINE_DUCK_OUTPUT_H

#include "engine/executor/task/task.h"

int duck_output_exchange(struct duck_task *t, const json_t *output, json_t *reply, struct err *err);
int duck_output_tablets(struct duck_task *t, const json_t *output, json_t *reply, struct err *err);
int duck_output_objects(struct duck_task *t, const json_t *output, json_t *reply, struct err *err);
/* Whether the output's statements may have parameters (db/parameters.h). DuckDB's COPY is prepared, so it may not. */
bool duck_output_takes_parameters(const json_t *output);

/* Sums rows and bytes of the list into the answer and hands it the list. */
void duck_output_total(json_t *reply, const char *name, json_t *list /* stolen */);
/* The limit of a Parquet row group in memory, where each thread may hold one. */
int64_t duck_row_group_bytes(const struct duck_task *t);
/* Verifies that the fragment is one whole SELECT, before it becomes a subquery. */
int duck_check_fragment(struct duck_task *t, struct err *err);
/* Replaces the fragment with one whose last column is the exchange partition of a distributed write.
 * route: {columns, distribution?, partitions?, lake? (as in the writers' OUTPUT), ordered (adds the column "ordinal"),
 * and writers:[the partition of each bucket] or slices (partitions for each partition of the table)}. */
int duck_route(struct duck_task *t, const json_t *route, int64_t partitions, struct err *err);

/* {path}: fields (formats/field.h) of an ORC file, instead of any rows. */
int duck_output_schema(struct duck_task *t, const json_t *output, json_t *reply, struct err *err);

#endif
