/* A data file of a task's input, as the worker describes it to the executor (request.h).
 *
 * Thread: plain values. Ownership: strings and JSON are borrowed, from the message or from whoever fills the struct. */
#ifndef ROOST_ENGINE_COMMON_EXEC_FILE_H
#define ROOST_ENGINE_COMMON_EXEC_FILE_H

#include <stdbool.h>
#include <stdint.h>

#include <jansson.h>

#include "lib/base/err.h"

struct exec_file {
	const char *path;
	bool is_segment;
	int64_t rows;   /* by the table's metadata, without those that `vectors` hide */
	json_t *stored; /* [name…] of all its columns, if one hides a virtual column of DuckDB */

	/* Of Roost's own tables. */
	const char *form;          /* a key of the input's forms; NULL: it has today's columns */
	int64_t tablet, partition; /* only files that agree in both can share a key */
	int64_t bucket;            /* -1: it has rows of any */
	int64_t write;             /* files with the same one share no key; 0: not known */
	int64_t number;            /* in RPC_ROW_ID; 0: none */
	bool has_tombstones;       /* a column __op is 1 where a row deletes its key */
	json_t *vectors;           /* [path…] of its delete vectors */
	int64_t deleted;           /* the rows that those hide */
	json_t *keep;              /* [bucket…] that the task reads; NULL: all */

	/* Of external tables. */
	const char *shown;    /* its name in messages */
	const char *uri;      /* its name in position deletes */
	json_t *format;       /* rpc.h's FORMAT; NULL: Parquet */
	json_t *fields;       /* its FIELDs that are read; of equality deletes, those compared */
	json_t *values;       /* {column: text or null}, for columns that it lacks */
	json_t *records;      /* [{column: value}…] in place of a file */
	json_t *delete_files; /* [file…] that only it lists */
	json_t *delete_lists; /* {name: n}: the last n files of these lists of its input (delete_lists.h) */
	int64_t offset; /* of a deletion vector in its Puffin file; -1: it is none */
};

/* clang-format off */
#define EXEC_FILE_INIT { .bucket = -1, .offset = -1 }
/* clang-format on */

/* An object without the fields that have their initial values, or only the path. */
json_t *exec_file_encode(const struct exec_file *file);
/* -EINVAL: an unknown key, a value of another type, or no path. */
int exec_file_decode(json_t *json, struct exec_file *ret, struct err *err);

#endif
