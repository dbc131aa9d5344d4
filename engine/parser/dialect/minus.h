/* A driver that puts -5 behind a minus sign sends --5. MySQL subtracts; StarRocks skips the rest of the line, with any WHERE clause.
 * Statements that change data therefore reject it. Thread: any. */
#ifndef ROOST_ENGINE_PARSER_DIALECT_MINUS_H
#define ROOST_ENGINE_PARSER_DIALECT_MINUS_H

#include "engine/parser/dialect/lex.h"

/* Whether a -- that may be two minus signs follows the token on its line. */
bool sql_minus_follows(struct str sql, const struct sql_token *t);
/* Error 1064 if so. */
int sql_check_minus(struct str sql, const struct sql_token *t, struct err *err);

#endif
