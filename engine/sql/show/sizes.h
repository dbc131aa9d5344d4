/* The row count, average row length and size that two listings of tables share. */
#ifndef ROOST_ENGINE_SQL_SHOW_SIZES_H
#define ROOST_ENGINE_SQL_SHOW_SIZES_H

#include "engine/sql/session/run.h"

/* NULL gives zeros. */
void sql_rows_add_sizes(struct sql_rows *rows, const struct meta_table *t);

#endif
