/* The model of a report: a sequence of headings, lines and groups. A total turns the items that it adds up into one group.
 *
 * Reports mark their totals in different ways, so one pass builds an outline for each convention. The verdict takes the outline that
 * holds for the whole file. A row that claims to be a total but does not add up stays a line; unless a later total includes it, the file
 * does not reconcile. Thread: one per report. */
#ifndef ROOST_ENGINE_IMPORT_REPORT_H
#define ROOST_ENGINE_IMPORT_REPORT_H

#include "engine/import/import_priv.h"

enum {
	REPORT_AMOUNTS = 128,  /* numeric columns that are compared */
	REPORT_ITEMS = 512,    /* open items; older ones are merged */
	REPORT_NAME = 96,      /* bytes of a label that are compared */
	REPORT_LEVELS = 4,     /* of totals above their lines */
	REPORT_REAL_SCALE = 9, /* decimal places at which DOUBLE columns are compared */
	REPORT_DIGITS = 3,     /* significant digits that rarely agree by chance */
	REPORT_SHAPE_BITS = 2 * IMPORT_KEY_COLUMNS,
};

/* By column: the filled fields other than decimal amounts; in the upper half, the strings that begin with a digit. */
typedef unsigned __int128 report_shape;

enum report_word {
	WORD_NONE,
	WORD_PART,   /* TotalEnergies, Gesamtkosten */
	WORD_RESULT, /* Gross profit */
	WORD_TOTAL,  /* Total Energies, Total income */
	WORD_PHRASE, /* Total for Vehicles */
	WORD_ALONE,  /* Total */
};
struct report_label {
	enum report_word word;
	size_t column, style; /* style: equal for labels with the same word in the same place */
	bool may_be_name; /* of a phrase: Subtotal Software, but not Subtotal or Total for Vehicles */
};

struct report_row {
	const struct str *fields;
	int64_t line;
	report_shape shape;
	struct report_label label;
	struct str name;
	bool declared; /* a total by its formula, or by its label and its place at the end */
	bool has_amounts, nonzero, after_gap;
	bool examined; /* it has its label and name; most rows of a large plain file do not */
	bool present[REPORT_AMOUNTS];
	__int128 values[REPORT_AMOUNTS];
};

struct report_amount {
	const struct import_column *column;
	size_t index;
	int scale;
	bool measure;  /* no percentage, and no integer beside columns with decimals */
	bool negative; /* some value was */
	__int128 cent; /* in units, if they are smaller */
};

struct report_match {     /* of a row with the sums of some items; counts are of columns */
	int equal, zeros; /* that add up: to another amount; to zero */
	int wrong, codes; /* that do not: measures; other integers */
	int missing;      /* empty or zero, unlike the sum */
	int digits;
	int64_t addends;
	bool taxed; /* one of two addends is a tax on the other */
};

struct report_difference {
	int64_t line; /* 0: there is none */
	size_t amount;
	__int128 stated, sum;
};

struct report_item {
	enum { ITEM_HEADING, ITEM_LINE, ITEM_GROUP } kind;
	int level;           /* of nested totals in a group */
	size_t run;          /* the first of the adjacent items of its kind and level */
	int64_t line, lines; /* lines: with an amount, before it */
	report_shape shape;
	char name[REPORT_NAME];
};

struct report_claim { /* a line that resembles a total */
	struct report_difference difference;
	struct report_label label;
	report_shape shape, lacks;
	bool certain, record, after_group, after_line;
	bool only_label; /* its fields, place and amount are those of a line */
};

struct report_blank {      /* a row without amounts, or a line that a total names */
	int64_t line, end; /* end: of the total that closes it, or 0 */
	report_shape shape;
	bool named, is_line;
};

enum report_convention {
	BY_LABEL,  /* totals have a label or a formula, or combine such totals */
	BY_SHAPE,  /* or they lack a field that the lines have */
	BY_AMOUNT, /* or they just add up the rows above */
	REPORT_CONVENTIONS
};

