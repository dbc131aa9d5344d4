#include "engine/parser/ast/convert_decimal256.h"

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/exact.h"

/* e becomes name(e, numbers…). */
static void call(json_t *e, const char *name, const int *numbers, size_t n)
{
	json_t *args = json_pack("[o]", ast_alias(json_copy(e), ""));
	for (size_t i = 0; i < n; i++)
		json_array_append_new(args, ast_new_int(numbers[i]));
	plan_become(e, ast_new_function(name, args));
}

static bool is_constant(const json_t *e, struct types_big *ret)
{
	const char *packed =
		ast_is(e, "CAST") ? plan_constant(json_object_get(e, "child"), "STRING") : NULL;
	return packed && types_big_unpack(str_of(packed), ret);
}

void plan_decimal256_text(json_t *e, struct types_type from)
{
	struct types_big v;
	char text[TYPES_BIG_TEXT];
	if (types_is_time(from)) {
		plan_convert(e, from, types_of(TYPES_BIGINT));
		plan_cast(e, "VARCHAR");
	} else if (from.kind <= TYPES_NULL) {
		plan_cast(e, "VARCHAR");
	} else if (plan_constant(e, "NUMERIC")) {
		plan_become(e, ast_new_string(plan_constant(e, "NUMERIC")));
	} else if (from.kind != TYPES_DECIMAL256) {
		plan_convert(e, from, types_of(TYPES_VARCHAR));
	} else if (is_constant(e, &v)) {
		plan_become(e, ast_new_string(types_big_text(&v, text).p));
	} else {
		call(e, "struct_extract_at", (int[]){ 1 }, 1);
		call(e, "roost_decimal_unpack", &from.scale, 1);
	}
}

static void pack(json_t *e, struct types_type to, bool checked)
{
	struct types_big v;
	char packed[TYPES_BIG_TEXT];
	const char *constant = plan_constant(e, "STRING");
	autofree char *type = types_text(to);
	if (constant && types_big_fit(str_of(constant), checked ? to.precision : TYPES_BIG_DIGITS,
	                              to.scale, &v) != TYPES_INVALID)
		plan_become(e, ast_new_string(types_big_pack(&v, to.precision, packed).p));
	else
		call(e, "roost_decimal_pack", (int[]){ to.precision, to.scale, checked }, 3);
	plan_cast(e, type);
}

/* Strings convert by other rules than numbers, so some targets need a numeric type in between. */
static void narrow(json_t *e, struct types_type to)
{
	struct types_type via = types_of(
		to.kind == TYPES_BOOLEAN || types_is_time(to) ? TYPES_DOUBLE : TYPES_VARCHAR);
	if (types_is_exact(to))
		call(e, "roost_decimal_round",
		     (int[]){ to.scale, types_is_integer(to) ? TYPES_DOWN : TYPES_HALF_UP }, 2);
	plan_convert(e, types_of(TYPES_VARCHAR), via);
	plan_convert(e, via, to);
}

bool plan_decimal256_convert(json_t *e, struct types_type from, struct types_type to, bool checked)
{
	if (from.nested && types_is_text(to) && types_has_decimal256(from)) {
		plan_become(
			e, ast_new_call1("error",
		                         ast_new_string("Cannot convert a nested value that "
		                                        "contains a DECIMAL of more than 38 digits "
		                                        "to a string; cast its elements first")));
		plan_cast(e, "VARCHAR");
		return true;
	}
	if ((from.kind != TYPES_DECIMAL256 && to.kind != TYPES_DECIMAL256) ||
	    to.kind == TYPES_UNKNOWN)
		return false;
	if (!checked && types_equal(from, to))
		return true;
	if (from.kind == TYPES_NULL) {
		autofree char *type = types_text(to);
		plan_cast(e, type);
		return true;
	}
	if ((types_is_exact(from) || types_is_decimal(from)) && types_is_decimal(to) &&
	    !ast_is(e, "CONSTANT") && !is_constant(e, &(struct types_big){ 0 })) {
		plan_exact_rescale(checked || to.kind == TYPES_DECIMAL ? PLAN_EXACT_FIT
		                                                       : PLAN_EXACT_ROUND,
		                   e, from, to);
		return true;
	}
	plan_decimal256_text(e, from);
	if (to.kind == TYPES_DECIMAL256)
		pack(e, to, checked);
	else
		narrow(e, to);
	return true;
}
