/* Presents a comparison: as text, as JSON, and as a page with a chart that needs no other file and no script.
 *
 * Thread: pure functions, but for the files that evaluate_report_save() writes. Returned strings are malloc'd. */
#ifndef ROOST_SCALER_EVALUATE_REPORT_H
#define ROOST_SCALER_EVALUATE_REPORT_H

#include <stdio.h>

#include "scaler/evaluate/comparison.h"

enum { EVALUATE_ROWS = EVALUATE_POOLS + 2, EVALUATE_COLUMNS = 7, EVALUATE_CELL_MAX = 64 };

/* The first row has the titles, and the last one what was measured. */
struct evaluate_table {
	char cells[EVALUATE_ROWS][EVALUATE_COLUMNS][EVALUATE_CELL_MAX];
};
struct evaluate_table evaluate_table_of(const struct evaluate_comparison *c);

char *evaluate_headline(const struct evaluate_comparison *c);
char *evaluate_period(const struct evaluate_comparison *c);
char *evaluate_close_text(const struct evaluate_comparison *c);
/* Returns the part of a StarRocksCluster that was simulated. */
char *evaluate_manifest(const struct evaluate_comparison *c);
double evaluate_price(const struct evaluate_settings *s);
/* Formats the time as YYYY-MM-DD, HH:MM or both, in the time zone of the settings. */
char *evaluate_local_time(const struct evaluate_comparison *c, int64_t real_ms, bool date,
                          bool time);

void evaluate_print(const struct evaluate_comparison *c, FILE *out);
void evaluate_page(const struct evaluate_comparison *c, FILE *out);
/* Writes an SVG element for `n` steps of c->busy, starting at `first`. */
void evaluate_chart(const struct evaluate_comparison *c, size_t first, size_t n, FILE *out);

struct evaluate_files {
	const char *page, *json; /* The paths of the report's files. `json` may be NULL. */
};
/* Each file is replaced at once. */
int evaluate_report_save(const struct evaluate_comparison *c, struct evaluate_files files,
                         struct err *err);

#endif
