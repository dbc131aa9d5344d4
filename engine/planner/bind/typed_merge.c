/* Operands that DuckDB would merge into one column, or compare, incorrectly. */
#include <string.h>

#include "engine/common/types/decimal256.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/typed.h"

bool bind_typed_narrows(struct types_type type, struct types_type common)
{
	if (!type.nested || !common.nested)
		return common.kind == TYPES_DECIMAL && common.precision == TYPES_DECIMAL_MAX &&
		       type.kind != TYPES_DECIMAL256 &&
		       (types_integer_digits(type) > types_integer_digits(common) ||
		        type.scale > common.scale);
	_cleanup_types_parts_ struct types_parts from = types_split(type.nested, NULL),
						 to = types_split(common.nested, NULL);
	for (size_t i = 0, at = 0; i < to.of.n && types_pair(&from, &to, i, &at); i++)
		if (bind_typed_narrows(types_parse(from.of.v[at].type),
		                       types_parse(to.of.v[i].type)))
			return true;
	return false;
}

bool bind_typed_needs_cast(struct types_type type, struct types_type common)
{
	return bind_typed_narrows(type, common) ||
	       (type.kind == TYPES_DECIMAL &&
	        (common.kind == TYPES_DOUBLE ||
	         (common.kind == TYPES_DECIMAL && common.precision == TYPES_DECIMAL_MAX &&
	          common.scale > type.scale)));
}

void bind_typed_merge(json_t *e, enum types_use use, struct types_type type,
                      struct types_type common)
{
	/* A LARGEINT that is compared with a string becomes NULL if it is too large. */
	const bool checked = (use == TYPES_ONE_COLUMN || type.kind != TYPES_LARGEINT) &&
	                     bind_typed_narrows(type, common);
	if (!checked || type.nested)
		plan_convert(e, type, common);
	if (!checked || types_has_decimal256(common))
		return;
	autofree char *text = types_text(common), *name = types_with_leaves(text, "VARCHAR", NULL);
	if (!strstr(name, TYPES_NULL_LEAF))
		plan_cast(e, name);
}

/* Such an operand may use all its digits, whereas a sum or a quotient has 38 only by convention. */
static bool has_declared_precision(const struct typed *t, const json_t *e)
{
	const char *relation, *column;
	return ast_is(e, "CAST") || ast_is(e, "CONSTANT") ||
	       (ast_column(e, &relation, &column) && plan_query_find(t->q, relation));
}

/* If only one column can reach the limits of the common type, clamping it to them does not change the comparison. */
static bool compare_clamped(json_t *const *items, const struct types_type *types, size_t n,
                            struct types_type common)
{
	static const char nines[] = "99999999999999999999999999999999999999";
	const int digits = types_integer_digits(common);
	size_t wide = 0;
	for (size_t i = 1; i < n; i++)
		if (types_integer_digits(types[i]) > types_integer_digits(types[wide]))
			wide = i;
	for (size_t i = 0; i < n; i++)
		if (types[i].scale > common.scale ||
		    (i != wide && types_integer_digits(types[i]) >= digits))
			return false;
	if (types[wide].kind != TYPES_DECIMAL || !ast_is(items[wide], "COLUMN_REF"))
		return false;
	autofree char *name = types_text(common);
	autofree char *limit = xasprintf("%.*s.%.*s", digits, nines, common.scale, nines);
	autofree char *macro = xasprintf("(x, most) -> coalesce(TRY_CAST(x AS %s), CASE WHEN x > 0 "
	                                 "THEN most WHEN x < 0 THEN -most END)",
	                                 name);
	plan_become(items[wide],
	            sql_macro(macro, json_pack("[o,o]", ast_alias(json_copy(items[wide]), ""),
	                                       ast_new_cast(ast_new_string(limit), name))));
	for (size_t i = 0; i < n; i++)
		if (i != wide)
			plan_convert(items[i], types[i], common);
	return true;
}

bool bind_typed_compare_exactly(const struct typed *t, json_t *const *items,
                                const struct types_type *types, size_t n)
{
	struct types_type common;
	if (!types_unify_all(TYPES_ONE_COLUMN, types, n, &common) || common.kind != TYPES_DECIMAL)
		return false;
	if (compare_clamped(items, types, n, common))
		return true;
	for (size_t i = 0; i < n; i++)
		if (bind_typed_narrows(types[i], common) &&
		    (types[i].kind != TYPES_DECIMAL || types[i].scale > common.scale ||
		     has_declared_precision(t, items[i])))
			return false;
	for (size_t i = 0; i < n; i++)
		bind_typed_merge(items[i], TYPES_ONE_COLUMN, types[i], common);
	return true;
}

bool bind_typed_would_round(struct types_type a, struct types_type b, struct types_type *common)
{
	return a.kind == TYPES_DECIMAL && b.kind == TYPES_DECIMAL &&
	       types_unify(TYPES_ONE_COLUMN, a, b, common) &&
	       (bind_typed_needs_cast(a, *common) || bind_typed_needs_cast(b, *common));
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
