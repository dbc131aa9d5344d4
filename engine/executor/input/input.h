/* Inside engine/executor: the inputs of a task become tables with the names that its fragment uses.
 *
 * Thread: the task's. */
#ifndef ROOST_ENGINE_DUCK_INPUT_H
#define ROOST_ENGINE_DUCK_INPUT_H

#include "engine/common/exec/file.h"
#include "engine/executor/task/task.h"

int duck_input(struct duck_task *t, const json_t *input, struct err *err);
/* rpc.h's FORMs of a file's columns, or NULL. */
const json_t *duck_file_forms(const json_t *input, const struct exec_file *file);
/* Whether a FORM has the input's column ({name, type}) as it is. */
bool duck_is_unchanged(const json_t *form, const json_t *column);
/* Column i of a file that has these forms, as the input has it. */
void duck_file_value(struct buf *sql, const struct duck_columns *columns, size_t i,
                     const json_t *forms);
/* After the inputs: a fragment that wants the first rows of a large one is told where they end. */
int duck_top(struct duck_task *t, struct err *err);
/* kind "file": see load.h. */
int duck_input_file(struct duck_task *t, const json_t *input, const struct duck_columns *columns,
                    struct err *err);
/* SELECT CAST("name" AS type) AS "name", … of the first n columns. */
void duck_select_list(struct buf *sql, const struct duck_columns *columns, size_t n,
                      const json_t *forms);

/* Appends a SELECT list with the input's `select`, from files of these forms. source, if any, supplies the paths that it has. */
void duck_select_paths(struct buf *sql, const json_t *input, const struct duck_columns *columns,
                       const json_t *forms, const struct scan_source *source);

#endif
