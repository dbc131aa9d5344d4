/* The files of an input as the parts of one scan, for Roost's own tables and external ones.
 *
 * A file joins the scan if it has a column map (scan/origin.h). SQL reads the rest.
 * Thread: the task's. Ownership: sources live until duck_task_close(). */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_PARTS_H
#define ROOST_ENGINE_EXECUTOR_INPUT_PARTS_H

#include "engine/common/exec/file.h"
#include "engine/executor/scan/source.h"
#include "engine/executor/task/task.h"

struct duck_footer {
	const char *path;
	struct scan_file *file; /* pinned, or NULL */
};

struct duck_table { /* an input that is being opened */
	struct duck_task *task;
	const json_t *input;
	const struct duck_columns *columns;
	struct exec_file *files;
	VEC(struct duck_footer) footers; /* The footers that were opened in advance. */
	size_t n_files;
	struct scan_source *source; /* of the files with a column map */
	size_t n_seen;              /* its first columns are those that the statement sees */
	struct buf rest;            /* a SELECT of the same from the other files; may be empty */
	uint64_t rest_rows;         /* an estimate */
};

/* Decodes the input's files. The caller releases the table, also on failure. */
int duck_table_init(struct duck_table *table, struct duck_task *t, const json_t *input,
                    const struct duck_columns *columns, struct err *err);
void duck_table_release(struct duck_table *table);
/* Adds a column of the input to the source. False: no scan returns its type. */
bool duck_table_add_column(struct duck_table *table, size_t column);
/* A statement that only counts rows still names one column, which the planner marks `unread`. True: it is that, and *ret is NULL's origin. */
bool duck_table_skips(const struct duck_table *table, size_t column, struct scan_origin *ret);
/* Adds a file to rest_rows. opened may be NULL. */
void duck_table_count_rest(struct duck_table *table, size_t file, const struct scan_file *opened);
/* Writes the SELECT of all files. Returns the source if that has all rows: a small rest is copied into it where a hint needs that. */
struct scan_source *duck_table_select(struct duck_table *table, struct buf *sql);

struct scan_source *duck_source_new(struct duck_task *t);
char *duck_source_table(const struct scan_source *s); /* its name in SQL, malloc'd */
/* Adds a column with the type that the file has, unless the source has it. */
int duck_source_add_stored(struct scan_source *s, const struct scan_file *file, const char *name,
                           struct err *err);
/* Sets part->file, and counts it as read by the task. */
int duck_part_open(struct duck_task *t, const char *path, struct scan_part *part, struct err *err);
/* The same of a segment or a Parquet file. One that the scan cannot open is left to DuckDB, which reads it or says why not. */
int duck_part_try(struct duck_task *t, const struct exec_file *file, struct scan_part *part,
                  struct err *err);
/* Whether the scan can read this stored column. */
bool duck_part_has(const struct scan_part *part, const char *column);
/* Counts a file that DuckDB reads. */
int duck_count_file(struct duck_task *t, const char *path, struct err *err);

/* constant.c: evaluates a deterministic expression of the column's type, once for the process. False: that failed. */
bool duck_constant(struct duck_task *t, const char *sql, const struct scan_column *column,
                   struct scan_origin *ret);

#endif
