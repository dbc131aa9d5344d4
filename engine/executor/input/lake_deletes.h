/* The state of duck_lake_attach_deletes(), which lake_deletes.c shares with lake_lookups.c and lake_positions.c. */
#ifndef ROOST_ENGINE_EXECUTOR_INPUT_LAKE_DELETES_H
#define ROOST_ENGINE_EXECUTOR_INPUT_LAKE_DELETES_H

#include <pthread.h>

#include "engine/executor/input/lake_priv.h"

struct delete_file {
	const char *path;
	int64_t offset;
	uint64_t before; /* the sum of the ids of the earlier files of its list */
};

struct lack {
	size_t file, first; /* this data file lacks a list's files from `first` on */
};

struct list {
	const json_t *fields; /* NULL: positions */
	VEC(struct lack) lacks;
	size_t unread; /* the least `first` among those */
	bool has_vectors;
	bool is_shared; /* else it came with a data file */
	size_t n;
	struct delete_file files[]; /* and one more, for its sum */
};

struct span { /* a list from `first` to its end */
	struct list *list;
	size_t first, cached; /* so many files are in the cached bitmap */
};

struct included { /* a span as it was when a bitmap was built */
	uint64_t n, ids;
};

struct target { /* a data file */
	VEC(struct span) spans;
	struct scan_deletes *bitmap; /* being built; NULL: the cached one is current */
	uint64_t *firsts; /* the position of each row group, and then the number of rows */
	size_t n_groups, group;
};

struct place { /* of a delete file */
	const struct list *list;
	size_t at;
};

struct job {
	const struct duck_table *table;
	struct scan_part *parts;
	struct target *targets;
	struct map *lists;
	json_t *named; /* the data files that lack position deletes */
	pthread_mutex_t lock;
	const json_t *members;  /* of the running statement */
	VEC(struct place) read; /* its delete files */
};

void duck_lake_hide(struct target *t, uint64_t row);
bool duck_lake_applies(const struct target *t, struct place p);

/* Applies a list of equality deletes to the data files in which their keys can be looked up, and removes those files from the list's
 * `lacks`. */
int duck_lake_look_up(const struct job *j, struct list *l, struct err *err);
/* Applies the position deletes in j->read if they are few. After false, some may have been applied, and DuckDB must read them all. */
bool duck_lake_apply_few_positions(const struct job *j);

#endif
