/* The model of a report: a sequence of headings, lines and groups. A total turns the items that it adds up into one group.
 *
 * Reports mark their totals in different ways, so the rows give an outline for each convention. A convention only proposes totals: the
 * verdict takes the outline whose sums hold for the whole file. A row that claims to be a total but does not add up stays a line; unless a
 * later total includes it, the file does not reconcile. Thread: one per report. */
#ifndef ROOST_ENGINE_IMPORT_REPORT_H
#define ROOST_ENGINE_IMPORT_REPORT_H

#include "engine/import/import_priv.h"

enum {
	REPORT_AMOUNTS = 128,   /* numeric columns that are compared */
	REPORT_ITEMS = 512,     /* open items; older ones are merged */
	REPORT_NAME = 96,       /* bytes of a label that are compared */
	REPORT_LEVELS = 4,      /* that the first rows can show */
	REPORT_CODE = 24,       /* digits of a code that are compared */
	REPORT_EXAMINED = 2000, /* rows after a total, or the start of the file */
	REPORT_REAL_SCALE = 9,  /* decimal places at which DOUBLE columns are compared */
	REPORT_DIGITS = 3,      /* significant digits that rarely agree by chance */
	REPORT_SHAPE_BITS = 2 * IMPORT_KEY_COLUMNS,
};

/* By column: the filled fields other than decimal amounts; in the upper half, the strings that begin with a digit. */
typedef unsigned __int128 report_shape;

enum report_convention {
	BY_LABEL,      /* totals have a label or a formula, or combine such totals */
	BY_SHAPE,      /* or they lack a field that the lines have */
	BY_AMOUNT,     /* or they just add up the rows above */
	BY_ONLY_LABEL, /* in a short file, results have a label too */
	/* In a tree, a total adds up the adjacent rows of a deeper level. The level is shown by: */
	BY_FIELDS, /* the fields, if each of the first rows has more than the one before */
	BY_WORD,   /* a label or a formula */
	BY_PREFIX, /* codes such as 4 and 4.1 */
	BY_ZEROS,  /* codes such as 4000 and 4100 */
	BY_INDENT, /* from here on, a journal can have the same form */
	BY_LEFT,   /* the first filled column */
	BY_RIGHT,  /* the last column with text */
	BY_LEVEL,  /* a column of level numbers */
	BY_SUM,    /* nothing */
	BY_REPEAT, /* nothing, and a total may have a single line */
	REPORT_CONVENTIONS
};

struct report_rank {
	uint8_t depth[REPORT_CONVENTIONS];
	char code[REPORT_CODE];
};

struct report_row {
	int64_t line;
	report_shape shape;
	struct import_label label;
	struct report_rank rank;
	int own;       /* fields that contain no text of the row above */
	bool turns;    /* from debit to credit, or back */
	bool document; /* an invoice is no total of its payments */
	bool declared; /* a total by its formula, or by its label and its place at the end */
	bool has_amounts, nonzero, after_gap;
	bool examined; /* it has its label and name; most rows of a large plain file do not */
	bool present[REPORT_AMOUNTS];
	__int128 values[REPORT_AMOUNTS];                  /* a kept row ends with its last value */
	char name[REPORT_NAME], caption[2 * REPORT_NAME]; /* caption: the text with the label */
};

struct report_amount {
	const struct import_column *column;
	size_t index;
	int scale;
	bool measure;   /* no percentage, and no integer beside columns with decimals */
	bool code;      /* integers before the texts, or under the name of an identifier */
	bool negative;  /* some value was */
	__int128 step;  /* divides all values, as a price divides those of its orders */
	__int128 noise; /* of a value that was printed from a binary number */
	__int128 cent;  /* in units, if they are smaller */
};

struct report_match {          /* of a row with the sums of some items; counts are of columns */
	int equal, zeros;      /* that add up: to another amount; to zero */
	int wrong, codes;      /* that do not: measures; other integers */
	int missing;           /* empty or zero, unlike the sum */
	int digits, multiples; /* multiples: equal, but only a few times a common price */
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
	struct report_rank rank;
	char name[REPORT_NAME];
};

struct report_claim { /* a line that resembles a total */
	struct report_difference difference;
	struct import_label label;
	report_shape shape, lacks;
	bool certain, record, after_group, after_line;
	bool only_label; /* its fields, place and amount are those of a line */
};

struct report_blank { /* a row without amounts, a line that a total names, or a group of a tree */
	int64_t line, end; /* end: of the total that closes it, or 0 */
	report_shape shape;
	bool named, is_line;
};

struct report_outline {
	enum report_convention convention;
	bool upward, abandoned;
	struct report_item items[REPORT_ITEMS];
	size_t n;
	__int128 *before; /* for each item, `sums` as they were before it */
	__int128 sums[REPORT_AMOUNTS];
	struct report_column {
		__int128 last, least, most; /* of the lines */
		__int128 inflow, outflow;   /* their sums by sign */
		int64_t added, carried;     /* totals that are its sum; its last value */
		struct report_difference difference;
		bool detail;                /* a total has left it empty */
		bool optional, implausible; /* implausible: a total is no average either */
	} columns[REPORT_AMOUNTS];

	int64_t lines, undated, last_record;
	report_shape previous,
		common;          /* of the last line; of all lines but about one for each total */
	report_shape any, inner; /* of some line; of some line that does not begin a group */
	report_shape again, named,
		unkeyed; /* of two lines; of a row that a total names; not of all first lines */
	struct {         /* the rows that fill the first column of the first row */
		char name[REPORT_NAME];
		bool varies, opens; /* opens: the next line continues a balance of such a row */
		report_shape any, others; /* the fields of those rows; of other lines */
	} keyed;
	int lacking[REPORT_SHAPE_BITS]; /* lines without the field, less totals without it */
	bool in_group, after_claim;
	bool turns, document;
	int own; /* all of the last row */

