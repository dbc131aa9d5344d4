/* Stops a load at rows that count as data but may distort sums. It reads the model of report.h, and never changes which rows are loaded.
 * Thread: that of the report. */
#ifndef ROOST_ENGINE_IMPORT_WARNINGS_H
#define ROOST_ENGINE_IMPORT_WARNINGS_H

#include "engine/import/report.h"

/* The report is borrowed. */
struct import_warnings *import_warnings_new(const struct report *report);
void import_warnings_free(struct import_warnings *w);
/* Follows each import_model_add(), with the same fields. */
void import_warnings_observe(struct import_warnings *w, const struct str *fields);
/* Follows import_model_end(), and extends the doubts and the mismatch of the report's file. */
void import_warnings_write(const struct import_warnings *w, const struct import_layout *layout);

#endif
