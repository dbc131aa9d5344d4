/* How a row of the functions' table is written; for plan/functions*.c alone. */
#ifndef ROOST_ENGINE_PLAN_FUNCTIONS_PRIV_H
#define ROOST_ENGINE_PLAN_FUNCTIONS_PRIV_H

#include <stddef.h>

#include "engine/parser/functions/functions.h"

enum { MANY = PLAN_FN_MANY, AGG = PLAN_FN_AGGREGATE, NUM = PLAN_FN_NUMERIC };

#define FN(name, least, most, types) { name, NULL, least, most, 0, PLAN_RW_NONE, types }
#define FN_AS(name, duck, least, most, types) { name, duck, least, most, 0, PLAN_RW_NONE, types }
#define FN_NUM(name, least, most, types) { name, NULL, least, most, NUM, PLAN_RW_NONE, types }
#define FN_AGG(name, least, most, types) { name, NULL, least, most, AGG, PLAN_RW_NONE, types }
#define FN_IS(name, least, most, form) { name, form, least, most, 0, PLAN_RW_FORM, NULL }
#define FN_MADE(name, types) { name, NULL, 0, MANY, PLAN_FN_MADE, PLAN_RW_NONE, types }

/* family_misc.c: the functions that macros and rewrites call. */
extern const struct plan_function plan_functions_more[], plan_functions_trino[];
extern const size_t plan_functions_more_n, plan_functions_trino_n;

#endif
