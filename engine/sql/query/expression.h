/* Expressions in the definition of a table: generated columns, and what it is partitioned by. Thread: the session's. */
#ifndef ROOST_ENGINE_SQL_EXPRESSION_H
#define ROOST_ENGINE_SQL_EXPRESSION_H

#include <jansson.h>

#include "engine/sql/session/session.h"

/* Makes catalog/state/command.h's EXPRESSION of one that has only its text. columns: as create_table's. declared: what it is cast to, or NULL. */
int sql_expression_compile(struct sql_session *s, const json_t *columns, const char *declared,
                           json_t *expression, struct err *err);
/* All of them in create_table's payload. */
int sql_expressions_compile(struct sql_session *s, json_t *definition, struct err *err);

#endif
