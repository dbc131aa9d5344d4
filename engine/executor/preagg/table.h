/* Rows in memory as a table: the function roost_rows('token').
 *
 * Thread: fill() is called from any of DuckDB's threads. Ownership: a table is closed after the statements that name it have ended. */
#ifndef ROOST_ENGINE_PREAGG_TABLE_H
#define ROOST_ENGINE_PREAGG_TABLE_H

#include "engine/executor/preagg/values.h"
#include "engine/executor/scan/output.h"
#include "engine/executor/types/types.h"

#define PREAGG_FUNCTION "roost_rows"

struct preagg_table {
	VEC(struct xchg_column) columns; /* named o0, o1…; none is nested */
	size_t rows;
	void (*fill)(void *arg, size_t first, size_t n, duckdb_data_chunk chunk);
	void *arg;
	char token[SCAN_TOKEN_LEN + 1]; /* empty until it is open */
};

int preagg_register(duckdb_connection con, struct err *err);
const char *preagg_table_open(struct preagg_table *t); /* returns its token */
void preagg_table_close(struct preagg_table *t);

struct preagg_output { /* a vector that is being filled */
	duckdb_vector vector;
	char *data;
	size_t width;
	uint64_t *valid;
};
struct preagg_output preagg_output_of(const struct preagg_table *t, duckdb_data_chunk chunk,
                                      size_t column);
void preagg_output_null(struct preagg_output *o, size_t row);

/* value.p NULL is NULL. A number has at least the column's width. A string is not copied, and is followed by PREAGG_PADDING bytes. */
SEGMENT_INLINE void preagg_output_put(struct preagg_output *o, size_t row, struct str value)
{
	if (!value.p)
		preagg_output_null(o, row);
	else if (!o->width)
		scan_put_string((duckdb_string_t *)o->data + row, value, (uintptr_t)value.p);
	else if (o->width == sizeof(__int128))
		memcpy(o->data + row * sizeof(__int128), value.p, sizeof(__int128));
	else if (o->width == sizeof(int64_t))
		memcpy(o->data + row * sizeof(int64_t), value.p, sizeof(int64_t));
	else
		memcpy(o->data + row * o->width, value.p, o->width);
}

#endif
