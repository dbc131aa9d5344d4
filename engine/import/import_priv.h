/* Internals of the import module. */
#ifndef ROOST_ENGINE_IMPORT_PRIV_H
#define ROOST_ENGINE_IMPORT_PRIV_H

#include <errno.h>
#include <iconv.h>
#include <sys/param.h>

#include "engine/common/formats/csv.h"
#include "engine/common/types/decimal256.h"
#include "engine/import/import.h"
#include "engine/import/name.h"
#include "lib/base/mem.h"
#include "lib/base/vec.h"

enum {
	IMPORT_COLUMNS_MAX = 4096,
	IMPORT_ROW_MAX = 64 << 20,
	IMPORT_CHUNK = 256 << 10,
	IMPORT_VALUE_MAX = 80, /* of a number or date in canonical form */
	IMPORT_STRING_MAX = 65533,
	IMPORT_TOTALS_MAX = 1 << 20, /* of one file */
	IMPORT_HEADINGS_MAX = 2 << 20,
	IMPORT_KEY_COLUMNS = 64, /* in which labels and headings are recognized */
};
#define IMPORT_HEADING "report_heading" /* the column for headings that have none of their own */
#define IMPORT_SELECT "SELECT /*+ SET_VAR(query_queue_pending_timeout_second = 5) */ "
/* Outcomes. MISFIT: the data contradicts the inferred schema. INEXACT: the table's columns would change values.
 * TOTALS: the upload found totals or doubtful rows. */
enum { IMPORT_END = 1, IMPORT_MISFIT, IMPORT_INEXACT, IMPORT_TOTALS };

typedef VEC(int64_t) import_lines; /* ascending */
/* *at: a cursor, for ascending calls. */
static inline bool import_is_listed(const import_lines *lines, size_t *at, int64_t line)
{
	while (*at < lines->n && lines->v[*at] < line)
		++*at;
	return *at < lines->n && lines->v[*at] == line;
}

/* The ways in which a value can be read, besides as a string. */
enum {
	READ_POINT = 1,
	READ_COMMA = 2,
	READ_DMY = 4,
	READ_MDY = 8,
	READ_YMD = 16,
	READ_BOOL = 32,
	READ_JSON = 64,
	READ_NONE = 128,   /* marks a cell that is present */
	READ_MARKER = 256, /* marks the word NULL without quotes */
	READ_NUMBER = READ_POINT | READ_COMMA,
	READ_DATE = READ_DMY | READ_MDY | READ_YMD,
	READ_SCALAR = READ_NUMBER | READ_DATE | READ_BOOL,
};

/* value.c */
struct import_shape {
	int digits, scale, significant; /* digits: before the decimal mark */
	int bits; /* of the integer part with its sign; only for a column that is stored as a number */
	unsigned currencies;
	bool lakh;                           /* 1,23,456 without a currency */
	bool exponent, time, percent, plain; /* plain: a number other than 0 without % */
};
struct import_value {
	char text[IMPORT_VALUE_MAX];
	size_t len;
	struct import_shape shape;
};
bool import_parse(struct str trimmed, unsigned reading, struct import_value *ret);
struct str import_trim(struct str text);               /* also no-break spaces */
struct str import_clip(struct str text, size_t bytes); /* between characters */
bool import_is_missing(struct str trimmed);
static inline bool import_is_marker(struct str text)
{
	return text.len == 4 && (memcmp(text.p, "NULL", 4) == 0 || memcmp(text.p, "null", 4) == 0);
}
bool import_parse_compact_date(struct str trimmed, struct import_value *ret); /* 20260131 */
/* Whether it has cents, thousands or a currency, even in a form that import_parse() rejects, such as 12.50 CR. */
bool import_is_amount(struct str trimmed);
__int128 import_power(int exponent); /* of ten, up to 38 */
/* Returns a pointer into out. */
const char *import_format_units(__int128 units, int scale, char out[IMPORT_VALUE_MAX]);
size_t import_leading_digits(struct str text);

