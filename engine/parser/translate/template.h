/* to_char, to_date and to_timestamp. Their constant template, in PostgreSQL's notation, is compiled into calls of other functions.
 *
 * Thread: any. Errors: SQL_ERR(1064) for a template that is not a constant, is too long, or has an unknown pattern. */
#ifndef ROOST_ENGINE_PARSER_TRANSLATE_TEMPLATE_H
#define ROOST_ENGINE_PARSER_TRANSLATE_TEMPLATE_H

#include "engine/parser/functions/functions.h"
#include "lib/base/err.h"

int sql_rewrite_template(const struct plan_function *f, const json_t *call, json_t **ret,
                         struct err *err);

#endif
