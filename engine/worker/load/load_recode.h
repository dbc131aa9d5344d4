/* CSV with any separator and row delimiter, as CSV by RFC 4180, which DuckDB reads. Thread: one a body. */
#ifndef ROOST_ENGINE_NODE_LOAD_RECODE_H
#define ROOST_ENGINE_NODE_LOAD_RECODE_H

#include <jansson.h>

#include "lib/base/buf.h"
#include "lib/base/str.h"

struct node_recode {
	struct str separator, delimiter, enclose, escape; /* borrowed */
	struct buf rest;                                  /* may be the beginning of one of them */
	bool in_row, in_field, quoted;
};
/* dialect: the headers column_separator, row_delimiter, enclose and escape, unescaped. */
struct node_recode *node_recode_new(const json_t *dialect);
void node_recode_free(struct node_recode *r);
/* Appends at most 4 bytes for each that it was given. False: the last ones end inside of quotes. */
bool node_recode_add(struct node_recode *r, struct str bytes, bool last, struct buf *out);

#endif
