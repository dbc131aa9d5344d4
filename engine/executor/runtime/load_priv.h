/* What load.c, which reads a file into a table, shares with load_judge.c, which says what is wrong with its rows. */
#ifndef ROOST_ENGINE_DUCK_LOAD_PRIV_H
#define ROOST_ENGINE_DUCK_LOAD_PRIV_H

#include "engine/executor/runtime/input.h"

/* The table that a file is read into; its columns are those of the input. */
#define DUCK_LOAD_TABLE "temp.main.\"__roost_load\""
/* The values of a row that did not convert, each "column's number:text" with \1 between; or NULL. Strict loads hold such rows back. */
#define DUCK_LOAD_BAD "\"__roost_bad\""

struct duck_load {
	struct duck_task *t;
	const json_t *input, *options;
	const struct duck_columns *columns;
	bool json, parquet, strict;
};

/* Fills t->load; too many bad rows are the statement's fault. Appends the condition of rows that are loaded. */
int duck_load_judge(const struct duck_load *l, const char *where, struct buf *loaded,
                    struct err *err);

#endif
