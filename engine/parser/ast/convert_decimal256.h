/* Conversions to and from DECIMAL above 38 digits. They change the expression in place.
 * Thread: values of one thread. */
#ifndef ROOST_ENGINE_PARSER_AST_CONVERT_DECIMAL256_H
#define ROOST_ENGINE_PARSER_AST_CONVERT_DECIMAL256_H

#include <jansson.h>

#include "engine/common/types/decimal256.h"

/* checked: a value beyond the target's precision becomes NULL. False: neither type is such a DECIMAL. */
bool plan_decimal256_convert(json_t *e, struct types_type from, struct types_type to, bool checked);
/* A value of any scalar type becomes its decimal string. */
void plan_decimal256_text(json_t *e, struct types_type from);

#endif
