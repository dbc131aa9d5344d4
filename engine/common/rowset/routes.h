/* Which values go to which partition, packed into one string: a write carries up to 100,000 routes.
 *
 * A field is LENGTH:BYTES, or - for NULL. A route is r and the fields id, name, from and to; or l and the fields id, name and
 * a tuple, which in turn is a field for each column. Thread: plain values. */
#ifndef ROOST_ENGINE_ROWSET_ROUTES_H
#define ROOST_ENGINE_ROWSET_ROUTES_H

#include <stdint.h>

#include "lib/base/buf.h"
#include "lib/base/str.h"

enum { ROWSET_VALUE_MAX = 1024 }; /* of a partition value, with its NUL */

struct rowset_route {
	struct str id, name, from /* or the tuple */, to; /* p NULL: unbounded */
	bool range;
};

/* values: a tuple of that many columns; with 0 columns, the two bounds of a range. */
void rowset_route_add(struct buf *out, int64_t id, const char *name, const char *const *values,
                      size_t columns);
/* False at the end, or at a malformed route, which stays in *rest. */
bool rowset_route_next(struct str *rest, struct rowset_route *ret);

#endif
