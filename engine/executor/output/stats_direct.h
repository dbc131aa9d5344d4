/* Computes the statistics and the sample of all rows of a file without DuckDB. That spares a small file the planning of four
 * statements, and a large one most of its strings, since pages have dictionaries.
 *
 * The hashes and the texts of the bounds are DuckDB's, so the results merge with those of stats.c. Thread: the task's. */
#ifndef ROOST_ENGINE_EXECUTOR_OUTPUT_STATS_DIRECT_H
#define ROOST_ENGINE_EXECUTOR_OUTPUT_STATS_DIRECT_H

#include <jansson.h>

#include "engine/executor/scan/source.h"
#include "engine/executor/types/types.h"

enum {
	DUCK_STATS_STRING_MAX = 1024
}; /* The number of characters that a sample keeps of a string. */
enum { DUCK_STATS_DECLINED = 1 };

struct duck_stats_request {
	struct scan_source *source; /* It begins with `columns`, and has all of the file's units. */
	const struct duck_columns *columns;
	const char *sample_path;
	bool has_bounds;
};

/* Sets nulls, ndv, min and max in each item of `described`, and writes the sample. Returns DUCK_STATS_DECLINED, and changes nothing, if
 * the file has a type or a value that only DuckDB can describe, or rows too wide for a whole sample. */
int duck_stats_direct(const struct duck_stats_request *request, json_t *described, struct err *err);

#endif
