/* Keeps the elements of a stored array instants. instants.h has the rules. Thread: the binder's. */
#pragma once

#include "engine/planner/bind/instant_value.h"

/* If the call orders, deduplicates or searches such an array, it does so in UTC, and this returns true. */
bool bind_instant_array_call(struct instants *in, json_t *call);
/* If the table function unnests such arrays, it yields the UTC forms, and each reference to an element converts them. */
void bind_instant_unnest(struct instants *in, const json_t *ref);
