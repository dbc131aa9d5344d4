/* Operands that DuckDB would merge into one column, or compare, incorrectly. */
#include <float.h>
#include <string.h>

#include "engine/common/types/decimal256.h"
#include "engine/common/types/parts.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/ast.h"
#include "engine/common/types/names.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/exact.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

bool bind_typed_needs_cast(struct types_type type, struct types_type common)
{
	if (type.nested && common.nested) {
		_cleanup_types_parts_ struct types_parts from = types_split(type.nested, NULL),
							 to = types_split(common.nested, NULL);
		for (size_t i = 0, at = 0; i < to.of.n && types_pair(&from, &to, i, &at); i++) {
			const struct types_type have = types_parse(from.of.v[at].type),
						want = types_parse(to.of.v[i].type);
			/* FLOAT elements stay, so that they equal 0.1. The other side is widened instead. */
			if (want.kind == TYPES_DOUBLE ? types_is_exact(have)
			                              : bind_typed_needs_cast(have, want))
				return true;
		}
		return false;
	}
	if (common.kind == TYPES_DOUBLE)
		return type.kind == TYPES_DECIMAL || type.kind == TYPES_FLOAT;
	return common.kind == TYPES_DECIMAL && !types_equal(type, common) &&
	       (types_is_exact(type) || types_is_decimal(type) || type.kind == TYPES_BOOLEAN);
}

static bool fits_float(const json_t *e, struct types_type type)
{
	double value = 0;
	if (type.kind == TYPES_FLOAT || (type.kind >= TYPES_NULL && type.kind <= TYPES_SMALLINT))
		return true;
	return (type.kind == TYPES_INT || type.kind == TYPES_DECIMAL) &&
	       type.precision <= DBL_DIG &&
	       types_real_of(str_of(data_text(e, "literal.text")), &value) &&
	       (double)(float)value == value;
}

bool bind_typed_stays_float(json_t *const *items, const struct types_type *types, size_t n,
                            struct types_type common)
{
	bool all = common.kind == TYPES_DOUBLE;
	for (size_t i = 0; all && i < n; i++)
		all = fits_float(items[i], types[i]);
	return all;
}

void bind_typed_merge(json_t *e, enum types_use use, struct types_type type,
                      struct types_type common)
{
	/* A string that is no time stays as it is, and so differs from every TIME. */
	if (common.kind == TYPES_TIME_STRING && type.kind == TYPES_VARCHAR) {
		plan_become(e, sql_macro("(s) -> coalesce(roost_duration(s), s)",
		                         json_pack("[o]", ast_alias(json_copy(e), ""))));
		return;
	}
	/* A LARGEINT that is compared with a string becomes NULL if it is too large. */
	const bool checked = (use == TYPES_ONE_COLUMN || type.kind != TYPES_LARGEINT) &&
	                     common.kind != TYPES_DOUBLE && bind_typed_needs_cast(type, common);
	const bool can_widen =
		common.origin.narrowed || (use == TYPES_ONE_COLUMN && common.origin.extended);
	if (checked && (type.kind == TYPES_DECIMAL256 ||
	                (can_widen && types_integer_digits(type) > types_integer_digits(common)))) {
		plan_exact_rescale(PLAN_EXACT_ROUND, e, type, common);
		return;
	}
	if (!checked || type.nested)
		plan_convert(e, type, common);
	if (!checked || types_has_decimal256(common))
		return;
	autofree char *text = types_text(common), *name = types_with_leaves(text, "VARCHAR", NULL);
	if (!strstr(name, TYPES_NULL_LEAF))
		plan_cast(e, name);
}

/* The condition under which a cast of `source` gave NULL for a number; NULL if it cannot, or if DuckDB's own cast fails there. */
static json_t *overflow_of(json_t *source, const json_t *result, struct types_type from,
                           struct types_type to)
{
	autofree char *unused = NULL;
	if (from.nested && to.nested && types_holds(to.nested, TYPES_DECIMAL) &&
	    !strstr(to.nested, TYPES_JSON_LEAF))
		return plan_assign_lost(source, result, from, "", to.nested, NULL, &unused);
	if (!to.precision || !(types_is_text(from) || from.kind == TYPES_DECIMAL256 ||
	                       (to.kind == TYPES_DECIMAL256 && types_is_numeric(from))))
		return NULL;
	if (types_is_text(from))
		plan_convert(source, from, types_of(TYPES_DOUBLE));
	return ast_new_compare("COMPARE_GREATERTHAN", ast_new_not_null(source),
	                       ast_new_not_null(result));
}

