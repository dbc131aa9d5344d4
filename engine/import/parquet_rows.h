/* Reads the flat columns of a Parquet file as cells, so that its rows can be checked for totals like those of a CSV file.
 *
 * Thread: one. Limits: it holds one page of each column, and ignores the columns that common/parquet cannot decode. */
#pragma once

#include "engine/import/import_priv.h"

/* Sets r->parquet, and adds the columns to r->im. */
int import_parquet_open(struct import_rows *r, struct err *err);
/* Fills r->cells, which are valid until the next call, or returns IMPORT_END. */
int import_parquet_next(struct import_rows *r, struct err *err);
void import_parquet_close(struct import_parquet *p);
