/* DELETE, UPDATE and MERGE on an Iceberg table: one snapshot with position delete files and new data files.
 *
 * The statement reads one snapshot. Each attempt to commit first checks that it would have read the same files in the current one.
 * Thread: the statement's. Errors: as in lake.h. */
#pragma once

#include "engine/catalog/lake/lake.h"

/* Forgets the table, unless the next lake_open() will confirm its version anyway. m is the table's metastore. */
void lake_forget_unless_confirmed(struct lake *l, const struct metastore *m, int64_t id);
/* Watches a table that the statement reads: lake_files() then records its test for the validation at commit. */
void lake_watch(struct lake_table *t);
/* Watches the statement's target table. Each file also gets its own description, with the "path" from its manifest. */
void lake_watch_target(struct lake_table *t);
/* Records that no row in this file's partition is needed, although it passes the test. The call affects only a target table. */
void lake_watch_exclude(struct lake_table *t, const json_t *object);
/* Returns whether a and b are the same snapshot of one table, under any names. */
bool lake_is_same_snapshot(const struct lake_table *a, const struct lake_table *b);

/* Builds the OUTPUT (rpc.h) for the new rows. `verb` is "delete", "update" or "merge". Fails with -ENOTSUP if the table does not allow it. */
int lake_change_output(struct lake_table *t, const char *verb, json_t **ret);

struct lake_change {
	const struct lake_table *table;
	const char *verb;
	const json_t *output;                 /* The OUTPUT, with its data_files. */
	const json_t *objects;                /* The objects that the workers have written. */
	const struct lake_table *target;      /* The target table as the query opened it. */
	VEC(const struct lake_table *) reads; /* the query's other watched tables */
};
enum {
	LAKE_CONFLICT = 1
}; /* nothing was committed, the objects are deleted, and m->err says why */
/* Commits the change. Returns LAKE_CONFLICT after a conflict, or -EINPROGRESS if the outcome is unknown. */
int lake_change_commit(const struct lake_change *c);
/* Sleeps before a retry, so that conflicting statements do not retry at the same time. */
void lake_change_pause(unsigned conflicts);
