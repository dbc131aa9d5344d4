/* Handles the constants, intervals and calls that are combined with an instant. instants.h has the rules. Thread: the binder's. */
#pragma once

#include "engine/planner/bind/instant_value.h"

/* Returns the name in a CALL or a function node. */
const char *bind_callee(const json_t *call);
/* Returns whether e is a literal of an hour that the zone repeats. Any other literal compares with the local time as it would with
 * the instant, and then prunes. */
bool bind_instant_is_repeated(const struct instants *in, json_t *e);
/* Whether e is a string literal of a time that is followed by an offset or a region's name. */
bool bind_literal_has_offset(const json_t *e);
/* The same, or by any other suffix. */
bool bind_literal_has_zone(const json_t *e);
/* Whether e is a string literal of a time without a suffix. */
bool bind_literal_is_local_time(const json_t *e);
/* A constant with a zone of its own becomes the same instant in the session's zone. */
void bind_instant_convert_constant(const struct instants *in, json_t *e);
/* The same for each of the compared operands, if one of them is an instant. */
void bind_instant_convert_constants(const struct instants *in, const json_t *operands);
/* The same only for literals with an offset among times and for the quoted literals of STANDARD_SQL, which would take the instant's type and lose their offset. */
void bind_instant_convert_untyped(const struct instants *in, const json_t *operands);
/* Returns whether e converts a Unix time, a time of another zone or a text with a zone to the session's zone. */
bool bind_instant_is_converted(const struct instants *in, const json_t *e);
/* Returns a new expression that converts it to UTC instead. */
json_t *bind_instant_utc_of_converted(const struct instants *in, const json_t *e);

/* The binder shares some nodes, so an operand is replaced in its parent. Only an equivalent expression replaces a node itself. */
void bind_set_argument(json_t *call, size_t i, json_t *value /* stolen */);
void bind_instant_argument_to_utc(struct instants *in, json_t *call, size_t i);
/* The expression, whose operands are now in UTC, becomes an instant again, or an array of local times. */
void bind_instant_localize(const struct instants *in, json_t *e);
void bind_instant_localize_elements(const struct instants *in, json_t *e);

/* If the call is the end of a time_slice() whose start is an instant, it becomes that start plus the length, and this returns true. */
bool bind_instant_end_of_slice(struct instants *in, json_t *call);

/* Returns whether e is an interval of hours or smaller units. */
bool bind_instant_is_fixed_interval(const json_t *e);
/* Returns whether the call counts the seconds since 1970 of its last argument. */
bool bind_instant_is_epoch(const json_t *call);
/* Returns whether the tree could give other results for local times at that fixed offset than for their instants. */
bool bind_instant_needs_offset(json_t *tree, int east);
/* The call subtracts its last two arguments. It counts elapsed time if one is an instant, and the other too or a literal with an offset. */
void bind_instant_subtract(struct instants *in, json_t *call);
