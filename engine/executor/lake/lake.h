/* Files of external tables as SQL: read as the table has its columns now, and written as Iceberg wants them.
 *
 * Thread: the task's. Types of FIELDs (formats/field.h) are parsed before they enter a statement, like all others. */
#ifndef ROOST_ENGINE_EXECUTOR_LAKE_LAKE_H
#define ROOST_ENGINE_EXECUTOR_LAKE_LAKE_H

#include "engine/executor/task/task.h"

/* An input of the kind "lake". */
struct duck_table;
int duck_lake_open(struct duck_table *table, struct err *err);

/* A subquery with all columns of one ORC file, their times converted as a table's are. */
int duck_lake_orc_file(const char *path, const json_t *zone, struct buf *sql, struct err *err);

/* lake_error.c: after a task has failed, adds the file and row group that caused it to err, if one did. */
void duck_lake_blame(struct duck_task *t, const json_t *inputs, struct err *err);

/* lake_value.c: the table's `field` made of the expression `from`; malloc'd. Of a `wide` column, `from` is the bytes.
 * A nested one is exact only if it is `decoded`, or if its stored FIELD has their expression as `bytes_sql`, with one
 * list for each list or map around it. */
struct duck_lake_source {
	const json_t *zone;   /* the session's: a name, or seconds east of UTC */
	const json_t *stored; /* the FIELD in the file; NULL: from is text, or JSON */
	const json_t *format; /* serde.h's; NULL: the text is from the table's metadata */
	bool json;
	bool quoted;    /* by types_json_quote() */
	bool exact;     /* a value that the field's type would round is an error */
	bool decoded;   /* by the scan, which itself obeys the trust in statistics */
	bool only_wide; /* leaves with `bytes_sql` become their text, and nothing else is converted */
	bool unparsed; /* The result is the first text in `from` that is no value of its type, or NULL. */
	int depth;
};
char *duck_lake_value(const json_t *field, const char *from, struct duck_lake_source source);
enum duck_lake_conversion { /* what duck_lake_value() does with a decoded column of a file */
	                    DUCK_LAKE_CAST,
	                    DUCK_LAKE_LOCALIZE, /* and a shift from UTC to the session's zone */
	                    DUCK_LAKE_COMPUTE,  /* anything else */
};
enum duck_lake_conversion duck_lake_conversion(const json_t *field, const json_t *stored);
/* The declared type of the field, or of a part of it, that cannot be read; else NULL. */
const char *duck_lake_unsupported(const json_t *field);
/* Where a file lacks the field: its default, or NULL. */
char *duck_lake_absent(const json_t *field, struct duck_lake_source source);
char *duck_lake_member(const char *object, const char *name, const json_t *format); /* of JSON */
char *duck_lake_cast(const char *how, const char *from, const json_t *field);
char *duck_lake_zoned(const char *from, const json_t *zone, bool to_utc);
/* The same value, but DuckDB neither applies a filter on it to a file's statistics nor draws conclusions from them. */
char *duck_lake_opaque(const char *from);
/* The value of a stored FIELD, opaque unless its statistics can be trusted. */
char *duck_lake_guarded(const json_t *stored, const char *from);
/* The exact text of a `wide` FIELD, from its bytes. */
char *duck_lake_wide(const json_t *stored, const char *bytes);
/* Fails the statement. DuckDB has rounded a `wide` FIELD inside a nested value. */
#define DUCK_LAKE_NESTED_WIDE                                                                      \
	"error('cannot read a DECIMAL of more than 38 digits inside an ARRAY, MAP or STRUCT of a " \
	"Parquet file')"
char *duck_quoted(const char *text, char quote);

/* lake_write.c, by an output's "lake": the columns as files have them; a row's partition as a JSON array; COPY's option. */
void duck_lake_select(struct buf *sql, const json_t *lake);
void duck_lake_part(struct buf *sql, const json_t *lake);
void duck_lake_ids(struct buf *sql, const json_t *fields);
/* Appends "SELECT * REPLACE (the columns that files have in another type) FROM ", or nothing and returns false. */
bool duck_lake_replace(struct buf *sql, const json_t *lake);
/* Gives {path} its "bounds". */
int duck_lake_bounds(struct duck_session *s, json_t *object, struct err *err);
duckdb_state duck_lake_register(duckdb_connection con);

/* lake_reader.c, lake_functions.c */
duckdb_state duck_lake_readers_register(duckdb_connection con);
duckdb_state duck_lake_functions_register(duckdb_connection con);
/* orc.c: gives {path} its "fields" and "rows". */
int duck_orc_describe(json_t *file, struct err *err);

#endif
