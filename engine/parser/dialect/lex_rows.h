/* Skips the rows of a long INSERT, for the passes that look only for names and operators. Thread: any. */
#pragma once

#include "engine/parser/dialect/lex.h"

/* Between the rows of VALUES, this moves past further rows of only numbers, strings and NULL, much faster than token by token. It does
 * nothing elsewhere. `last` is the token that the lexer has just returned. */
void sql_lex_skip_rows(struct sql_lexer *lx, const struct sql_token *last);
