/* Table functions over files that DuckDB cannot read itself. Each takes one JSON argument, {files:[{path, …}…], …}, and has the
 * columns of its reader followed by DUCK_LAKE_FILE and DUCK_LAKE_ROW. A thread reads whole files. Errors name the file's path. */
#ifndef ROOST_ENGINE_EXECUTOR_LAKE_LAKE_READER_H
#define ROOST_ENGINE_EXECUTOR_LAKE_LAKE_READER_H

#include "engine/executor/lake/lake.h"

#define DUCK_LAKE_FILE "__file" /* the index in files */
#define DUCK_LAKE_ROW "__row"   /* from 0 in each file */

struct duck_lake_reader {
	const char *name;
	/* The argument's `fields` (formats/field.h) are the columns. *ret is closed even after a failure. */
	int (*open)(const json_t *argument, const json_t *file, struct str bytes, void **ret,
	            struct err *err);
	/* One vector for each column, NULL if it is not needed. Returns the number of rows, 0 at the end, or an error. */
	int (*read)(void *state, const duckdb_vector *vectors, struct err *err);
	void (*close)(void *state);
};
extern const struct duck_lake_reader duck_orc_reader, duck_text_reader;

int duck_lake_map(const char *path, struct str *ret, struct err *err);
void duck_lake_unmap(struct str *bytes);

#endif
