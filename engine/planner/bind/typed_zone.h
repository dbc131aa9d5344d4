/* Reads the offset of a string that is compared with an instant. instants.h does so for literals, but other strings are known only by
 * their type. So the type of an instant has the zone in which it is shown, as origin.zone. Thread: the binder's. */
#pragma once

#include "engine/planner/bind/typed.h"

/* These functions return `type`, with a zone if the column or the call is an instant. */
struct types_type bind_zone_of_scanned(struct typed *t, const struct plan_table *table,
                                       const char *column, struct types_type type);
struct types_type bind_zone_of_call(struct typed *t, const json_t *call, struct types_type type);

/* If e is a string but no literal, and `other` an instant, e becomes the text of its local time in that zone. */
void bind_zone_read(const struct typed *t, json_t *e, struct types_type type,
                    struct types_type other);
/* The same for column i of a subquery, which may be a literal too. */
void bind_zone_read_column(struct typed *t, json_t *query, const struct typed_row *row, size_t i,
                           struct types_type other);
