/* What a materialized view holds, and queries answered from it.
 *
 * A view's rows come in units, each made of some partitions of its largest table (the fact) and replaced alone. A unit's bookmark is
 * a property of the view that is committed with the rows: {of: digest of the query and the other tables, all: digest of the pieces,
 * read: [their ids], rows: [the view's own pieces], uuids: digest of its Iceberg tables' UUIDs, which 0.3.4 omits,
 * versions: the sum of plan_file_version() of all files that were read, which 0.4.0 omits,
 * inlined: hash of the logical views and functions that its query used, if any,
 * merged: true if views were merged into its query, which gives it a fact and prunes other files}.
 * Pieces never change, so nothing has to invalidate a bookmark.
 * Thread: one owner. Limits: of a unit with over REWRITE_RANGES_MAX pieces it is known only whether it is fresh. */
#ifndef ROOST_ENGINE_REWRITE_REWRITE_H
#define ROOST_ENGINE_REWRITE_REWRITE_H

#include "engine/planner/query/query.h"
#include "lib/base/vec.h"

#define REWRITE_REFRESH_STATE "roost.mv_bookmark." /* and the unit's key */
enum { REWRITE_RANGES_MAX = 4096 };

struct rewrite_unit {
	char key[24]; /* "": the first, which also has all rows that no other claims */
	enum { REWRITE_STALE, REWRITE_BEHIND /* pieces were only added */, REWRITE_FRESH } state;
	json_t *pieces; /* {id: whether the view has it} */
	json_t *rows;   /* {name: true} */
	uint64_t all, versions;
	int64_t fact_rows;
	VEC(int64_t) partitions; /* of the fact */
	json_t *written;         /* NULL unless it is in the batch: [name…] of its new files */
};

struct rewrite_view {
	struct plan_query *def; /* its query, bound to the tables as they are now */
	/* The tree of `def` as queries bind it, folded and merged, or NULL. */
	json_t *folded;
	bool merged;      /* A copy of def->merged, which outlives `def` in a refresh. */
	uint64_t inlined; /* The hash of the views and functions that `def` uses. */
	struct plan_table *stored;
	json_t *properties;
	struct stats *stats; /* or NULL */
	bool unsteady;       /* equal tables may give it other rows */
	/* rewrite_compare()'s: */
	const char *why;        /* it answers no query; or NULL */
	struct plan_scan *fact; /* or NULL */
	json_int_t of, uuids;
	uint64_t versions; /* of the tables other than the fact */
	VEC(struct rewrite_unit) units;
	json_t *batch;     /* rewrite_batch_choose()'s: {label: index of a unit} */
	json_t *labelling; /* and how it reads the label of a data file */
	size_t due;        /* units that are not fresh */
	int64_t tail_rows; /* of the fact, that it lacks */
};
void rewrite_compare(struct rewrite_view *v);
/* Returns whether a view was last refreshed from its query without merging, as every release before 0.4.4 did. */
bool rewrite_has_unmerged_state(json_t *properties);
/* Returns whether some rows may come from an earlier definition of a logical view or function. */
bool rewrite_is_redefined(const struct rewrite_view *v);
void rewrite_view_clear(struct rewrite_view *v);
/* Leaves in the fact what the units of the batch (without one: all) lack, and in `stored` what of them is still right. */
void rewrite_narrow(struct rewrite_view *v);
/* The properties to set once the units of the batch are their written files; null: it goes. */
json_t *rewrite_refresh_state(const struct rewrite_view *v);

/* batch.c. Chooses at most `most` units for one step of a refresh: `first`, and others of pending {key: true}.
 * It may add partition columns to the writer's `output`, whose values rewrite_batch_assign() removes from the files. */
void rewrite_batch_choose(struct rewrite_view *v, struct rewrite_unit *first, const json_t *pending,
                          size_t most, json_t *output);
/* Adds each of the step's data files to `written` of its unit. False: a file's unit is unknown, so they must be refreshed one by one. */
bool rewrite_batch_assign(struct rewrite_view *v, const json_t *data_files);

/* {name: true} of a view's files that are in the same unit as this one. */
json_t *rewrite_unit_files(json_t *properties, const char *file);
/* The properties to set when the files `made` take the rows of `gone`, which are of one unit; both are arrays of names. Or NULL. */
json_t *rewrite_files_replaced(json_t *properties, const json_t *gone, json_t *made);

struct rewrite_match {
	json_t *select; /* of the query */
	json_t *made, *others,
		*conjuncts; /* what it becomes, without FROM and WHERE; those beside the view */
	int64_t rows;       /* that it reads without the view */
	bool tail;
};
/* NULL, or why the view answers no SELECT of q. tail: together with the rows that it lacks. */
const char *rewrite_match(const struct plan_query *q, const struct rewrite_view *v, bool tail,
                          struct rewrite_match *ret);
void rewrite_match_clear(struct rewrite_match *m);
/* q takes the view's tables. Those that it no longer scans stay in it, since the answer depends on their versions. */
void rewrite_apply(struct plan_query *q, struct rewrite_view *v, const struct rewrite_match *m);

#endif
