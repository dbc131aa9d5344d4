/* Reads the offset of a string that is compared with an instant. instants.h does so for literals beside instants, but other strings are
 * known only by their type. So the type of an instant, and of a time computed from it, has the zone in which it is shown, as origin.zone.
 * Thread: the binder's. */
#pragma once

#include "engine/planner/bind/typed.h"

/* These functions return `type`, with a zone if the column, the member, the operand or the call has one. */
struct types_type bind_zone_of_scanned(struct typed *t, const struct plan_table *table,
                                       const char *column, struct types_type type);
struct types_type bind_zone_of_member(struct typed *t, struct types_type of, const char *name,
                                      struct types_type type);
struct types_type bind_zone_inherited(struct types_type from, struct types_type type);
struct types_type bind_zone_of_call(const struct typed_call *c, const char *name,
                                    struct types_type type);

/* If e is a string that may have a zone, and `other` has one, e becomes the text of its local time in that zone. */
void bind_zone_read(const struct typed *t, json_t *e, struct types_type type,
                    struct types_type other);
/* The same for all strings of a list that has an instant. */
void bind_zone_read_all(const struct typed *t, json_t *const *items, struct types_type *types,
                        size_t n);
/* The same for the operands of a call that subtracts times. */
void bind_zone_read_difference(const struct typed_call *c, const char *name);
/* The same for column i of a subquery. */
void bind_zone_read_column(struct typed *t, json_t *query, const struct typed_row *row, size_t i,
                           struct types_type other);

/* The items are to become one column. If they have an instant, and only times and literals of times besides, those literals become local
 * times. The column is a string all the same, so origin.time_text tells comparisons to convert it. */
void bind_zone_read_choices(const struct typed *t, json_t *const *items, struct types_type *types,
                            size_t n);
