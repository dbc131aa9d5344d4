/* The calls that mean something else in STANDARD_SQL, as they do in PostgreSQL.
 *
 * grammar/standard.c marks them in the text, as in left(s, n USING STANDARD), and the query parser gives a marked call another function.
 * So no later stage sees two meanings of one name. Thread: constant data. */
#ifndef ROOST_ENGINE_PARSER_FUNCTIONS_STANDARD_CALLS_H
#define ROOST_ENGINE_PARSER_FUNCTIONS_STANDARD_CALLS_H

#include "engine/parser/functions/definition.h"

#define PLAN_FN_STANDARD "standard_" /* starts the names of plan_standard_functions */

/* Calls that mean the same in every mode get no mark, so they still match partition expressions and materialized views. */
enum plan_standard_when {
	PLAN_STANDARD_ALWAYS,
	PLAN_STANDARD_UNLESS_POSITIVE, /* the second argument is no positive integer literal */
	PLAN_STANDARD_WITH_OPTIONS,    /* there is a fourth argument */
	PLAN_STANDARD_FOR_EPOCH, /* the first argument is that field, which `function` lacks */
};

struct plan_standard_call {
	const char *name, *function;
	enum plan_standard_when when;
};

/* Ignores case. NULL if the mode changes nothing. */
const struct plan_standard_call *plan_standard_call(struct str name);

/* `function` gives its body to a call with so many arguments, the last of which has that type. */
struct plan_standard_overload {
	const char *name;
	size_t arguments;
	enum types_kind kind;
	const char *function;
};
/* NULL if there is none. */
const struct plan_standard_overload *plan_standard_overload(const char *name, size_t arguments);

extern const struct plan_definition plan_standard_functions[];

#endif
