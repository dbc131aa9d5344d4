/* Expressions in the definition of a table: generated columns, and what it is partitioned by. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_EXPRESSION_H
#define ROOST_ENGINE_SQL_EXPRESSION_H

#include <jansson.h>

#include "engine/sql/session/query.h"
#include "engine/sql/session/session.h"

/* Makes catalog/state/command.h's EXPRESSION of one that has only its text. columns: as create_table's. declared: what it is cast to, or NULL. */
int sql_expression_compile(struct sql_session *s, const json_t *columns, const char *declared,
                           json_t *expression, struct err *err);
/* The same for a column, if it is generated. A fraction for an integer column is rounded. */
int sql_generated_compile(struct sql_session *s, const json_t *columns, const json_t *column,
                          struct err *err);
/* All of them in create_table's payload. */
int sql_expressions_compile(struct sql_session *s, json_t *definition, struct err *err);
/* An expression over the fields or columns of a load, as the tree of "SELECT expression". With SQL_MODE_STRICT in the
 * context's modes, a conversion that fails in it raises an error that names the target. */
int sql_expression_of_row(const struct sql_query_context *cx, json_t *columns, const char *text,
                          const json_t *target /* the column that it fills, or NULL */,
                          json_t **ret, struct err *err);
/* Returns DuckDB's text, malloc'd, for a parsed expression over the columns of a row. */
int sql_expression_text(const struct sql_query_context *cx, json_t *columns, const json_t *e,
                        char **ret, struct err *err);
/* For a write under SQL_MODE_STRICT or ERROR_IF_OVERFLOW: maps the stored SQL of each generated column that can lose a value to SQL that
 * fails instead. The stored SQL stays lenient, because reads of older files evaluate it. */
int sql_overflow_checks(const struct sql_query_context *cx, json_t *columns, json_t **ret,
                        struct err *err);
/* load_plan.c: adds expressions, where, zone and overflow_checks to the answer to load/begin (rpc.h). request.timezone and
 * request.sql_mode default to the global ones. */
int sql_load_plan(struct sql_server *server, const json_t *request, json_t *answer,
                  struct err *err);

/* Sets the time zone of a load. given NULL: the global one. */
int sql_load_zone(struct sql_query_context *cx, const char *given, struct err *err);

#endif
