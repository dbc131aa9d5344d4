/* nullif() compares as = does. The common type of a string and another value is a string, in which 0.00 differs from '0'. */
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed.h"

static bool converts_strings(struct types_type type)
{
	return type.kind == TYPES_BOOLEAN || types_is_numeric(type) || types_is_decimal(type) ||
	       types_is_time(type);
}

static json_t *null_if_equal(const void *call, const json_t *operands)
{
	const struct typed_call *c = call;
	const json_t *value = json_array_get(operands, 0);
	const json_t *other = json_array_get(operands, 1);
	json_t *is_equal = bind_typed_equality(c->t, json_deep_copy(value), c->types[0],
	                                       json_deep_copy(other), c->types[1]);
	return ast_new_case(is_equal, ast_new_null(), json_deep_copy(value));
}

bool bind_typed_nullif(const struct typed_call *c, const char *name, struct types_type *ret)
{
	if (c->n != 2 || strcmp(name, "nullif") != 0)
		return false;
	const size_t text = c->types[0].kind == TYPES_VARCHAR ? 0 : 1;
	if (c->types[text].kind != TYPES_VARCHAR || !converts_strings(c->types[1 - text]))
		return false;
	plan_become(c->e, sql_with_operands(c->e, null_if_equal, c));
	*ret = c->types[0];
	return true;
}
