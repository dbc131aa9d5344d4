/* The model of a report: a sequence of headings, lines and totals. A total groups the adjacent rows that it adds up, and then stands for them.
 *
 * Reports mark their totals in different ways, and put them above or below their lines. A mark only proposes totals: the rows are read once
 * for each mark and direction, and the reading that the sums prove best is applied. A row that then still claims to be a total stops the load.
 * A long file is settled window by window. Thread: one per report. */
#ifndef ROOST_ENGINE_IMPORT_REPORT_H
#define ROOST_ENGINE_IMPORT_REPORT_H

#include "engine/import/import_priv.h"

enum {
	REPORT_AMOUNTS = 128,  /* numeric columns that are compared */
	REPORT_WINDOW = 4096,  /* rows */
	REPORT_EDGE = 256,     /* the last rows of a window, whose lines may be in the next */
	REPORT_NAME = 96,      /* bytes of a label that are compared */
	REPORT_CODE = 24,      /* digits of a code that are compared */
	REPORT_REAL_SCALE = 9, /* decimal places at which DOUBLE columns are compared */
	REPORT_DIGITS = 3,     /* significant digits that rarely agree by chance */
	REPORT_SURE = 5,       /* the same, if many sums are tried */
};

#define REPORT_FORCE "if that is right, specify --totals force"

/* By column: the filled fields other than decimal amounts; in the upper half, the strings that begin with a digit. */
typedef unsigned __int128 report_shape;

enum report_mark {
	BY_LABEL,  /* a label or a formula, which every downward reading also follows */
	BY_PREFIX, /* codes such as 4 and 4.1 */
	BY_ZEROS,  /* codes such as 4000 and 4100 */
	BY_INDENT, /* from here on, a journal can have the same form */
	BY_LEFT,   /* the first filled column */
	BY_RIGHT,  /* the last column with text */
	BY_LEVEL,  /* a column of level numbers */
	BY_SHAPE,  /* a total lacks a field of the lines; from here on, rows have no depth */
	BY_END,    /* the first or last row */
	BY_RUN,    /* nothing, but a total adds up whole runs of lines or totals */
	BY_SUM,    /* nothing */
	BY_REPEAT, /* nothing, and a total may have a single line */
	REPORT_MARKS
};
enum report_kind { ROW_HEADING, ROW_LINE, ROW_TOTAL };
enum { WARN_ROUND, WARN_SPLIT, WARN_BALANCE, WARN_LOOSE, WARN_LABEL, WARN_UNCHECKED, WARN_KINDS };

struct report_row {
	enum report_kind kind;
	int level;         /* 1 for a total of lines, and more for outer ones */
	int own;           /* fields that contain no text of the row above */
	int64_t line, end; /* end: of the group that it heads, or 0 */
	int64_t lines;     /* with an amount, for which it stands */
	report_shape shape;
	struct import_label label;
	uint8_t depth[BY_SHAPE];
	bool turns;          /* from debit to credit, or back */
	bool declared;       /* a total by its formula, or by its label and its place at the end */
	bool grouped, named; /* by a total */
	bool pinned, deferred; /* it may yet prove to be a total; of rows in the next window */
	bool after_gap, ratio, claims; /* claims: it names a group that it does not add up */
	char code[REPORT_CODE], name[REPORT_NAME], caption[2 * REPORT_NAME];
	bool present[REPORT_AMOUNTS];
	__int128 values[];
};

struct report_difference {
	int64_t line; /* 0: there is none */
	size_t amount;
	__int128 stated, sum;
};

struct report_amount {
	const struct import_column *column;
	int scale;
	int weight;    /* codes < text, percentages < integers, rates < spoiled Amount < decimals */
	bool measure;  /* no other column has more weight */
	__int128 step; /* divides all values, as a price divides those of its orders */
	__int128 noise, cent;    /* of a value that was printed from a binary number; in units */
	__int128 flows[2], open; /* sums by sign; since the last possible total */
	int64_t added, carried;  /* totals that are its sum; its last value */
	struct report_difference difference;
	bool implausible; /* a total is no average either */
};

struct report_match {          /* of a row with the sums of some items; counts are of columns */
	int equal, zeros;      /* that add up: to another amount; to zero */
	int wrong, codes;      /* that do not: measures; other integers */
	int missing;           /* empty or zero, unlike the sum */
	int digits, multiples; /* multiples: equal, but only a few times a common price */
	int64_t addends;
	bool exact, convincing, sums; /* in all columns; by its digits; of several items */
	bool taxed, unchecked;        /* taxed: one of two addends is a tax on the other */
};

struct report_item { /* a row that no total has grouped so far */
	struct report_row *row;
	const char *name;
	enum report_kind kind;
	int level;
	int64_t lines; /* before it */
	size_t run;    /* the first of the adjacent items of its kind and level */
};

