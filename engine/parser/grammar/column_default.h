/* The value after DEFAULT in a column definition. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_COLUMN_DEFAULT_H
#define ROOST_ENGINE_PARSER_GRAMMAR_COLUMN_DEFAULT_H

#include "engine/parser/grammar/create_table.h"

/* *ret: a literal without its quotes, CURRENT_TIMESTAMP or a UUID function; unchanged for NULL. The caller frees it. */
int sql_parse_default(struct sql_parser *p, char **ret);

#endif
