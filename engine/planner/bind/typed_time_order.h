/* The order of times and strings under ANY and ALL. Thread: any. */
#ifndef ROOST_ENGINE_BIND_TYPED_TIME_ORDER_H
#define ROOST_ENGINE_BIND_TYPED_TIME_ORDER_H

#include "engine/planner/bind/typed.h"

/* For left < ANY (node) and its like. False, with nothing changed, unless one side is a TIME and the other a string. */
bool bind_typed_order_subquery_with_strings(struct typed *t, json_t *left, struct types_type type,
                                            json_t *node, const struct typed_row *row);

#endif