	import_lines totals;
	VEC(struct report_claim) claims;
	VEC(struct report_blank) blanks;
	struct import_label label; /* of the last labelled total */
	size_t first_style;
	struct report_difference rounded, halved, forced;
	size_t n_forced;             /* totals that do not add up */
	int64_t unchecked;           /* the line of a total without amounts */
	int64_t balance;             /* the last closing balance that counts as a line */
	int64_t restart;             /* a result that does not add up, but begins a group */
	struct report_match closing; /* of the last line with all lines above */
	struct {                     /* the totals that only this convention finds */
		int64_t n, sums, convincing, postings, named, misses, nested, certain, shares;
		report_shape lack, shape;
	} found;
};

struct report_doubt { /* a row that may repeat the amounts of others */
	int64_t line;
	enum report_doubt_kind { DOUBT_MEMO, DOUBT_BALANCE, DOUBT_TOTAL, DOUBT_DERIVED } kind;
};

struct report {
	const struct import_job *job;
	struct import_input *in;
	const struct import_column *columns;
	size_t n_columns, n_amounts, next_formula;
	size_t key_columns; /* the names and codes before the amounts */
	struct report_amount amounts[REPORT_AMOUNTS];
	uint64_t texts, strings,
		described; /* columns: strings and dates; strings; those in a shape */
	uint64_t dates;    /* the columns whose dates vary */
	bool near_end, replays, negative; /* negative: some amount was */
	bool only_codes;                  /* a list without amounts, such as a chart of accounts */
	struct report_row row, first;     /* first: with amounts */
	report_shape first_shape, levels[REPORT_LEVELS + 1]; /* levels: for BY_FIELDS */
	size_t depth, amount_rows;
	__int128 scratch[REPORT_AMOUNTS];
	struct buf above;         /* the texts of the previous row */
	int64_t quiet, last_line; /* rows since a total; the last row with amounts */
	struct report_outline outlines[BY_FIELDS], tree;
	uint64_t readings; /* of trees that may hold; without any, no more rows are kept */
	struct buf
		rows; /* the last kept rows; the others are compressed blocks in the file `spill` */
	VEC(size_t) ends; /* of each block in the file */
	struct buf block; /* the one that was read last */
	size_t block_number, kept, next_trial;
	struct report_runs { /* by column */
		struct report_run {
			__int128 sum, first;
			size_t n;
		} last[2], all[2]; /* of lines; of labelled rows */
		size_t proven;     /* labelled rows */
	} runs[IMPORT_KEY_COLUMNS];
	import_lines labelled;
	report_shape labelled_shape;
	size_t proven; /* the most of any column */
	VEC(struct report_doubt) doubts;
	uint64_t parent;  /* the columns with amounts in the last row that is no part of another */
	int64_t sum_line; /* of the last row, if it is labelled Sum */
	size_t details;   /* rows with amounts, other than summaries */
	bool in_totals, in_summary, after_statistic, text_result;
	int spill;
	struct err err;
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

static inline bool report_is_exact(struct report_match m)
{
	return m.equal && !m.wrong && !m.missing;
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
void import_outline_reset(const struct report *r, struct report_outline *o, unsigned convention);
/* report_verdict.c: stores the totals, headings, mismatch and warnings in r->in. */
int import_model_end(struct report *r, struct err *err);
/* Counts the lines that no total includes, except opening balances. *ret_first may be one. */
int64_t import_loose_lines(const struct report_outline *o, int64_t *ret_first);

/* report_outline.c */
void import_outline_add(struct report *r, struct report_outline *o);      /* r->row */
void import_outline_add_node(struct report *r, struct report_outline *o); /* to a tree */

/* report_tree.c */
void import_tree_keep(struct report *r);             /* r->row */
bool import_tree_find(struct report *r, bool trial); /* sets r->tree, unless it is a trial */
/* Outlines the top level of r->tree, whose groups must be sorted. It may have results and a grand total. */
void import_tree_summarize(struct report *r, struct report_outline *o);

/* report_runs.c */
void import_runs_add(struct report *r, const struct str *fields, const __int128 *values);
void import_runs_end(struct report *r, size_t outlined); /* outlined: totals */
void import_runs_list_doubts(const struct report *r);    /* in r->in, after its totals */

/* report_match.c */
int import_significant_digits(__int128 n);
__int128 import_common_divisor(__int128 a, __int128 b);
struct report_match import_match(const struct report *r, const struct report_outline *o,
                                 const struct report_row *row, const __int128 *sums,
                                 int64_t addends);
bool import_match_restates(const struct report *r, const struct report_outline *o,
                           const __int128 *sums, size_t i);
void import_match_add(const struct report *r, struct report_outline *o);  /* a line, to the sums */
void import_match_keys(const struct report *r, struct report_outline *o); /* updates o->keyed */
/* Records in o how each column of a total compares with its sum. */
void import_match_record(const struct report *r, struct report_outline *o,
                         const struct report_row *row, const __int128 *sums, int64_t addends);
struct report_difference
import_match_difference(const struct report *r, const struct report_row *row, const __int128 *sums);

/* report_label.c */
void import_label_read(struct report *r, const struct str *fields); /* into r->row */
void import_rank_read(struct report *r, const struct str *fields);
bool import_outranks(unsigned convention, const struct report_rank *a, const struct report_rank *b);
/* Whether r->row has the name as part of a longer text. */
bool import_label_names(const struct report *r, const char *name);

#endif