bool bind_typed_cast_or_fail(json_t *e, struct types_type from, struct types_type to)
{
	_cleanup_json_ json_t *source = ast_new_parameter("__cast"),
			      *result = ast_alias(json_copy(e), "");
	json_object_set_new(result, "child", json_deep_copy(source));
	plan_convert_cast(result, from, to);
	json_t *overflow = overflow_of(source, result, from, to);
	if (!overflow)
		return false;
	json_t *checked = ast_new_case(
		overflow,
		ast_new_call1("error", ast_new_string("The type cast to decimal overflows")),
		TAKE_PTR(result));
	plan_become(e, sql_macro("(x, f) -> list_extract(list_transform([x], f), 1)",
	                         json_pack("[O,o]", json_object_get(e, "child"),
	                                   ast_new_lambda("__cast", checked))));
	return true;
}

/* How a constant on the right may be rounded to the scale of the left. TYPES_HALF_UP: not at all. */
static enum types_rounding bound_rounding(const char *comparison, bool mirrored)
{
	const bool down =
		bind_is_one_of(comparison, "COMPARE_GREATERTHAN COMPARE_LESSTHANOREQUALTO");
	if (!down && !bind_is_one_of(comparison, "COMPARE_LESSTHAN COMPARE_GREATERTHANOREQUALTO"))
		return TYPES_HALF_UP;
	return down != mirrored ? TYPES_FLOOR : TYPES_CEILING;
}

/* A literal as a constant of the type that compares alike with all its values; NULL: there is none. */
static json_t *constant_as(const json_t *e, struct types_type type, enum types_rounding how)
{
	struct types_big v;
	char text[TYPES_BIG_TEXT];
	if (plan_constant(e, "NULL_LITERAL"))
		return ast_new_null();
	if (!ast_is(e, "CONSTANT") || !types_big_parse(str_of(data_text(e, "literal.text")), &v))
		return NULL;
	const enum types_fit fit = types_big_rescale(&v, type.scale, how);
	if (fit == TYPES_INVALID || (fit != TYPES_EXACT && how == TYPES_HALF_UP) ||
	    v.n > type.precision)
		return NULL;
	autofree char *name = types_text(type);
	return ast_new_cast(ast_new_string(types_big_text(&v, text).p), name);
}

/* The other operands take the type of this one, which a scan can then compare as it is. */
static bool convert_constants(enum types_use use, const char *comparison, json_t *const *items,
                              struct types_type type, size_t n, size_t subject)
{
	_cleanup_json_ json_t *converted = json_array();
	for (size_t i = 0; i < n; i++) {
		const enum types_rounding how = use == TYPES_BETWEEN
		                                        ? (i == 1 ? TYPES_CEILING : TYPES_FLOOR)
		                                : comparison ? bound_rounding(comparison, subject)
		                                             : TYPES_HALF_UP;
		json_t *constant = i == subject ? json_null() : constant_as(items[i], type, how);
		if (!constant || type.kind != TYPES_DECIMAL) {
			json_decref(constant);
			return false;
		}
		json_array_append_new(converted, constant);
	}
	DATA_EACH(constant, converted)
		if (constant_at != subject)
			plan_become(items[constant_at], json_incref(constant));
	return true;
}

bool bind_typed_compare_exactly(enum types_use use, const char *comparison, json_t *const *items,
                                const struct types_type *types, size_t n)
{
	int scale = 0, others = 0; /* the most integer digits after the first operand */
	for (size_t i = 0; i < n; i++) {
		if (!types_is_exact(types[i]) && types[i].kind != TYPES_NULL)
			return false;
		scale = types[i].scale > scale ? types[i].scale : scale;
		if (i && types_integer_digits(types[i]) > others)
			others = types_integer_digits(types[i]);
	}
	const size_t subject = comparison && ast_is(items[0], "CONSTANT");
	if (convert_constants(use, comparison, items, types[subject], n, subject))
		return true;
	/* Keys that are limited to 38 digits compare correctly unless both have reached the limit. */
	if (types_integer_digits(types[0]) + scale > TYPES_DECIMAL_MAX &&
	    others + scale > TYPES_DECIMAL_MAX)
		return false;
	for (size_t i = 0; i < n; i++)
		plan_exact_rescale(PLAN_EXACT_KEY, items[i], types[i],
		                   types_decimal(TYPES_DECIMAL_MAX, scale));
	return true;
}

void bind_typed_make_comparable(json_t *e, enum types_use use, struct types_type type)
{
	const bool orders = use == TYPES_ORDER || use == TYPES_BETWEEN;
	/* DuckDB merges two bounds into a BETWEEN, which it cannot evaluate on a struct. The packed string sorts the same way. */
	if (orders && type.kind == TYPES_DECIMAL256)
		plan_become(e, ast_new_call2("struct_extract_at", ast_alias(json_copy(e), ""),
		                             ast_new_int(1)));
	if (orders || !type.nested)
		return;
	_cleanup_types_parts_ struct types_parts parts = types_split(type.nested, NULL);
	if (parts.shape == TYPES_MAP) {
		json_t *entries = ast_new_call1("map_entries", ast_alias(json_copy(e), ""));
		plan_become(e, ast_new_call1("list_sort", entries));
	}
}
