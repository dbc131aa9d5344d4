/* Rows that are derived from those of a SHOW or of a system table. Thread: one owner. */
#ifndef ROOST_ENGINE_SHOW_PROJECT_H
#define ROOST_ENGINE_SHOW_PROJECT_H

#include <jansson.h>

#include "engine/sql/result/rows.h"

/* Appends a cell for each item of a comma-separated list: a column of that row, a constant after a quote, or nothing for NULL. */
void sql_project_row(struct sql_rows *to, const struct sql_rows *from, size_t row,
                     const char *items);
void sql_project(struct sql_rows *to, const struct sql_rows *from,
                 const char *items); /* each row */
/* The same from the strings and integers of an object; NULL for one that is absent. */
void sql_project_json(struct sql_rows *to, const json_t *from, const char *items);
/* Adds columns: "NAME[:l][=item],…". */
void sql_project_more(struct sql_rows *rows, const char *columns);
const char *sql_project_cell(const struct sql_rows *rows, size_t row, const char *column);

#endif
