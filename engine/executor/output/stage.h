/* The rows that a task writes, cast to the table's columns and grouped by bucket and partition.
 *
 * Thread: the task's; an open stage may be read by others, each through a connection of its own. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_STAGE_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_STAGE_H

#include "engine/executor/task/task.h"

struct duck_stage {
	struct duck_task *t;
	const json_t *output;
	const struct duck_columns *columns;
	char db[32];    /* in memory: a temporary table would be one connection's alone */
	json_t *pieces; /* [[bucket, rows, partition, bounds]…] */
};

/* SELECT the target's rows as they come. It needs no open stage. */
void duck_stage_rows(const struct duck_stage *s, struct buf *sql);
/* The same, with two more columns: the bucket and the partition. */
int duck_stage_select(const struct duck_stage *s, int64_t buckets, bool sorted, struct buf *sql,
                      struct err *err);

/* s has t, output and columns. It is to be closed after a failure, too. */
int duck_stage_open(struct duck_stage *s, int64_t buckets, struct err *err);
void duck_stage_close(struct duck_stage *s);
/* SELECT the rows of one piece. */
void duck_stage_piece(const struct duck_stage *s, const json_t *piece, struct buf *sql);
/* What an answer says of a piece beside its size. */
void duck_stage_describe(const json_t *piece, json_t *answer);

/* rowsets.c, while some node cannot read segments: a DuckDB file of each piece, as the answer lists them; after a failure none is left. */
int duck_stage_rowsets(const struct duck_stage *s, json_t **ret_list, struct err *err);
/* Appends "SELECT * REPLACE (the generated columns) FROM ", or nothing and returns false. */
bool duck_stage_generated(const json_t *described, const struct duck_columns *columns,
                          struct buf *sql);

/* segments_write.c: the files of output "tablets", as the answer lists them. */
int duck_segments_write(const struct duck_stage *s, int64_t buckets, json_t **ret_list,
                        struct err *err);
/* The same memtable for other files. rows: of duck_stage_select(). */
struct memtable_drain;
int duck_stage_drain(const struct duck_stage *s, const struct buf *rows,
                     const struct memtable_drain *to, struct err *err);

#endif
