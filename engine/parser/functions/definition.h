/* Functions that are defined with their SQL signature and their documentation, in one file for each family (family_*.c).
 *
 * The binder converts the arguments to the parameters' types, SHOW FUNCTIONS lists the signature, e2e/tools/functions generates the
 * reference, and test_function_reference.py runs the example. Unless the description says otherwise, a scalar function is NULL if an
 * argument is, and an aggregate skips such rows and is NULL without rows. Thread: constant data. */
#ifndef ROOST_ENGINE_PARSER_FUNCTIONS_DEFINITION_H
#define ROOST_ENGINE_PARSER_FUNCTIONS_DEFINITION_H

#include "engine/common/types/types.h"
#include "engine/parser/functions/functions.h"

struct plan_definition {
	/* "name(TYPE, TYPE?, TYPE = default, TYPE...) -> TYPE". A default is NULL, an integer or a 'string'. docs/reference/functions.md explains the types. */
	const char *signature;
	const char *about;
	const char *
		example; /* "what follows SELECT => result"; the table t(n) has the rows 1, 2, 2 and 5 */
	/* The implementation: DuckDB's function, a macro (dialect/template.h), a rewrite, or else roost_NAME in executor/functions.
 * In a macro, and in a rewrite without `duck`, the functions that it calls convert the arguments. */
	const char *duck, *macro;
	enum plan_rewrite rewrite;
	unsigned char flags;    /* PLAN_FN_… */
	unsigned char max_args; /* a limit to "..."; 0: none */
};

struct plan_parameter {
	struct types_type type; /* UNKNOWN for ANY */
	struct str fallback;    /* its default, or empty */
};

enum { PLAN_PARAMETERS_MAX = 5 };

struct plan_defined { /* a parsed definition */
	struct plan_function function;
	const struct plan_definition *definition;
	struct str call, returns; /* both sides of the signature */
	struct plan_parameter parameters[PLAN_PARAMETERS_MAX];
	size_t n_parameters;
	struct types_type result;
	bool is_native;
	char native[48], letters[PLAN_PARAMETERS_MAX + sizeof("*>r")];
};

/* NULL after the last. */
const struct plan_defined *plan_defined_at(size_t i);
/* NULL if f is NULL or a row of functions*.c. */
const struct plan_defined *plan_defined(const struct plan_function *f);

/* Each ends with an empty definition. */
extern const struct plan_definition plan_family_aggregate[], plan_family_array[],
	plan_family_binary[], plan_family_bitmap[], plan_family_date[], plan_family_interval[],
	plan_family_json[], plan_family_map[], plan_family_math[], plan_family_sketch[],
	plan_family_spatial[], plan_family_string[], plan_family_utility[];

#endif
