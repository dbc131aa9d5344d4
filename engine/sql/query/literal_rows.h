/* The rows of INSERT … VALUES as an input of the writer, so that no statement is bound, printed and parsed for them.
 *
 * The rows are converted only if every value fits its column (literal_value.h). Any other INSERT is bound as a query,
 * which therefore gives all errors about values and column lists. Thread: the statement's. */
#pragma once

#include "engine/parser/query/literal_rows.h"
#include "engine/scheduler/coord/dag.h"
#include "engine/sql/session/query.h"

struct sql_literal_insert {
	const struct sql_query_context *cx;
	const struct sql_insert *asked;
	const struct qp_literal_rows *rows;
	json_t *output; /* The write's OUTPUT (rpc.h). Its merge.unique is set. */
	/* Reserves n AUTO_INCREMENT values. It is called last, so that rows which are not converted use up none. */
	int (*reserve)(void *arg, int64_t n, int64_t *ret_first, struct err *err);
	void *arg;
};

/* *ret is an INPUT (rpc.h) with the table's columns, or NULL if the statement must be bound. Its `losses` count the rounded values. */
int sql_literal_rows_convert(const struct sql_literal_insert *in, json_t **ret, struct err *err);
/* Makes the only task of a plan write that input. */
void sql_literal_rows_attach(json_t *input, bool is_profiled, struct coord_stage *stage);
