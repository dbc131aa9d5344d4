/* Decides whether a condition on the result of a query block also holds for its input. Thread: one owner. */
#pragma once

#include <stdbool.h>

#include <jansson.h>

/* The names by which a reader refers to a query's columns. */
struct plan_output {
	const char *relation;
	const json_t *names; /* The column names, as an array of strings or a select list. */
};
/* Returns the output names of a query. `aliases` is the column list of a CTE, or NULL. */
struct plan_output plan_output_of(const char *relation, const json_t *aliases, const json_t *query);

struct plan_barrier {
	json_t *node; /* The query block: a SELECT, a set operation or a recursive CTE. */
	const struct plan_output *out;
	/* The node's window functions, collected on first use. Initialize it to NULL. */
	json_t *windows;
	bool stops;
};
void plan_barrier_clear(struct plan_barrier *b);

/* Returns a new reference to e as written below the node: over the FROM of a SELECT, or unchanged for a set operation. Sets *stopped if
 * e does not hold there, and returns NULL if e cannot be written there. */
json_t *plan_barrier_cross(struct plan_barrier *b, json_t *e, bool *stopped);
