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

/* The binder's types of a query's columns, which outlive it: nested ones are UNKNOWN. malloc'd. */
struct types_type *sql_result_types(const struct types_type *types, size_t n);
/* names: as the user sees the columns; as many as the reader has, and as `types` has. A sum of integers has 128 bits: it is a
 * BIGINT where all rows allow it, else a DECIMAL(38, 0), as a LARGEINT is. */
int sql_result_send(struct xchg_reader *rows, const char *const *names,
                    const struct types_type *types, size_t n, struct sql_sink *sink,
                    struct err *err);
/* The columns as that would send them, malloc'd. NULL if a type depends on the rows. */
struct sql_column *sql_result_columns(const struct xchg_reader *rows, const char *const *names,
                                      const struct types_type *types, size_t n,
                                      const struct sql_sink *sink);
/* lines: an array of arrays of n strings (or null). */
int sql_result_send_lines(const json_t *lines, const char *const *names, size_t n,
                          struct sql_sink *sink, struct err *err);

#endif
