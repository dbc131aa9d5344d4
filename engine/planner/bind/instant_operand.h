/* Handles the constants, intervals and calls that are combined with an instant. instants.h has the rules. Thread: the binder's. */
#pragma once

#include "engine/planner/bind/instant_value.h"

/* Returns the name in a CALL or a function node. */
const char *bind_callee(const json_t *call);
/* Returns whether e is a literal of an hour that the zone repeats. Any other literal compares with the local time as it would with
 * the instant, and then prunes. */
bool bind_instant_is_repeated(const struct instants *in, json_t *e);
/* If one of the compared operands is an instant, each constant with a zone of its own becomes the same instant in the session's zone. */
void bind_instant_convert_constants(const struct instants *in, const json_t *operands);

/* Returns whether e is an interval of hours or smaller units. */
bool bind_instant_is_fixed_interval(const json_t *e);
/* Returns whether the call counts the seconds since 1970 of its last argument. */
bool bind_instant_is_epoch(const json_t *call);
/* Returns whether the tree could give other results for local times at that fixed offset than for their instants. */
bool bind_instant_needs_offset(json_t *tree, int east);