/* input.c */
struct import_heading {
	int64_t line, end; /* end: the line of its total; 0: it applies up to the next heading */
	unsigned __int128 shape;
	bool is_line, named; /* it has amounts of its own; its total names it */
};
struct import_input {
	const char *name, *unit; /* unit: what its rows are called */
	int fd;
	int64_t size, offset;
	size_t row_max;
	bool parquet, workbook, json;
	const char *encoding;
	bool transcoding;
	iconv_t decoder;
	struct buf window;
	struct str rest; /* the unread part of the window */
	struct buf notes;
	import_lines formulas; /* rows that add up their columns */
	int64_t last_total;    /* the line of a "Total" that only notes follow */
	import_lines totals;
	int64_t footer; /* the first line after the data, or 0 */
	VEC(struct import_heading) headings;
	uint64_t keys;   /* the columns whose values apply to the rows below */
	bool has_titles; /* some heading has text in other columns */
	bool totals_lead, may_be_journal;
	char *mismatch; /* why the totals do not reconcile */
	struct buf stops,
		remarks;   /* The doubts that no option has decided, and the others; a line each. */
	unsigned accepted; /* The job's --accept. */
	bool checked, skips_totals;        /* checked: for totals */
	int64_t skipped, skipped_headings; /* by the last reader */
	struct buf examples;               /* of those rows */
	struct buf doubts;                 /* rows that restate others, as the value of --omit */
};
int import_input_open(const struct import_job *job, const struct import_file *file,
                      struct import_input *in, struct err *err);
int import_input_rewind(struct import_input *in, const char *encoding, struct err *err);
/* Extends rest, which invalidates other views of the window; or returns IMPORT_END. */
int import_input_more(struct import_input *in, struct err *err);
void import_input_close(struct import_input *in);
void import_input_release(struct import_input *in); /* frees memory until the next rewind */

/* layout.c */
struct import_layout {
	struct csv_dialect csv;
	size_t skip, header, width; /* records before the header, in the header; fields */
	char other_separator; /* It fits as well as the detected tab, and leaves tabs only after closing quotes; or 0. */
};
int import_detect_layout(struct str head, bool complete, const struct import_options *o,
                         struct import_layout *ret, struct err *err);

/* Cuts off the record that csv_scan() found, or the unterminated last one, and returns it without its line end. */
struct str import_cut_record(struct str *rest, size_t scanned);

/* column.c */
struct import_cell {
	struct str text;   /* p == NULL: NULL */
	unsigned readings; /* those that the file's syntax allows; 0 if the row lacks the cell */
};
struct import_place {
	const char *file, *unit;
	int64_t number;
};
enum import_type {
	IMPORT_EMPTY,
	IMPORT_STRING,
	IMPORT_BOOLEAN,
	IMPORT_EXACT,
	IMPORT_DOUBLE,
	IMPORT_DATE,
	IMPORT_JSON
};
struct import_column {
	enum import_type type;
	struct import_name named;
	unsigned readings; /* that fit all values so far */
	struct import_shape shape, comma_shape;
	size_t longest;
	int digits; /* the most before the decimal mark; shape has those of the inferred type */
	int64_t typed, untyped, missing, dates;
	char *name, *quoted, *sql_type;
	char *ambiguous, *outlier, *misfit; /* examples with their place, for messages */
	bool unnamed, omitted;
	char *declared;   /* its type in --types */
	int safe_digits;  /* FLT_DIG or DBL_DIG if it is stored as FLOAT or DOUBLE, else 0 */
	int stored_scale; /* of the table's DECIMAL or integer column, else negative */
	char *rounded, *comma_rounded; /* examples of values that the stored type changes */
	struct import_sum {
		__int128 units;        /* of shape.scale */
		struct types_big real; /* of a DOUBLE column */
		bool overflows;
	} sum;
	int64_t amounts, words, compact,
		markers;              /* values such as 1,200.50; no numbers; 20260131; NULL */
	uint64_t januaries, octobers; /* the years of 2026.1 and of 2026.10, modulo 64 */
	bool lakh;                    /* a value such as 1,23,456 was taken for a list */
	char *amount, *formatted;     /* examples: of an amount; of one that SQL cannot cast */
	bool unlike_list;             /* a formatted amount has more than digits and commas */
	uint64_t scales;              /* a bit for each number of decimal places */
	int64_t periods;              /* values such as 10.2026 and 2026.10 */
	char *padded;                 /* an example of a fraction that ends with 0 */
	bool compact_dates;
	bool guessed;  /* the Parquet files so far have no value that gives it a type */
	bool verbatim; /* a string by --strings or --types */
	bool nulls;    /* the file's NULL marker applies */
	bool retyped;  /* the table's string column is empty, and can become a DECIMAL */
	bool stored_without_time;
	bool quoted_values;    /* JSON strings that could be converted */
	bool local_dates;      /* some date does not begin with its year in four digits */
	bool stored_as_number; /* by the existing table, or by --types */
	bool stored_as_date, has_stored_type;
	bool text_dates;    /* Parquet strings that are stored as dates */
	bool decimal_comma; /* some value is a number only with that mark; set if stored_as_number */
	bool numeric_cells;  /* of a workbook, which have a decimal point in every locale */
	unsigned date_marks; /* a bit for each of . / - in local dates */
	char *short_date;    /* an example of unparsed text that the server would read year first */
};
/* Sorts a vector of line numbers, or of structs that begin with one. */
#define import_sort_lines(vec) \
	((vec)->n ? qsort((vec)->v, (vec)->n, sizeof(*(vec)->v), import_by_line) : (void)0)
