/* Rows of the exchange format, and lines of text, to a client's sink.
 *
 * Thread: the session's. Memory: one block of rows at a time. */
#ifndef ROOST_ENGINE_SQL_RESULT_H
#define ROOST_ENGINE_SQL_RESULT_H

#include <jansson.h>

#include "engine/planner/query/query.h"
#include "engine/sql/result/sink.h"
#include "engine/common/exchange/format.h"

enum sql_type sql_result_type(enum xchg_type type);

/* By column of a bound query: whether its user wrote a LARGEINT (a column of that type, or a CAST to it). What else
 * is of 128 bits is a sum of integers, a BIGINT to StarRocks' users. malloc'd. */
bool *sql_result_large(const struct plan_query *q);
/* names: as the user sees the columns; as many as the reader has, and as `large` has. Integers of 128 bits are
 * BIGINT where all rows allow it, unless `large`; else DECIMAL(38, 0). */
int sql_result_send(struct xchg_reader *rows, const char *const *names, const bool *large, size_t n,
                    struct sql_sink *sink, struct err *err);
/* The columns as that would send them, malloc'd. NULL if a type depends on the rows. */
struct sql_column *sql_result_columns(const struct xchg_reader *rows, const char *const *names,
                                      const bool *large, size_t n);
/* lines: an array of arrays of n strings (or null). */
int sql_result_send_lines(const json_t *lines, const char *const *names, size_t n,
                          struct sql_sink *sink, struct err *err);

#endif
