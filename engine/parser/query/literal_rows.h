/* A VALUES list that has only literals, read without building a tree.
 *
 * Thread: any. Ownership: the cells point into the text. Limits: those of parse.h. */
#pragma once

#include "lib/base/str.h"
#include "lib/base/vec.h"

enum qp_cell_kind {
	QP_CELL_NULL,
	QP_CELL_DEFAULT,
	QP_CELL_BOOLEAN, /* The text is 0 or 1. */
	QP_CELL_NUMBER,  /* The text includes a minus sign. */
	QP_CELL_STRING,  /* In these three, the text is the token with its quotes. */
	QP_CELL_DATE,
	QP_CELL_DATETIME,
};

struct qp_cell {
	enum qp_cell_kind kind;
	struct str text;
};

struct qp_literal_rows {
	VEC(struct qp_cell) cells; /* The cells, row by row. */
	size_t width, rows;
};

/* Returns false, and leaves *ret without rows, for any other text. qp_parse() accepts every text that this function does.
 * defaults: as in qp_options. */
bool qp_literal_rows_read(struct str sql, bool defaults, struct qp_literal_rows *ret);
void qp_literal_rows_release(struct qp_literal_rows *rows);
