/* Types in angle brackets and functions with arrows, as DuckDB spells them; for normalise.c alone.
 *
 * ARRAY<MAP<INT, STRING>> is MAP(INT, STRING)[], (x, y) -> x + y is lambda x, y: x + y. Thread: plain functions over the caller's
 * tokens. Errors: SQL_ERR(1064) with the place. */
#ifndef ROOST_ENGINE_DIALECT_NESTED_H
#define ROOST_ENGINE_DIALECT_NESTED_H

#include "engine/parser/dialect/lex.h"

struct sql_ahead { /* where normalise.c stands */
	struct sql_lexer *lx;
	struct sql_token *last, *next; /* the one that was read last, and the one after it */
};

/* The last token is ARRAY, MAP or STRUCT and the next is <. */
int sql_nested_type(const struct sql_ahead *at, struct buf *out, struct err *err);
/* The last token is a name or an opening parenthesis. *ret_done: parameters and an arrow were read and written. */
int sql_lambda_head(const struct sql_ahead *at, struct buf *out, bool *ret_done, struct err *err);

#endif
