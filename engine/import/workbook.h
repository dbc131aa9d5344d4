/* Excel workbooks (.xlsx, ECMA-376). Thread: each call is independent. */
#ifndef ROOST_ENGINE_IMPORT_WORKBOOK_H
#define ROOST_ENGINE_IMPORT_WORKBOOK_H

#include <expat.h>

#include "engine/import/import_priv.h"

/* Replaces in->fd with a temporary UTF-8 CSV file of one sheet. Shared strings are held in memory, up to 1 GiB. */
int import_workbook_convert(const struct import_job *job, struct import_input *in, struct err *err);

/* formula.c */
struct import_reference {
	size_t column; /* from 0 */
	uint64_t row;  /* from 1 */
};
/* Takes B7 or $B$7 from the start of *text. */
bool import_take_reference(const char **text, struct import_reference *ret);
/* Whether the formula of this cell only adds up several other cells of its own column. */
bool import_sums_column(const char *formula, size_t column, uint64_t row);
/* Whether the formula is a constant other than its stored result. Some exports store 0 for every formula. */
bool import_is_stale(struct str formula, struct str result);
/* Appends a number without the noise of binary arithmetic. shown: the decimal places of its format, or 0. */
void import_add_result(struct buf *out, double n, int shown);

/* IMPORT_END: the archive has no such member. max: of its uncompressed bytes. A handler that stops the parser sets err, which must
 * be clear on entry. */
int import_zip_parse(const struct import_input *in, const char *name, int64_t max,
                     XML_Parser parser, struct err *err);

#endif
