/* Functions that are defined with their SQL signature and their documentation, in one file for each family (family_*.c).
 *
 * The binder converts the arguments to the parameters' types, SHOW FUNCTIONS lists the signature, e2e/tools/functions generates the
 * reference, and test_function_reference.py runs the example. Unless the description says otherwise, a scalar function is NULL if an
 * argument is, and an aggregate skips such rows and is NULL without rows. Thread: constant data. */
#ifndef ROOST_ENGINE_PARSER_FUNCTIONS_DEFINITION_H
#define ROOST_ENGINE_PARSER_FUNCTIONS_DEFINITION_H

#include "engine/common/types/types.h"
#include "engine/parser/functions/functions.h"

/* How a function that DuckDB calls reads a time. It lets a scan group by periods (planner/star/star_time.c). */
enum plan_time_use {
	PLAN_TIME_ANYHOW, /* nothing is known */
	/* Its result is the same throughout a day, an hour or a minute, */
	PLAN_TIME_DAY,
	PLAN_TIME_HOUR,
	PLAN_TIME_MINUTE,
	/* or a period that other arguments give: a unit before the time, MySQL's format, or a number and a unit. */
	PLAN_TIME_UNIT,
	PLAN_TIME_FORMAT,
	PLAN_TIME_SLICE,
	PLAN_TIME_UNCHANGED, /* it returns the time, unless that is out of range */
	PLAN_TIME_ZONED,     /* it moves the time; the other arguments are zones */
	PLAN_TIME_UNIX,      /* likewise, as seconds since 1970 that are never negative */
};

struct plan_definition {
	/* "name(TYPE, TYPE?, TYPE = default, TYPE...) -> TYPE". A default is NULL, an integer or a 'string'. docs/reference/functions.md explains the types. */
	const char *signature;
	const char *about;
	const char *
		example; /* "what follows SELECT => result"; the table t(n) has the rows 1, 2, 2 and 5 */
	/* The implementation: the function that DuckDB knows as `duck`, macros, a rewrite, or else roost_NAME in executor/functions.
	 * In a macro, and in a rewrite without `duck`, the functions that it calls convert the arguments. */
	const char *duck;
	/* Macros (translate/macro.h) for the fewest arguments, for one more, and so on; the last serves the rest.
	 * With "...", one macro folds the arguments from the left. */
	const char *sql[4];
	enum plan_rewrite rewrite;
	enum plan_time_use time;
	bool strict; /* adds the test for NULL arguments that the macros lack */
	bool is_synonym; /* the macro is another spelling of an operator or function, and replaces the call before binding */
	unsigned char flags;    /* PLAN_FN_… */
	unsigned char max_args; /* a limit to "..."; 0: none */
};

/* The types of a signature that depend on the call. */
enum plan_generic {
	PLAN_TYPE_ANY,
	PLAN_TYPE_FIXED, /* a scalar type other than JSON */
	PLAN_TYPE_JSON,  /* or its text */
	PLAN_TYPE_NUMBER,
	PLAN_TYPE_ANY_INT,
	PLAN_TYPE_ANY_DATE,
	PLAN_TYPE_COMMON, /* T */
	PLAN_TYPE_ARRAY,  /* of T, or else of the last argument's type */
	PLAN_TYPE_FIRST,  /* this and the following derive from the first argument */
	PLAN_TYPE_SUM,
	PLAN_TYPE_AVG,
	PLAN_TYPE_ELEMENT,
	PLAN_TYPE_ELEMENT_SUM,
};

struct plan_parameter { /* or result */
	enum plan_generic generic;
	struct types_type type; /* UNKNOWN if it depends on the call */
	struct str fallback;    /* its default, or empty */
};

enum { PLAN_PARAMETERS_MAX = 5 };

struct plan_defined { /* a parsed definition */
	struct plan_function function;
	const struct plan_definition *definition;
	const char *canonical;    /* the name of the first function that has the same body */
	struct str call, returns; /* both sides of the signature */
	struct plan_parameter parameters[PLAN_PARAMETERS_MAX];
	size_t n_parameters;
	struct plan_parameter result;
	bool is_variadic;
	bool is_native; /* implemented as roost_NAME, with exactly these types */
	bool is_direct; /* the signature is that of the function that DuckDB calls */
	char native[48];
};

/* NULL after the last. */
const struct plan_defined *plan_defined_at(size_t i);
/* NULL if f is. */
const struct plan_defined *plan_defined(const struct plan_function *f);
/* The parameter for argument i of a direct function; ANY for other functions, for NULL and beyond the last. */
struct plan_parameter plan_parameter(const struct plan_function *f, size_t i);

/* Each ends with an empty definition. */
extern const struct plan_definition plan_family_aggregate[], plan_family_array[],
	plan_family_binary[], plan_family_bitmap[], plan_family_date[], plan_family_interval[],
	plan_family_json[], plan_family_map[], plan_family_math[], plan_family_sketch[],
	plan_family_spatial[], plan_family_string[], plan_family_utility[];
/* These have no description or example, and `duck` defaults to their name. */
extern const struct plan_definition plan_operator_functions[], plan_internal_functions[],
	plan_trino_functions[];

#endif
