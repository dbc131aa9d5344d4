/* CONCAT, FIND_IN_SET, IF, LOCATE, LOWER and REPLACE on constants.
 *
 * Thread: pure. Non-ASCII strings are left to the planner. */
#ifndef ROOST_ENGINE_SQL_LITERAL_CALL_H
#define ROOST_ENGINE_SQL_LITERAL_CALL_H

#include <stdbool.h>
#include <stddef.h>

#include "lib/base/str.h"

enum { SQL_LITERAL_ARGS = 16 };

/* args: NULL is SQL NULL. *ret is malloc'd or NULL. False: not one of them, or not with these arguments. */
bool sql_literal_call(struct str name, char *const *args, size_t n, char **ret, bool *ret_integer);

#endif