int import_by_line(const void *a, const void *b);
bool import_has_codes(
	const struct import_column *c); /* numbers such as 10.2026 that are no amounts */
bool import_has_text_amounts(const struct import_column *c);
void import_column_observe(struct import_column *c, struct import_cell cell,
                           const struct import_place *at);
/* preferred: the readings that other columns suggest. If the column remains ambiguous, it takes one of them and fails. */
int import_column_decide(struct import_column *c, unsigned preferred, struct err *err);
#define IMPORT_SEPARATOR '\x01'
#define IMPORT_ESCAPE '^' /* with a backslash, every \N would leave the server's fast path */
/* Writes a Stream Load field of at most 2 * len + IMPORT_VALUE_MAX bytes and returns its end, or NULL if the value does not fit. */
char *import_column_write(const struct import_column *c, const struct import_cell *cell, char *out);

/* Converts a whole CSV record in len + 2 bytes, if no field is quoted or empty and all are canonical. */
bool import_columns_copy(const struct import_column *c, size_t n, char separator, struct str record,
                         char *out, struct str *fields);

/* schema.c */
struct import {
	const struct import_job *job;
	struct import_input *inputs;
	int64_t bytes;
	json_t *target; /* SHOW COLUMNS of the table, if it existed */
	VEC(struct import_column) columns;
	bool decided, sampled;
	bool titled;         /* it has the column IMPORT_HEADING */
	bool quotes_strings; /* in a row that has NULL without quotes */
	bool sampled_keys;   /* later JSON rows may have more columns */
	const char *table;   /* that receives the rows */
	const char *quoted;  /* the job's database and table, for SQL */
	bool misfits;        /* some column has one */
	json_t *problems;    /* [{text, option?}] */
	bool found_totals;   /* since the types were inferred */
	bool keyed;          /* The table keeps one row for each key. */
	bool unique_keys; /* A repeated key would lose a value, and the job does not accept that. */
	bool checks_repeats; /* The rows are being appended, and must not be in the table already. */
	struct import_keys *keys; /* Borrowed while the rows are converted, or NULL. */

	int64_t sent; /* rows */
	struct buf notes;
};
const json_t *import_target(const struct import *im,
                            struct str name); /* a row of target, or NULL */
/* The index of the column, which is added if necessary. */
int import_column_named(struct import *im, struct str name, size_t *ret, struct err *err);
int import_infer(struct import *im, bool sample, struct err *err);
/* Infers types from the values of im's only file, which is Parquet, as if they were text. */
int import_infer_from_values(struct import *im, bool sample, struct err *err);
void import_add_names(const struct import *im,
                      struct buf *out); /* of the loaded columns, for SQL */
void import_schema_free(struct import *im);
int import_progress(const struct import *im, const char *phase, const struct import_input *in,
                    struct err *err);

/* control.c. These take the text. option: one that solves the problem. It, ret_rows and err may be NULL. */
void import_add_problem(struct import *im, const char *option, char *text);
void import_report(const struct import_job *job, char *text);
int import_execute(const struct import_job *job, char *statement, json_t **ret_rows,
                   struct err *err);
