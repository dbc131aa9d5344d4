/* Where the rows of a kept shape lie: a key with another value may be in another tablet, which is another plan of that shape.
 * Thread: a route is read only once it is made. */
#ifndef ROOST_ENGINE_SQL_ROUTE_H
#define ROOST_ENGINE_SQL_ROUTE_H

#include <stdbool.h>

#include "engine/planner/query/query.h"
#include "engine/sql/plancache/kept.h"

struct sql_route;
/* Of a marked statement that is bound. *ret: NULL when every value reads the same tablets; false: not to be told. */
bool sql_route_make(const struct sql_shape *s, const struct plan_query *marked,
                    struct sql_route **ret);
void sql_route_free(struct sql_route *r);
/* Adds to the shape's key which tablets its literals mean; false: they do not say. Once for a shape. */
bool sql_route_take(const struct sql_route *r, struct sql_shape *s);

#include "lib/base/mem.h"
DEFINE_CLEANUP(struct sql_route, sql_route_free)

#endif
