/* CREATE FUNCTION and DROP FUNCTION. The payload is {global, parameters: [{name, type, declared}…], body (of CREATE)}. */
#ifndef ROOST_ENGINE_PARSER_GRAMMAR_FUNCTION_H
#define ROOST_ENGINE_PARSER_GRAMMAR_FUNCTION_H

#include "engine/parser/grammar/statement.h"

/* False: it is another statement; else p->rc tells. */
bool sql_parse_function(struct sql_parser *p, struct sql_statement *st);
/* Policies share these. */
void sql_parse_parameters(struct sql_parser *p, bool named, json_t *list);
void sql_set_body(struct sql_parser *p, struct str body, json_t *object);

#endif
