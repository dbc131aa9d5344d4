/* The hidden copies in UTC of an Iceberg table's columns with instants. planner/bind/instants.h explains their use.
 *
 * A copy is a FIELD with the ID of its column, and that column's name as "copy_of". Copies follow the table's own columns. Only a zone with
 * a name needs them. Thread: any. */
#pragma once

#include "engine/planner/query/query.h"

#define PLAN_RESERVED_PREFIX "__roost_"

/* Unlike convert_tz(), this function keeps a time such as 9999-12-31 23:59:59 that leaves the range of DATETIME. */
#define PLAN_SHIFT_ZONE "roost_shift_zone"
json_t *plan_shift_zone(json_t *time /* stolen */, const char *from, const char *to);

bool plan_has_instants(const json_t *field);
/* Returns whether two nested FIELDs have the same shape, with instants in the same places. Two NULLs do. */
bool plan_has_same_instants(const json_t *a, const json_t *b);
/* Returns the FIELDs of the copies as a new array. rpc.h describes `zone`. */
json_t *plan_copies_of(const json_t *fields, const json_t *zone);
/* Returns whether a FIELD of the table has instants that queries keep. The FIELD may be NULL. */
bool plan_keeps_instants(const struct plan_table *t, const json_t *field);
/* These functions return the name of a column's copy, and that of a copy's column. They return their argument if there is none. */
const char *plan_copy_name(const struct plan_table *t, const char *column);
const char *plan_original_name(const struct plan_table *t, const char *column);
bool plan_is_copy(const struct plan_table *t, size_t column);
