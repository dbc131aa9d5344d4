/* Adds up the converted rows of a file, and finds the rows that are totals of others.
 *
 * One row that equals the sum of its neighbours may be a coincidence, so the tally follows a few hypotheses about which rows are totals,
 * and judges them at the end of the file. Labels are only supporting evidence. Thread: one per tally. */
#ifndef ROOST_ENGINE_IMPORT_TALLY_H
#define ROOST_ENGINE_IMPORT_TALLY_H

#include "engine/common/import/import_priv.h"

enum { IMPORT_TOTALS_MAX = 1 << 20 }; /* of one file; it bounds the tally's memory */

struct import_tally;
/* Adds to the `sum` of im's columns. detect: false if only the sums are wanted. */
struct import_tally *import_tally_new(struct import *im, bool detect);
void import_tally_free(struct import_tally *t);
DEFINE_CLEANUP(struct import_tally, import_tally_free)

/* fields: by column, as import_column_write() wrote them. */
void import_tally_add(struct import_tally *t, const struct str *fields, int64_t line);
/* Sets in->totals, in->footer and in->doubtful. */
int import_tally_end(struct import_tally *t, struct import_input *in, struct err *err);

/* tally_label.c: whether a string field has a word such as "Total". whole: it must not be the beginning of another word. */
bool import_has_total_label(const struct import_column *columns, const struct str *fields, size_t n,
                            bool whole);

/* tally_doubt.c: appends a row's strings and dates, as `above` for the next row. */
void import_keep_texts(const struct import_column *columns, const struct str *fields, size_t n,
                       struct buf *out);
/* Counts the fields that contain no text of the row above. */
int import_own_texts(const struct import_column *columns, const struct str *fields, size_t n,
                     struct str above);
/* Whether one amount is the rounded tax on the other, at a rate such as 19% or 8.1%. */
bool import_is_tax(int64_t a, int64_t b);
/* Also sets in->doubtful: to the first total if they may all be journal lines, or else to the first suspect that stays in the data. */
void import_sort_totals(struct import_input *in, const import_lines *suspects, bool ambiguous);

#endif
