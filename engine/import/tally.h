/* Adds up the converted rows of a file exactly, and passes them to the model of a report. Thread: one per tally. */
#ifndef ROOST_ENGINE_IMPORT_TALLY_H
#define ROOST_ENGINE_IMPORT_TALLY_H

#include "engine/import/import_priv.h"

struct import_tally;
/* Adds to the `sum` of im's columns. Unless in->checked, it also finds the file's totals and headings. */
struct import_tally *import_tally_new(struct import *im, struct import_input *in);
void import_tally_free(struct import_tally *t);

/* fields: by column, as import_column_write() wrote them. */
void import_tally_add(struct import_tally *t, const struct str *fields, int64_t line);
/* Sets in->checked. Returns IMPORT_TOTALS if the file must be read again because it has totals or headings. */
int import_tally_end(struct import_tally *t, struct err *err);

void import_add_sum(struct buf *out, const struct import_column *c);

#endif
