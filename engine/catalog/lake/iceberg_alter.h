/* Changes of an Iceberg table's columns, properties and name, and TRUNCATE.
 *
 * Thread: the statement's. Errors: lake.h's; -EINPROGRESS: it is not known whether the change was committed. */
#pragma once

#include "engine/catalog/lake/lake.h"

/* Applies the steps in one commit, to the table as it is by then.
 * steps: alter_table's add, drop, rename, modify, comment and set (catalog/state/command.h).
 * pinned: [{id, by, promotable, renamable}…], the columns that cannot be dropped. `by` names their user. */
int lake_alter(struct lake_table *t, const json_t *steps, const json_t *pinned);

/* Checks the preconditions of lake_rename(). Fails with -EEXIST if the name is in use. */
int lake_check_rename(struct lake_table *t, const char *to);
/* With `only_unchanged`, it returns LAKE_CONFLICT if the table has had a commit since it was opened. */
int lake_rename(struct lake_table *t, const char *to, bool only_unchanged);

/* iceberg_append.c: commits a snapshot without files. */
int lake_truncate(struct lake_table *t);
