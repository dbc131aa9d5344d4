/* A log file that rotates: PATH becomes PATH.1, PATH.1 becomes PATH.2, and the oldest files are deleted.
 *
 * Thread: safe; one process writes a path. Nothing here logs. */
#ifndef ROOST_BASE_ROLLING_H
#define ROOST_BASE_ROLLING_H

#include <stdbool.h>
#include <stdint.h>

#include "lib/base/err.h"
#include "lib/base/str.h"

struct rolling_limits {
	int64_t file_bytes;
	int files; /* including the current one; small daily files count by their size */
	/* Also rotates each day (UTC), and deletes files whose last line is older. 0: no limit. */
	int64_t max_age_ms;
	int volume_percent; /* of the file system, for all files together; 0: no limit */
	unsigned mode;
	bool is_stderr; /* standard output and standard error follow the current file */
};

struct rolling;

int rolling_open(const char *path, const struct rolling_limits *limits, struct rolling **ret,
                 struct err *err);
void rolling_close(struct rolling *r); /* NULL is allowed */
void rolling_resize(struct rolling *r, int64_t file_bytes, int files);
/* Appends all of the line, or nothing. */
int rolling_write(struct rolling *r, struct str line, struct err *err);
/* Applies the limits to a log that gets no lines. */
void rolling_expire(struct rolling *r);
/* The files that the size limits have deleted before max_age_ms, since the last call. */
unsigned rolling_take_evicted(struct rolling *r);

#endif
