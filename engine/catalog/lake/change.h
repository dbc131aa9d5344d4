/* DELETE, UPDATE and MERGE on an Iceberg table: one snapshot with position delete files and new data files.
 *
 * The statement reads one snapshot. Each attempt to commit first checks that it would have read the same files in the current one.
 * Thread: the statement's. Errors: as in lake.h. */
#pragma once

#include "engine/catalog/lake/lake.h"

/* Of a table that the statement reads: lake_files() remembers its test, for the validation. */
void lake_watch(struct lake_table *t);
/* The same. Each file also gets a description of its own, with the "path" that its manifest has. */
void lake_watch_target(struct lake_table *t);
/* Tells a target that no row in the partition of this file is needed, although the test lets it pass. Other tables ignore that. */
void lake_watch_exclude(struct lake_table *t, const json_t *object);
/* Whether both are the same snapshot of one table, under any names. */
bool lake_is_same_snapshot(const struct lake_table *a, const struct lake_table *b);

/* rpc.h's OUTPUT for the new rows. verb: "delete", "update" or "merge". -ENOTSUP: the table does not allow that. */
int lake_change_output(struct lake_table *t, const char *verb, json_t **ret);

struct lake_change {
	const struct lake_table *table;
	const char *verb;
	const json_t *output;                 /* with its data_files */
	const json_t *objects;                /* that the workers have written */
	const struct lake_table *target;      /* as the query has opened it */
	VEC(const struct lake_table *) reads; /* the query's other watched tables */
};
enum {
	LAKE_CONFLICT = 1
}; /* nothing was committed, the objects are deleted, and m->err says why */
/* -EINPROGRESS: the outcome is unknown. */
int lake_change_commit(const struct lake_change *c);
/* Spreads the next attempts of statements that conflict with each other. */
void lake_change_pause(unsigned conflicts);
