/* The functions that a statement may call: the allow-list, and what the planner must know of each.
 *
 * Thread: constant data. A function that is not in the table is refused by name (translate/allow.c). Adding one is adding a
 * definition (definition.h). */
#ifndef ROOST_ENGINE_PLAN_FUNCTIONS_H
#define ROOST_ENGINE_PLAN_FUNCTIONS_H

#include <stdbool.h>

#include <jansson.h>

enum {
	PLAN_FN_AGGREGATE = 1,
	PLAN_FN_VOLATILE = 2, /* another value at each call: never moved, never digested as equal */
	PLAN_FN_WINDOW = 4,   /* only with OVER */
	PLAN_FN_TABLE = 8,    /* in FROM only */
	PLAN_FN_NUMERIC = 16, /* of numbers, it gives a number */
	PLAN_FN_MADE = 32,    /* only what others become: no user calls it */
	PLAN_FN_ITEMS = 64,   /* takes a function of items as it is */
};
#define PLAN_FN_DUCK "duck_" /* begins a name that loses it when its types are known */
#define PLAN_ARGUMENT_OF \
	"argument_of" /* key of an expression until it is bound: its place in the user's call */
enum { PLAN_FN_MANY = 255 }; /* of arguments: as many as a statement may have */

/* How a function is implemented, unless DuckDB or the executor has it. */
enum plan_rewrite {
	PLAN_RW_NONE, /* the same under `duck`, or under its own name when NULL */
	/* Before binding (translate/rewrite.c): aggregates, */
	PLAN_RW_COUNT,
	PLAN_RW_DISTINCT_COUNT,
	PLAN_RW_GROUP_CONCAT,
	PLAN_RW_SET, /* an aggregate of sets */
	/* functions that take a lambda, */
	PLAN_RW_LAMBDA, /* on either side of the arrays */
	PLAN_RW_SORT,
	/* other spellings of an operator or a constructor, */
	PLAN_RW_DATE_ADD,
	PLAN_RW_DATE_SUB,
	PLAN_RW_ITEM,     /* x[k] */
	PLAN_RW_FIELDS,   /* named_struct('a', 1) */
	PLAN_RW_PAIRS,    /* map(k, v, k, v) */
	PLAN_RW_JSON,     /* ast/json_call.h */
	PLAN_RW_TEMPLATE, /* translate/template.h */
	/* keywords as arguments, */
	PLAN_RW_TIMESTAMPDIFF,
	PLAN_RW_TIMESTAMPADD,
	PLAN_RW_SLICE,
	/* and constants of the clock and the session. */
	PLAN_RW_NOW,
	PLAN_RW_TODAY,
	PLAN_RW_CLOCK, /* the time of day */
	PLAN_RW_ZONE,
	PLAN_RW_DATABASE, /* from here to ROLE: constants of the session */
	PLAN_RW_CATALOG,
	PLAN_RW_USER,
	PLAN_RW_VERSION,
	PLAN_RW_CONNECTION_ID,
	PLAN_RW_LAST_INSERT_ID,
	PLAN_RW_HOST,
	PLAN_RW_WAREHOUSE,
	PLAN_RW_ROLE, /* of the session, and whether one is */
	/* From here on, the binder gives the call a body (translate/body.c). */
	PLAN_RW_MACRO, /* translate/macro.h */
	PLAN_RW_BYTES, /* texts of a form as bytes, and back */
	PLAN_RW_CONCAT,
	PLAN_RW_CONTAINS,
	PLAN_RW_DAYOFWEEK,
	PLAN_RW_FIELD,
	PLAN_RW_FINITE,
	PLAN_RW_GREATEST,
	PLAN_RW_INT_DIVIDE,
	PLAN_RW_LEAST,
	PLAN_RW_LEFT,
	PLAN_RW_MURMUR, /* a hash of several values */
	PLAN_RW_STR_TO_DATE,
	PLAN_RW_SUBSTRING,
	PLAN_RW_TEXT,
	PLAN_RW_TOGETHER, /* of all texts as one */
	PLAN_RW_WEEKDAY,
	PLAN_RW_ZIP,
	PLAN_RW_ZONED, /* takes the session's time zone as another argument */
};

struct plan_function {
	const char *name; /* lower case */
	const char *duck;
	unsigned char min_args, max_args;
	unsigned char flags;
	enum plan_rewrite rewrite;
};

/* Row i of the table; NULL after the last. */
const struct plan_function *plan_function_at(size_t i);
/* By name without regard to case; NULL: not allowed. */
const struct plan_function *plan_function(const char *name);
/* The listed function with the nearest name, if that is a likely misspelling; else NULL. */
const char *plan_function_like(const char *name);
/* The same for a name in a tree that translate/allow.c has been through, where DuckDB's names stand. */
const struct plan_function *plan_function_called(const char *name);
/* The function of a FUNCTION or CALL node in such a tree; else NULL. */
const struct plan_function *plan_function_of(const json_t *node);
/* Whether a tree, which may be NULL, calls a PLAN_FN_VOLATILE function. */
bool plan_tree_is_volatile(json_t *tree);

#endif
