#include "engine/common/types/geometry.h"

#include <math.h>

static const char *const names[] = { "POINT", "LINESTRING", "POLYGON", "CIRCLE" };
static const double EARTH_RADIUS = 6371010, TOLERANCE = 1e-13;

void types_shape_release(struct types_shape *s)
{
	vec_free(&s->vertices);
}

static bool accept(struct str *rest, const char *word)
{
	size_t n = strlen(word);
	*rest = str_trim(*rest);
	if (rest->len < n || !str_caseeqs((struct str){ rest->p, n }, word))
		return false;
	*rest = (struct str){ rest->p + n, rest->len - n };
	return true;
}

static bool number(struct str *rest, double bound, double *ret)
{
	size_t n = 0;
	*rest = str_trim(*rest);
	while (n < rest->len && rest->p[n] && strchr("0123456789+-.eE", rest->p[n]))
		n++;
	*rest = (struct str){ rest->p + n, rest->len - n };
	return str_to_double((struct str){ rest->p - n, n }, ret) == 0 && fabs(*ret) <= bound;
}

static bool path(struct str *rest, struct types_shape *s)
{
	size_t from = s->vertices.n;
	struct types_vertex v = { .first = true };
	for (; accept(rest, v.first ? "(" : ","); v.first = false) {
		if (!number(rest, 180, &v.longitude) || !number(rest, 90, &v.latitude))
			return false;
		double across = v.longitude * M_PI / 180, up = v.latitude * M_PI / 180;
		v.at = (struct types_direction){ cos(up) * cos(across), cos(up) * sin(across),
			                         sin(up) };
		vec_push(&s->vertices, v);
	}
	size_t n = s->vertices.n - from;
	if (!accept(rest, ")"))
		return false;
	if (s->kind != TYPES_POLYGON)
		return s->kind == TYPES_LINE ? n >= 2 : n == 1;
	return n >= 4 && s->vertices.v[from].longitude == v.longitude &&
	       s->vertices.v[from].latitude == v.latitude;
}

bool types_shape_parse(struct str text, struct types_shape *s)
{
	enum { RADIUS_MAX = 9999999 };
	while (!accept(&text, names[s->kind]))
		if (s->kind++ == TYPES_CIRCLE)
			return false;
	bool nested = s->kind >= TYPES_POLYGON;
	bool good = (!nested || accept(&text, "(")) && path(&text, s);
	while (good && s->kind == TYPES_POLYGON && accept(&text, ","))
		good = path(&text, s);
	if (good && s->kind == TYPES_CIRCLE)
		good = accept(&text, ",") && number(&text, RADIUS_MAX, &s->radius) &&
		       s->radius >= 0;
	return good && (!nested || accept(&text, ")")) && !text.len;
}

void types_shape_print(const struct types_shape *s, struct buf *out)
{
	(void)buf_addf(out, "%s (%s", names[s->kind], s->kind >= TYPES_POLYGON ? "(" : "");
	for (size_t i = 0; i < s->vertices.n; i++) {
		const struct types_vertex *v = &s->vertices.v[i];
		(void)buf_addf(out, "%s%.15g %.15g",
		               !i         ? ""
		               : v->first ? "), ("
		                          : ", ",
		               v->longitude, v->latitude);
	}
	if (s->kind == TYPES_CIRCLE)
		(void)buf_addf(out, "), %.15g", s->radius);
	(void)buf_adds(out, s->kind == TYPES_POLYGON ? "))" : ")");
}

typedef struct types_direction vector;

static double dot(vector a, vector b)
{
	return a.x * b.x + a.y * b.y + a.z * b.z;
}

static vector cross(vector a, vector b)
{
	return (vector){ a.y * b.z - a.z * b.y, a.z * b.x - a.x * b.z, a.x * b.y - a.y * b.x };
}

static vector plus(vector a, double times, vector b)
{
	return (vector){ a.x + times * b.x, a.y + times * b.y, a.z + times * b.z };
}

/* Of p, relative to the great circle from a to b: -1, 0 or 1. The differences keep short edges accurate. */
static int side(vector a, vector b, vector p)
{
	const vector normal = cross(a, plus(b, -1, a));
	double height = dot(normal, plus(p, -1, a)), margin = TOLERANCE * sqrt(dot(normal, normal));
	return (height > margin) - (height < -margin);
}

enum place { OUTSIDE, BORDER, INSIDE };

/* Seen from a point inside a ring, or from its antipode, the ring's edges add up to a full turn. */
static enum place locate(const struct types_shape *s, vector p)
{
	const struct types_vertex *v = s->vertices.v, *end = v + s->vertices.n;
	if (s->kind == TYPES_CIRCLE)
		return EARTH_RADIUS * atan2(sqrt(dot(cross(v->at, p), cross(v->at, p))),
		                            dot(v->at, p)) <=
		                       s->radius
		               ? INSIDE
		               : OUTSIDE;
	bool inside = false;
	while (v < end) {
		double turn = 0, nearness = 0;
		for (v++; v < end && !v->first; v++) {
			const vector a = cross(p, v[-1].at), b = cross(p, v->at);
			if (dot(plus(v[-1].at, -1, p), plus(v->at, -1, p)) <= 0 &&
			    !side(v[-1].at, v->at, p))
				return BORDER;
			double angle = atan2(dot(p, cross(a, b)), dot(a, b));
			turn += angle;
			nearness += angle * dot(p, plus(v[-1].at, 1, v->at));
		}
		inside ^= fabs(turn) > M_PI && nearness * turn > 0;
	}
	return inside ? INSIDE : OUTSIDE;
}

static bool leaves(const struct types_shape *s, vector a, vector b)
{
	for (size_t i = 1; i < s->vertices.n; i++) {
		const vector c = s->vertices.v[i - 1].at, d = s->vertices.v[i].at;
		int turn = s->vertices.v[i].first ? 0 : side(a, b, d);
		if (turn && side(a, b, c) == -turn && side(c, d, a) == turn &&
		    side(c, d, b) == -turn)
			return true;
	}
	const vector sum = plus(a, 1, b);
	return locate(s, plus((vector){ 0 }, 1 / sqrt(dot(sum, sum)), sum)) == OUTSIDE;
}

bool types_shape_contains(const struct types_shape *outer, const struct types_shape *inner)
{
	if (outer->kind < TYPES_POLYGON || inner->kind == TYPES_CIRCLE)
		return false;
	for (size_t i = 0; i < inner->vertices.n; i++) {
		const struct types_vertex *v = &inner->vertices.v[i];
		if (locate(outer, v->at) == OUTSIDE ||
		    (!v->first && leaves(outer, v[-1].at, v->at)))
			return false;
	}
	for (size_t i = 1; inner->kind == TYPES_POLYGON && i < outer->vertices.n; i++)
		if (locate(inner, outer->vertices.v[i].at) == INSIDE) /* it covers a hole */
			return false;
	return true;
}
