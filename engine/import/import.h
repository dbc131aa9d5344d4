/* Loads CSV, JSON, Parquet and .xlsx files into a table, which it creates with inferred types if necessary.
 *
 * Thread: each call is independent. Memory does not grow with the input; pipes and compressed files are copied to a temporary file. */
#ifndef ROOST_ENGINE_IMPORT_IMPORT_H
#define ROOST_ENGINE_IMPORT_IMPORT_H

#include "lib/data/json.h"

/* The doubts that --accept settles, in the order of its words. */
enum {
	IMPORT_ACCEPT_ROWS = 1,
	IMPORT_ACCEPT_EMPTY = 2,
	IMPORT_ACCEPT_MISSING_COLUMNS = 4,
	IMPORT_ACCEPT_REPEATED_KEYS = 8,
	IMPORT_ACCEPT_REPEATED_FILE = 16,
};

struct import_options { /* zero: detect */
	const char *encoding, *strings, *types, *sheet, *omit;
	char separator;
	unsigned excluded; /* readings that --decimal and --date-order rule out */
	unsigned accepted;
	bool has_skip, has_header, unquoted, backslash, ragged;
	bool replace, widen, round;
	size_t skip, header;
	enum {
		IMPORT_TOTALS_ASK,
		IMPORT_TOTALS_SKIP,
		IMPORT_TOTALS_KEEP,
		IMPORT_TOTALS_FORCE
	} totals;
};
enum { IMPORT_VALUED_OPTIONS = 14, IMPORT_OPTIONS = 18 }; /* the later ones are flags */
extern const char *const import_option_names[IMPORT_OPTIONS];
/* Borrows value. That of a flag is NULL, "true" or "false". */
int import_option_set(struct import_options *o, const char *name, const char *value,
                      struct err *err);

struct import_file {
	const char *name;
	int fd; /* borrowed */
};

struct import_job {
	const struct import_file *files;
	size_t n_files;
	struct import_options options;
	const char *db, *table;
	const char *temp_dir;
	int64_t temp_max; /* bytes of one temporary file */
	size_t row_max;   /* bytes; 0: 64 MiB */
	json_t *sheets;   /* optional: receives the names of a workbook's sheets */
	json_t *preview; /* optional: receives an array of column names, and one for each of the first rows */
	bool dry_run; /* only reports; needs no host, and without sql assumes a new table */

	const char *host, *user, *password; /* for Stream Load at an FE or a worker */
	int port;
	const char *ca_file,
		*server_name; /* optional: TLS, and a name to verify in place of host */
	/* *ret_rows: an array of arrays. */
	int (*sql)(void *arg, const char *statement, json_t **ret_rows, struct err *err);
	void (*report)(void *arg, const char *text); /* formats, schema, problems, control totals */
	/* total is 0 if unknown. Returning false cancels the job with -ECANCELED. */
	bool (*progress)(void *arg, const char *phase, int64_t bytes, int64_t total);
	void *arg;
};

/* On failure, drops the table and database if it created them. Columns that it widened stay so. */
int import_run(const struct import_job *job, int64_t *ret_rows, struct err *err);

#endif
