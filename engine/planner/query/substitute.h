/* Replaces calls and casts in a bound tree, without changing it: a result shares the other nodes. Thread: any.
 *
 * The inner nodes of what is replaced must stem from the same call as its root, since GROUP BY could not match them afterwards. */
#ifndef ROOST_ENGINE_PLANNER_QUERY_SUBSTITUTE_H
#define ROOST_ENGINE_PLANNER_QUERY_SUBSTITUTE_H

#include <jansson.h>

/* Returns a new node, whose operands it has substituted too, or NULL to keep this one. */
typedef json_t *plan_substitute_fn(json_t *node);

/* Returns a new reference. */
json_t *plan_substitute(json_t *node, plan_substitute_fn *fn);

struct plan_substitution {
	const char *pattern, *replacement;
	json_t *parsed; /* the pattern, in which a variable is its number */
};
/* x, y and z stand for any expression. A table of rules ends with { 0 }. */
#define PLAN_SUBSTITUTION(pattern, replacement) \
	{ "(x, y, z) -> " pattern, "(x, y, z) -> " replacement, NULL }

/* Once, before the rules are used. */
void plan_substitutions_parse(struct plan_substitution *rules);
/* The result of the first rule that matches, with fn applied to its variables, or NULL. */
json_t *plan_substitutions_apply(const struct plan_substitution *rules, json_t *node,
                                 plan_substitute_fn *fn);

#endif
