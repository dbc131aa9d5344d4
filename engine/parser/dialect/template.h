/* What a function becomes, as parser/functions/functions.c writes it: "roost_units('month',$2,$1)".
 *
 * A form is $n (the n-th argument), 'text', a whole number, cast(form,TYPE), or name(form,…), where name may be an operator, a
 * comparison, coalesce, not, and, is_null, not_null, distinct (IS DISTINCT FROM), item (x[k]), join (||) or has (an array an item, NULL too).
 * \x;y:form is a function of items, x and y in it are @x and @y; let(form,\x:form) names a value.
 * Forms for one, two… arguments more than the least stand behind |. Only a constant may stand twice, so that nesting does not
 * multiply: the others are named, as each(form) does for all of them; strict(form) is besides NULL when one of them is.
 * when(condition,form) is NULL otherwise. Behind ... a form takes what it gave so far and the next argument, or two where the least are three.
 * Thread: any. */
#ifndef ROOST_ENGINE_PARSER_DIALECT_TEMPLATE_H
#define ROOST_ENGINE_PARSER_DIALECT_TEMPLATE_H

#include "engine/parser/functions/functions.h"

#include <jansson.h>

/* A new tree that holds the call's arguments. */
json_t *sql_form(const struct plan_function *f, const json_t *call);

/* The same of a window: the form's aggregates are over it. NULL: it has none. */
json_t *sql_form_over(const struct plan_function *f, const json_t *window);

json_t *sql_form_of(const char *text, json_t *arguments /* stolen */);

/* Appends the defaults of the arguments that the call omits. */
void sql_form_defaults(const struct plan_function *f, json_t *call);
/* name(arguments), but NULL if one of them is. At most SQL_FORM_ARGUMENTS. */
enum { SQL_FORM_ARGUMENTS = 9 };
json_t *sql_form_strict(const char *name, const json_t *call);

/* For an expression whose first operand DuckDB repeats: if that is not deterministic, e is changed to compute it once. */
void sql_form_once(json_t *e, json_t *const *operands, size_t n);

/* struct('name',form,…) of a form. NULL: they are no pairs of a name and a value. */
json_t *sql_named_struct(const json_t *pairs);

#endif