struct report_outline { /* one reading of the rows */
	struct report *report;
	enum report_mark mark;
	enum report_mode { READ_TRY, READ_APPLY, READ_JUDGE } mode;
	bool upward, ranked, closes; /* ranked: by depth; closes: some group */
	bool unfinished, expects;    /* a group exceeds the window; all lines must be in a total */
	struct report_item *items;
	size_t n, claimed; /* items; up to a wrong total, which postpones results */
	struct report_column {
		__int128 last, least, most; /* of the lines */
		bool optional, detail;      /* empty in a line; in a total */
	} columns[REPORT_AMOUNTS];
	report_shape previous, any, common;  /* of the last line; of some; of all but about one */
	int lacking[2 * IMPORT_KEY_COLUMNS]; /* lines without the field, less totals without it */
	struct import_label label;           /* of the last labelled total */
	int64_t totals, points, waiting, loose, first_loose; /* loose: lines in no total */
	struct report_found { /* the totals that only this mark proposes */
		int64_t n, sums, convincing, certain, misses, postings, named, nested;
		int64_t simple, alike; /* like a split amount; shaped like an inner total */
		report_shape lack;
		const struct report_row *row; /* the first */
		struct report_match match;
	} found;

	struct report_row *row, *neighbour; /* from here on: the current row, as a total */
	enum import_word word;
	enum report_kind after;
	report_shape lacks;
	bool dated, last, balance, after_claim, proposed;
	bool record, named;   /* it has the fields of a line; it names its first item */
	int texts, tolerance; /* tolerance: columns that need not add up, such as ratios */
	size_t start;
	struct report_match match;
	__int128 sums[REPORT_AMOUNTS];
};

struct report {
	struct import_input *in;
	const struct import_column *columns;
	size_t n_columns, n_amounts, n_rows, next_formula, plain; /* plain: skimmed rows in a run */
	size_t key_columns, style; /* before the amounts; of the first labelled total */
	struct report_amount amounts[REPORT_AMOUNTS];
	uint64_t texts, strings, described; /* columns: strings and dates; strings; in a shape */
	uint64_t dates, spoiled;            /* with dates that vary; with amounts as text */
	bool forces, omits, negative, labelled, only_codes, only_text, journal;
	bool flat, leads, titled, periodic; /* totals: have no depth; are above; head; repeat */
	bool skims, ended;                  /* skims: the last window had nothing but lines */
	struct report_row *rows[REPORT_WINDOW];
	struct buf above;                    /* the texts of the previous row */
	int64_t line, first_line, last_line; /* the latter two have amounts */
	int64_t warnings[WARN_KINDS];        /* a line for each, or 0 */
	unsigned dropped, proven;            /* readings */
	report_shape usual, total_shape;     /* the fields of the lines; of an unlabelled total */
	struct report_difference rounded, halved;
	struct report_outline outline;
	struct report_item items[REPORT_WINDOW + 1];
	__int128 *before;                       /* for each item, the sums of those before it */
	struct report_fields {                  /* the key is the first field of the first row */
		report_shape first, any, again; /* of the first row; of a line; of two lines */
		report_shape inner, unkeyed;    /* of a group's later line; not of a first one */
		report_shape named, grouped;    /* of a row that a total names; adds up */
		report_shape keyed, others;     /* of the rows with the key; without */
		bool varies, opens, in_group;   /* the key does; its row opens a balance */
		int64_t seen, lines, undated, last_record;
	} fields;
};

static inline bool report_is_null(struct str field)
{
	return *field.p == '\\'; /* a string with a backslash is quoted */
}

static inline __int128 report_abs(__int128 n)
{
	return n < 0 ? -n : n;
}

static inline int report_texts(const struct report *r, report_shape shape)
{
	return __builtin_popcountll((uint64_t)shape & r->texts);
}

/* report.c. values: by column, in units of the last decimal place. */
struct report *import_model_new(const struct import *im, struct import_input *in);
void import_model_add(struct report *r, const struct str *fields, const __int128 *values,
                      int64_t line);
void import_model_end(struct report *r); /* stores the totals, headings and doubts in r->in */
void import_model_free(struct report *r);

/* report_verdict.c, report_doubt.c, report_heading.c: the steps for a window, and for the end. */
void import_settle(struct report *r);
void import_find_doubts(struct report *r);
void import_survey_fields(struct report *r);
void import_reconcile(struct report *r);
void import_list_headings(const struct report *r);

/* report_outline.c, report_total.c. Bit 0 of a reading is its direction, and the other bits are its mark. */
struct report_outline *import_outline(struct report *r, unsigned reading, enum report_mode mode);
bool import_find_total(struct report_outline *o);

/* report_match.c. Term k has the items from edges[k + 1] to edges[k], and bit k of signs. strict: no rounding is allowed. */
struct report_match import_match(struct report_outline *o, const size_t *edges, size_t terms,
                                 unsigned signs, bool strict);
#define import_match_from(o, start) import_match(o, (size_t[]){ (o)->n, start }, 1, 0, false)
bool import_restates(struct report_outline *o, size_t start);
void import_match_record(struct report_outline *o);
struct report_difference import_match_difference(const struct report_outline *o);
bool import_adds_up(const struct report_amount *a, __int128 stated, __int128 sum, int64_t addends,
                    bool marked);
int import_significant_digits(__int128 n);
__int128 import_common_divisor(__int128 a, __int128 b);
/* The load stops, unless the excuse is rounding or --totals force decides. */
void import_differs(const struct report *r, struct report_difference d, const char *excuse);

/* report_label.c */
void import_label_read(struct report *r, struct report_row *row, const struct str *fields);
bool import_outranks(enum report_mark mark, const struct report_row *a, const struct report_row *b);
bool import_label_names(const struct report_row *row, const char *name); /* within a longer text */
bool import_names_heading(const struct report_outline *o, size_t next);  /* before that item */

#endif
