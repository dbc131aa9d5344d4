/* The files of a partial or conditional load, as a table that a query can read. Thread: any, under the catalog's read lock. */
#pragma once

#include "engine/sql/session/query.h"

struct sql_loaded {
	/* The loaded columns, [name…]. With `op`, the column __op follows them. */
	const json_t *columns;
	const json_t *pieces; /* The rowsets or objects of load/commit. */
	const char *version;  /* The condition, if it also applies to deletes; else NULL. */
	bool op;
};

/* The `copy` of a sql_source whose argument is a sql_loaded. */
struct plan_table *sql_loaded_table(const struct meta_table *t, const void *arg);