#define import_problem(im, option, ...) import_add_problem(im, option, xasprintf(__VA_ARGS__))
#define import_note(im, ...) ((void)buf_addf(&(im)->notes, __VA_ARGS__))
#define import_say(job, ...) import_report(job, xasprintf(__VA_ARGS__))
#define import_sql(job, rows, err, ...) import_execute(job, xasprintf(__VA_ARGS__), rows, err)
/* Records a doubt about a file. It stops the load and names the remedy, unless an option has decided it. */
void import_add_doubt(struct import_input *in, bool decided, const char *remedy, char *text);
#define import_doubt(in, decided, remedy, ...) \
	import_add_doubt(in, decided, remedy, xasprintf(__VA_ARGS__))
void import_report_stops(struct import *im, const struct import_input *in);
/* Lists a repeated key beside the other problems; without any, the upload finds it. */
int import_find_repeated_keys(struct import *im, struct err *err);
char *import_quote(const char *name);
void import_add_literal(struct buf *sql, struct str text);
int import_fail_on_problems(const struct import *im, struct err *err);
int import_find_totals(struct import *im, struct err *err);
/* After the whole file was read: a note or a problem that names the rows that were left out. */
void import_report_totals(struct import *im, const struct import_input *in);
void import_report_doubts(const struct import *im);
void import_preview(struct import *im);
void import_report_control_totals(const struct import *im, int64_t loaded);

/* fit.c */
int import_stored_scale(const char *type); /* negative unless it is DECIMAL or an integer */
void import_set_misfit(struct import *im, struct import_column *c, char *example); /* takes it */
/* Adds a problem if --types names another kind of type than the existing table has. */
void import_check_declared(struct import *im, const struct import_column *c, struct str declared);
void import_find_misfits(struct import *im);
/* Writes the clauses of an ALTER TABLE that resolves the misfits, and reports them. What the options do not allow is a problem.
 * changes may be NULL. */
void import_plan_widening(struct import *im, struct buf *changes);

/* options.c: takes the next NAME=TYPE of --types; *ret_type is empty if it is malformed. */
bool import_next_type(struct str *rest, struct str *ret_name, struct str *ret_type);

/* rows.c */
struct import_title {
	int64_t end;
	size_t offset; /* in `title` */
};
struct import_rows {
	struct import *im;
	struct import_input *in;
	struct import_place place;
	size_t bytes; /* of the current record */
	bool in_array, copyable;
	unsigned copy_pause; /* rows until copy_rows() tries again */
	struct import_layout layout;
	struct import_parquet *parquet; /* The reader owns it; it is NULL for text. */
	int64_t lines, malformed, converted;
	json_t *samples; /* The SQL conditions that match some of the converted rows, or NULL. */
	uint64_t header_hash, header_bytes;
	struct buf keys[IMPORT_KEY_COLUMNS], title; /* of the open headings */
	VEC(struct import_title) titles;
	struct import_cell *title_cell;
	import_lines omit;
	size_t next_omitted;
	size_t next_heading, next_total;     /* in the lists of `in` */
	struct report *report;               /* owned; only while the file is checked for totals */
	struct import_warnings *warnings;    /* The reader owns them while it has a report. */
	__int128 values[IMPORT_COLUMNS_MAX]; /* of `written`, in units of the last place */
	struct str written[IMPORT_COLUMNS_MAX];
	struct buf scratch, text;
	struct str fields[IMPORT_COLUMNS_MAX];
	size_t column_of[IMPORT_COLUMNS_MAX];
	struct import_cell cells[IMPORT_COLUMNS_MAX]; /* the current row, by column */
};
int import_rows_open(struct import *im, struct import_input *in, struct import_rows **ret,
                     struct err *err);
int import_rows_next(struct import_rows *r, struct err *err);
void import_rows_close(struct import_rows *r);
DEFINE_CLEANUP(struct import_rows, import_rows_close)

/* tally.c. Appends the next rows to a Stream Load body, or returns IMPORT_MISFIT. At the end of the file it sets in->checked, and returns
 * IMPORT_TOTALS if the file must be read again because it has totals, headings or doubtful rows. */
int import_rows_convert(struct import_rows *r, struct buf *body, struct err *err);

/* heading.c. Completes the cells of the current row; false if it is a heading that is not loaded. */
bool import_heading_apply(struct import_rows *r, bool total);

/* upload.c: adds the committed rows to *rows. */
int import_upload(struct import *im, int64_t *rows, struct err *err);

#endif
