/* TIME. Inside a query it is a number of microseconds, so DuckDB compares, sorts and groups it correctly in any function.
 * It becomes its text in results, and wherever the binder loses track of its type. */
#ifndef ROOST_ENGINE_BIND_TYPED_TIME_H
#define ROOST_ENGINE_BIND_TYPED_TIME_H

#include "engine/planner/bind/typed.h"

/* Each TIME in e becomes its text. Returns the new type. */
struct types_type bind_time_as_text(struct typed *t, json_t *e, struct types_type type);
/* The same for the columns of the outermost query. */
void bind_time_results(struct typed *t, json_t *node, const struct typed_row *row);
/* Replaces a call of PLAN_TODAY. */
int bind_time_today(const struct typed *t, json_t *call);

/* Functions that make a TIME or read its fields. True: the call has its final form and type. */
bool bind_time_call(const struct typed_call *c, const char *name, struct types_type *ret);
/* Converts the TIME arguments of any other function, unless its signature passes them on to the result. */
void bind_time_arguments(const struct typed_call *c, const char *name);
/* For a call that prints them, or whose type turns out to be unknown. */
void bind_time_arguments_as_text(const struct typed_call *c);
/* For of[key]. */
void bind_time_subscript(struct typed *t, struct types_type of, json_t *key,
                         struct types_type type);

/* For <, > and BETWEEN of times and strings. A string that is no time is compared with the TIME's text, as in StarRocks. */
void bind_time_order_with_strings(json_t *const *items, const struct types_type *types, size_t n);
/* The same for ANY and ALL. False: the operands have other types, and are unchanged. */
bool bind_time_order_subquery_with_strings(struct typed *t, json_t *left, struct types_type type,
                                           json_t *node, const struct typed_row *row);
/* Whether date_part() of that field is a DOUBLE: it has a fraction, or is not known before the rows are. */
bool bind_time_field_is_double(json_t *field);

#endif
