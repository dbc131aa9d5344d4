/* The bodies of the scalar functions that neither DuckDB nor the executor implements directly (ast/call.h).
 *
 * Thread: any. Errors: SQL_ERR(1064) for a literal argument that the function does not accept. */
#ifndef ROOST_ENGINE_PARSER_TRANSLATE_BODY_H
#define ROOST_ENGINE_PARSER_TRANSLATE_BODY_H

#include "engine/parser/functions/functions.h"
#include "lib/base/err.h"

/* Key of a cast in a body: a LARGEINT keeps its type. The binder removes it. */
#define SQL_KEEPS_LARGEINT "keeps_largeint"

bool sql_has_body(const struct plan_function *f);
/* The body before its conversions. call: a FUNCTION whose arguments are literals and ARGUMENT nodes; it may change. */
int sql_body(const struct plan_function *f, json_t *call, json_t **ret, struct err *err);

/* The arguments of a call as one string, which is NULL if one of them is. */
json_t *sql_concatenated(const json_t *call);

#endif
