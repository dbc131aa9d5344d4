/* Decimal quotients whose rounding would show in what is computed from them. Thread and errors: as in typed.h.
 *
 * round(a / b, n) divides to n places. In STANDARD_SQL, an expression that multiplies a quotient, divides by one or raises one to a
 * power is bound twice: as it is written, for its type, and with quotients of 18 places, for its value.
 * A quotient that is a key of GROUP BY stays as it is, because DuckDB must find it among the keys. */
#pragma once

#include "engine/parser/ast/exact.h"
#include "engine/planner/bind/typed.h"

/* Binds e with `bind`, once or twice. */
int bind_quotient_value(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind);
/* Returns a copy of a SELECT's unbound group keys for typed_quotients, or NULL if it needs none. */
json_t *bind_quotient_keys(const json_t *select);
/* Gives a division or an average more decimal places if necessary. The call's arguments must be bound. */
void bind_quotient_lengthen(const struct typed_call *c, const char *name);
/* Notes that a value of that type is a factor, a divisor or an argument of a power. */
void bind_quotient_scale(struct typed *t, struct types_type type);
/* Handles round(x, places): if x is a quotient, the division rounds to `places`. Returns the type of x. */
struct types_type bind_quotient_round(const struct typed_call *c, int places);
/* Handles truncate(), floor() and ceil() of type `result`: if x is a quotient, the division rounds in their direction. Returns the type of x. */
struct types_type bind_quotient_direct(const struct typed_call *c, enum plan_exact kernel,
                                       struct types_type result);
