/* The mode ALLOW_THROW_EXCEPTION: CAST, parse_json, str_to_date and str2date fail where they would turn a value into NULL.
 *
 * Thread: any. */
#ifndef ROOST_ENGINE_PARSER_TRANSLATE_RAISING_H
#define ROOST_ENGINE_PARSER_TRANSLATE_RAISING_H

#include <jansson.h>

/* NULL unless e is such a conversion, with translated operands. Otherwise a new expression that checks it, which the caller
 * completes with sql_raising_finish(). The operand of e may change, so that it is evaluated once.
 * written_type: of a CAST, in the user's spelling. */
json_t *sql_raising(json_t *e, const char *written_type);
/* conversion (borrowed): the translation of e. */
void sql_raising_finish(json_t *checked, json_t *conversion);

#endif
