/* Arguments that a function does not take, in the words of the call that the user wrote. */
#include <string.h>

#include "engine/common/types/parts.h"
#include "engine/planner/bind/typed.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/functions/definition.h"
#include "engine/common/sqlerr.h"

#define ANALYZING "Getting analyzing error. Detail message: "

static bool is_negative(const json_t *e)
{
	const char *text = plan_constant(e, "INTEGER");
	if (!text)
		text = plan_constant(e, "NUMERIC");
	return text ? *text == '-' : strcmp(ast_str(e, "function_name"), "-") == 0;
}

static bool is_text(struct types_type t)
{
	return t.kind == TYPES_UNKNOWN || t.kind == TYPES_NULL || types_is_text(t);
}

/* What DuckDB would take in another sense: it counts a part of -0.1 from above. */
static const char *misread(const struct typed_call *c, const char *name)
{
	const char *why = NULL;
	if (strcmp(name, "quantile_cont") == 0 && c->n == 2 && is_negative(c->args[1]))
		why = "percentile_cont second parameter'value should be between 0 and 1";
	if (strcmp(name, "approx_quantile") == 0 && c->n == 2 && c->types[1].kind == TYPES_NULL)
		why = "percentile_approx requires the second parameter's type is numeric type.";
	if (strcmp(name, "roost_weighted") == 0 && c->types[0].kind != TYPES_UNKNOWN &&
	    !types_is_numeric(c->types[0]))
		why = "percentile_approx requires the first parameter's type is numeric type.";
	if (strcmp(name, "roost_weighted") == 0 && c->types[1].kind == TYPES_NULL)
		why = "percentile_approx requires the second parameter's type is bigint type "
		      "column.";
	if (strcmp(name, "roost_ngrams") == 0 && !(is_text(c->types[0]) && is_text(c->types[1])))
		why = "ngram_search function 's first parameter and second parameter must be "
		      "string type.";
	if (strcmp(name, "roost_sessions") == 0 && c->n == 2 && !ast_is(c->args[1], "CONSTANT"))
		why = "session_number requires its second parameter to be a constant number.";
	return why;
}

static bool takes_array(struct str name)
{
	return (str_starts(name, "list_") && !str_eqs(name, "list_pack") &&
	        !str_eqs(name, "list_value")) ||
	       str_eqs(name, "flatten") || str_eqs(name, "array_to_string");
}

/* What argument i of DuckDB's function should be and is not; NULL: nothing is against it. */
static const char *wanted(const struct typed_call *c, const char *name, size_t i)
{
	const int shape = bind_typed_shape(c->types[i]);
	const struct str called = str_of(name);
	if (shape == TYPES_LEAF && c->types[i].kind <= TYPES_NULL)
		return NULL;
	if (i == 0 && takes_array(called))
		return shape == TYPES_ARRAY ? NULL : "an array";
	if (i == 0 && str_eqs(called, "len"))
		return shape != TYPES_LEAF ? NULL : "an array or a map";
	if (i == 0 && (str_starts(called, "map_") || str_eqs(called, "cardinality")) &&
	    !str_eqs(called, "map_from_entries"))
		return shape == TYPES_MAP ? NULL : "a map";
	const struct plan_function *f = shape != TYPES_LEAF ? plan_function_called(name) : NULL;
	const struct plan_parameter p = plan_parameter(f, i);
	if (p.generic == PLAN_TYPE_NUMBER || p.generic == PLAN_TYPE_ANY_INT ||
	    types_is_numeric(p.type) ||
	    (f && !plan_defined(f)->is_direct && f->flags & PLAN_FN_NUMERIC))
		return "a number";
	if (p.type.kind == TYPES_VARCHAR &&
	    !bind_is_one_of(name, "concat_ws reverse string_agg ||"))
		return "a text";
	return p.generic == PLAN_TYPE_ANY_DATE ? "a date" : NULL;
}

int bind_typed_check(const struct typed_call *c, const char *name)
{
	if (strcmp(name, "date_trunc") == 0 && types_is_time(c->types[0]))
		return err_set(c->t->err, SQL_ERR(1064),
		               "date_trunc() takes the unit first, as in date_trunc('month', day)");
	const char *why = misread(c, name);
	if (why)
		return err_set(c->t->err, SQL_ERR(1064), ANALYZING "%s", why);
	for (size_t i = 0; i < c->n; i++) {
		const char *place = ast_str(c->args[i], PLAN_ARGUMENT_OF);
		const char *kind = *place ? wanted(c, name, i) : NULL;
		if (!kind)
			continue;
		autofree char *shown = bind_typed_shown(c->types[i]);
		return err_set(c->t->err, SQL_ERR(1064),
		               ANALYZING
		               "No matching function with signature: %s must be %s, not %.200s.",
		               place, kind, shown);
	}
	return 0;
}
