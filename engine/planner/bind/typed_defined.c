/* Calls of functions that have a signature (parser/functions/definition.h). */
#include "engine/common/sqlerr.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/parser/functions/definition.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_time.h"
#include "engine/planner/bind/strict.h"
#include "lib/data/json.h"

static bool accepts(struct types_type parameter, struct types_type argument)
{
	if (types_sketch(argument))
		return types_sketch(argument) == types_sketch(parameter) || parameter.nested;
	if (argument.nested)
		return types_sketch(parameter) || parameter.nested
		               ? bind_typed_shape(argument) == TYPES_ARRAY
		               : types_is_text(parameter);
	if (argument.kind <= TYPES_NULL || types_is_text(argument))
		return true;
	return types_sketch(parameter) ? argument.kind == TYPES_VARBINARY : !parameter.nested;
}

static int reject(const struct typed_call *c, size_t i, const char *wanted)
{
	autofree char *given = bind_typed_shown(c->types[i]);
	const char *place = ast_str(c->args[i], PLAN_ARGUMENT_OF);
	return err_set(c->t->err, SQL_ERR(1064),
	               "Getting analyzing error. Detail message: No matching function with "
	               "signature: %s must be %s, not %.200s.",
	               *place ? place : "an argument", wanted, given);
}

static int convert(const struct typed_call *c, const struct plan_defined *f, size_t i)
{
	const struct types_type to =
		f->parameters[i < f->n_parameters ? i : f->n_parameters - 1].type;
	struct types_type from = c->types[i];
	json_t *e = c->args[i];
	if (from.kind == TYPES_TIME && !types_is_time(to))
		from = bind_time_as_text(c->t, e, from);
	if (to.kind == TYPES_UNKNOWN && !to.nested) {
		if (from.nested || types_sketch(from))
			return reject(c, i, "a number, string or date");
		if (from.kind == TYPES_DECIMAL256)
			(void)bind_typed_narrow(c->t, e, from);
		return 0;
	}
	if (!accepts(to, from)) {
		autofree char *wanted = bind_typed_shown(to);
		return reject(c, i, wanted);
	}
	if (to.kind == TYPES_VARBINARY && from.kind != TYPES_VARBINARY) {
		plan_convert_exactly(e, from, types_of(TYPES_VARCHAR));
		from = types_of(TYPES_VARCHAR);
	}
	if (types_sketch(to) || to.kind == TYPES_JSON)
		plan_convert(e, from, to);
	else
		bind_convert_exactly(c->t, e, from, to);
	return 0;
}

/* retention([a, b]) as a count for each condition, which a scan can compute. */
static void count_conditions(json_t *call)
{
	const json_t *list = ast_argument(call, 0);
	if (!ast_is(call, "FUNCTION") || json_is_object(json_object_get(call, "filter")) ||
	    !data_is(list, "function_name", "list_pack"))
		return;
	json_t *flags = json_array();
	for (size_t i = 0; i < ast_arg_count(list); i++)
		json_array_append_new(flags,
		                      sql_macro("(holds) -> count(CASE WHEN holds THEN 1 END) > 0",
		                                json_pack("[o]", ast_arg(list, i))));
	json_t *any = ast_new_compare("COMPARE_GREATERTHAN",
	                              ast_new_function("count_star", json_array()), ast_new_int(0));
	plan_become(call, ast_new_case(any, ast_new_function("list_pack", flags), ast_new_null()));
}

int bind_typed_defined(const struct typed_call *c, const struct plan_defined *f,
                       struct types_type *ret)
{
	for (size_t i = 0; i < c->n; i++)
		if (convert(c, f, i) < 0)
			return c->t->err->code;
	sql_add_defaults(&f->function, c->e);
	if (data_is(c->e, "function_name", "roost_or_each"))
		count_conditions(c->e);
	/* For the lowering of hll_hash(). */
	if (f->result.type.kind == TYPES_HLL && c->n == 1 && types_is_integer(c->types[0]) &&
	    c->types[0].kind != TYPES_LARGEINT)
		json_object_set_new(c->e, PLAN_OF_INTEGERS, json_true());
	*ret = f->result.type;
	return 0;
}
