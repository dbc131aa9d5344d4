/* SQL macros: lambda expressions over DuckDB's and the executor's functions, which the query parser reads.
 *
 *     (a, b) -> roost_units('months', b, a)
 *
 * A macro without parameters is a plain expression. It may call the macros of functions/internal.c. An argument that is large or
 * not deterministic is evaluated once, however often the macro names it. list_transform([value], x -> …)[1] names another value.
 *
 * The catalog stores a digest of each expanded partition expression, so a changed expansion ends the pruning of existing tables by it.
 * Thread: any. Results are new references, and `arguments`, an array of expressions, is stolen. */
#ifndef ROOST_ENGINE_PARSER_TRANSLATE_MACRO_H
#define ROOST_ENGINE_PARSER_TRANSLATE_MACRO_H

#include "engine/parser/functions/functions.h"

#include <jansson.h>

enum { SQL_MACRO_PARAMETERS_MAX = 9, SQL_WEIGHT_MAX = 128 };

/* The cost of repeating an expression, in nodes, up to SQL_WEIGHT_MAX. */
int sql_weight(json_t *e);

json_t *sql_macro(const char *sql, json_t *arguments);
/* The same, but NULL if an argument is. */
json_t *sql_macro_strict(const char *sql, json_t *arguments);

/* Expands a call of a function that is defined by macros. */
json_t *sql_macro_call(const struct plan_function *f, const json_t *call);
/* The same for a window, over which the macro's aggregates are computed. NULL: it has none. */
json_t *sql_macro_over(const struct plan_function *f, const json_t *window);

/* Appends the defaults of the arguments that the call omits. */
void sql_add_defaults(const struct plan_function *f, json_t *call);
typedef json_t *(*sql_builder)(const void *arg, const json_t *operands);
/* Returns what `build` makes of the call's arguments. It may copy each of them, because large and volatile ones are computed first. */
json_t *sql_with_operands(const json_t *call, sql_builder build, const void *arg);
/* name() of the call's arguments, but a NULL of its type if one of them is NULL. */
json_t *sql_strict_call(const char *name, const json_t *call);
/* Whether it is a macro of DuckDB that names its first argument twice. */
bool sql_repeats_operand(const char *function);
/* For an expression whose first operand DuckDB repeats: if that is not deterministic, or has many such expressions nested in it,
 * e is changed to compute it once. */
void sql_evaluate_once(json_t *e, json_t *const *operands, size_t n);
/* Translates a call of named_struct(). NULL: the arguments are not pairs of a name and a value. */
json_t *sql_named_struct(const json_t *call);

#endif
