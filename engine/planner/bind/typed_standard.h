/* The rules of STANDARD_SQL. They apply to the nodes that the parser has marked, so a view keeps the mode of its definition.
 * All arguments are bound already. Thread and errors: as in typed.h. */
#ifndef ROOST_ENGINE_BIND_TYPED_STANDARD_H
#define ROOST_ENGINE_BIND_TYPED_STANDARD_H

#include "engine/planner/bind/typed.h"

/* The quoted literals among the items take the common type of the others; an item may be NULL. In one column, they all remain
 * strings if one is no value of that type. The items must pass bind_standard_elapsed(). */
int bind_standard_literals(struct typed *t, enum types_use use, json_t *const *items,
                           struct types_type *types, size_t n);
/* The same for e beside one value. */
void bind_standard_literal(json_t *e, struct types_type *type, struct types_type other);
/* Rejects items that would convert a difference of times to a string or a number. A 0 compared with one becomes a TIME. */
int bind_standard_elapsed(struct typed *t, enum types_use use, json_t *const *items,
                          struct types_type *types, size_t n);
/* Types the literals among the arguments, and checks the operands of an operator. 1: the call is bound, and *ret is its type. */
int bind_standard_call(const struct typed_call *c, const char *name, struct types_type *ret);
/* Whether the quotient of c's operands may have more places than `result`. */
bool bind_standard_is_rounded(const struct typed_call *c, struct types_type result);
/* True: the cast has its final form. */
bool bind_standard_cast(json_t *e, struct types_type from, struct types_type to);

#endif
