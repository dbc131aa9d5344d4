/* How a row of the functions' table is written; for plan/functions*.c alone. */
#ifndef ROOST_ENGINE_PLAN_FUNCTIONS_PRIV_H
#define ROOST_ENGINE_PLAN_FUNCTIONS_PRIV_H

#include <stddef.h>

#include "engine/parser/functions/functions.h"

enum { MANY = PLAN_FN_MANY, AGG = PLAN_FN_AGGREGATE, NUM = PLAN_FN_NUMERIC, WIN = PLAN_FN_WINDOW };

#define FN(name, least, most, types) { name, NULL, least, most, 0, PLAN_RW_NONE, types }
#define FN_AS(name, duck, least, most, types) { name, duck, least, most, 0, PLAN_RW_NONE, types }
#define FN_NUM(name, least, most, types) { name, NULL, least, most, NUM, PLAN_RW_NONE, types }
#define FN_FINITE(name, args) { name, NULL, args, args, NUM, PLAN_RW_FINITE, "r*>r" }
#define FN_AGG(name, least, most, types) { name, NULL, least, most, AGG, PLAN_RW_NONE, types }
#define FN_AGG_AS(name, duck, least, most, types) \
	{ name, duck, least, most, AGG, PLAN_RW_NONE, types }
#define FN_WIN(name, least, most, types) { name, NULL, least, most, WIN, PLAN_RW_NONE, types }
#define FN_RW(name, least, most, how, types) { name, NULL, least, most, 0, PLAN_RW_##how, types }
#define FN_IS(name, least, most, form) { name, form, least, most, 0, PLAN_RW_FORM, NULL }
/* years_add() and its like */
#define FN_SHIFT(unit, type)                                                                    \
	FN_IS(unit "_add", 2, 2, "roost_moment(+($1,to_" unit "(cast($2," type "))))"),         \
		FN_IS(unit "_sub", 2, 2, "roost_moment(-($1,to_" unit "(cast($2," type "))))"), \
		FN_IS(unit "_diff", 2, 2, "roost_units('" unit "',$2,$1)")
/* Letters that two stand for: DuckDB's functions give one for one. */
#define LOWER "lower(replace($1,'İ','i̇'))"
#define UPPER "upper(replace($1,'ß','SS'))"
#define FN_MADE(name, types) { name, NULL, 0, MANY, PLAN_FN_MADE, PLAN_RW_NONE, types }

/* functions_more.c: of arrays, maps, JSON, sets, digests; and what others become. */
extern const struct plan_function plan_functions_more[], plan_functions_trino[];
extern const size_t plan_functions_more_n, plan_functions_trino_n;

#endif