struct report_outline {
	enum report_convention convention;
	bool abandoned;
	struct report_item items[REPORT_ITEMS];
	size_t n;
	__int128 *before; /* for each item, `sums` as they were before it */
	__int128 sums[REPORT_AMOUNTS];
	struct report_column {
		__int128 last, least, most; /* of the lines */
		__int128 inflow, outflow;   /* their sums by sign */
		int64_t added, carried;     /* totals that are its sum; its last value */
		struct report_difference difference;
		bool optional, implausible; /* implausible: a total is no average either */
	} columns[REPORT_AMOUNTS];

	int64_t lines, undated, last_record;
	report_shape previous,
		common;          /* of the last line; of all lines but about one for each total */
	report_shape any, inner; /* of some line; of some line that does not begin a group */
	int lacking[REPORT_SHAPE_BITS]; /* lines without the field, less totals without it */
	bool in_group, after_claim;

	import_lines totals;
	VEC(struct report_claim) claims;
	VEC(struct report_blank) blanks;
	struct report_label label; /* of the last labelled total */
	size_t first_style;
	struct report_difference rounded, halved, forced;
	int64_t unchecked;           /* the line of a total without amounts */
	int64_t balance;             /* the last closing balance that counts as a line */
	int64_t restart;             /* a result that does not add up, but begins a group */
	struct report_match closing; /* of the last line with all lines above */
	struct {                     /* the totals that only this convention finds */
		int64_t n, sums, convincing, postings, named;
		report_shape lack, shape;
	} found;
};

struct report_leading { /* totals above their lines */
	struct report_level {
		struct report_row row;
		__int128 before[REPORT_AMOUNTS];
		int64_t lines;
		bool open;
	} levels[REPORT_LEVELS + 1];
	struct report_row first;
	size_t depth;
	bool settled, convincing;
	__int128 sums[REPORT_AMOUNTS];
	int64_t lines, failures;
	report_shape any;
	import_lines totals;
	struct report_difference difference;
};

struct report {
	struct import_input *in;
	const struct import_column *columns;
	size_t n_columns, n_amounts, next_formula;
	struct report_amount amounts[REPORT_AMOUNTS];
	uint64_t texts, strings,
		described; /* columns: strings and dates; strings; those in a shape */
	bool force, near_end;
	bool only_codes; /* a list without amounts, such as a chart of accounts */
	struct report_row row;
	report_shape first_shape;
	__int128 scratch[REPORT_AMOUNTS];
	struct buf above;         /* the texts of the previous row */
	int64_t quiet, last_line; /* rows since a total; the last row with amounts */
	struct report_outline outlines[REPORT_CONVENTIONS];
	struct report_leading leading;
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

static inline bool report_is_convincing(struct report_match m)
{
	return m.addends > 1 && m.digits >= REPORT_DIGITS;
}

/* The last line of a journal entry repeats the amount of the others, like a subtotal. */
static inline bool report_is_journal(const struct report_outline *o)
{
	return 2 * o->found.postings > o->found.n;
}

/* report.c. values: by column, in units of the last decimal place. */
struct report *import_model_new(const struct import *im, struct import_input *in);
void import_model_add(struct report *r, const struct str *fields, const __int128 *values,
                      int64_t line);
void import_model_free(struct report *r);
/* report_verdict.c: stores the totals, headings, mismatch and warnings in r->in. */
int import_model_end(struct report *r, struct err *err);

/* report_outline.c and report_leading.c: add r->row. */
void import_outline_add(struct report *r, struct report_outline *o);
void import_leading_add(struct report *r);
/* Whether the file has its totals above their lines. */
bool import_leading_end(struct report *r);

/* report_match.c */
struct report_match import_match(const struct report *r, const struct report_outline *o,
                                 const struct report_row *row, const __int128 *sums,
                                 int64_t addends);
/* Records in o how each column of a total compares with its sum. */
void import_match_record(const struct report *r, struct report_outline *o,
                         const struct report_row *row, const __int128 *sums, int64_t addends);
struct report_difference
import_match_difference(const struct report *r, const struct report_row *row, const __int128 *sums);

/* report_label.c */
void import_label_read(struct report *r); /* sets the label and name of r->row */
/* Whether r->row has the name as part of a longer text. */
bool import_label_names(const struct report *r, const char *name);
void import_keep_texts(struct report *r);
/* Counts the fields of r->row that contain no text of the row above. */
int import_own_texts(const struct report *r);

#endif
