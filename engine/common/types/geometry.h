/* Points, lines, polygons and circles on the Earth's sphere, and their well-known text (WKT). Edges are great circles.
 * Thread: one owner. */
#ifndef ROOST_ENGINE_COMMON_TYPES_GEOMETRY_H
#define ROOST_ENGINE_COMMON_TYPES_GEOMETRY_H

#include "lib/base/buf.h"
#include "lib/base/vec.h"

struct types_vertex {
	double longitude, latitude;
	struct types_direction {
		double x, y, z;
	} at;
	bool first; /* of a line or ring */
};

struct types_shape {
	enum { TYPES_POINT, TYPES_LINE, TYPES_POLYGON, TYPES_CIRCLE } kind;
	VEC(struct types_vertex) vertices;
	double radius; /* in meters */
};
void types_shape_release(struct types_shape *s);

/* s starts zeroed, and is released after a failure too. */
bool types_shape_parse(struct str text, struct types_shape *s);
void types_shape_print(const struct types_shape *s, struct buf *out);
/* The border counts as inside. A polygon must fit in a hemisphere. Compares each pair of edges. */
bool types_shape_contains(const struct types_shape *outer, const struct types_shape *inner);

#endif
