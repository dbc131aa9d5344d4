/* CAST and TRY_CAST. */
#include <string.h>

#include "engine/common/sqlerr.h"
#include "engine/common/types/decimal256.h"
#include "engine/common/types/parts.h"
#include "engine/parser/ast/assign.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"
#include "engine/parser/translate/body.h"
#include "engine/planner/bind/prepared_date.h"
#include "engine/planner/bind/strict.h"
#include "engine/planner/bind/typed.h"
#include "engine/planner/bind/typed_zone.h"
#include "engine/planner/bind/typed_standard.h"
#include "engine/planner/bind/typed_time.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* The operand of the cast e has the type `from`, and *ret is the type that was written. */
static int convert_operand(struct typed *t, json_t *e, struct types_type from,
                           struct types_type *ret)
{
	if (from.origin.elapsed && types_is_time(*ret))
		return err_set(t->err, SQL_ERR(1064),
		               "With STANDARD_SQL, a difference of times is not a date; use "
		               "time_format or time_to_sec");
	ret->origin.rounded = from.origin.rounded && ret->scale > from.scale;
	t->widened = types_is_integer(from) && from.kind < TYPES_BIGINT ? e : NULL;
	if (bind_standard_cast(e, from, *ret))
		return 0;
	if (!data_get_bool(e, "try_cast", false))
		bind_typed_warn(t, json_object_get(e, "child"), from, *ret);
	t->decimal256 |= ret->kind == TYPES_DECIMAL256;
	if (from.nested && ret->kind != TYPES_UNKNOWN && ret->kind != TYPES_VARCHAR) {
		autofree char *left = bind_typed_shown(from), *right = bind_typed_shown(*ret);
		return err_set(t->err, SQL_ERR(1064),
		               "Getting analyzing error. Detail message: Invalid type cast from "
		               "%.200s to %s.",
		               left, right);
	}
	if (from.nested && types_has_decimal256(from) && ret->kind == TYPES_VARCHAR)
		from = bind_typed_narrow(t, json_object_get(e, "child"), from);
	if (types_is_text(from) && bind_typed_take_members(e))
		from = types_of(TYPES_JSON);
	if (ret->nested && strstr(ret->nested, TYPES_JSON_LEAF)) {
		autofree char *plain = types_with_leaves(ret->nested, "VARCHAR", NULL);
		json_object_set_new(e, "type_expr", ast_new_type(plain));
	}
	if (t->raises && types_is_decimal(*ret))
		from = bind_time_as_text(t, json_object_get(e, "child"), from);
	bool raises = t->raises && !data_get_bool(e, "try_cast", false);
	if (raises && bind_typed_cast_or_fail(e, from, *ret))
		return 0;
	plan_convert_cast(e, from, *ret);
	if (raises && ret->kind == TYPES_DECIMAL && types_is_numeric(from))
		json_object_set_new(e, "try_cast", json_false());
	return 0;
}

int bind_typed_cast(struct typed *t, json_t *e, struct types_type *ret)
{
	struct types_type from;
	json_t *child = json_object_get(e, "child");
	json_object_del(e, AST_PREPARED);
	_cleanup_json_ json_t *literal = ast_is(child, "CONSTANT") ? json_deep_copy(child) : NULL;
	int rc = bind_typed_expr(t, child, &from);
	if (rc < 0)
		return rc;
	const bool is_of_div = json_object_del(e, SQL_KEEPS_LARGEINT) == 0;
	if (is_of_div && from.kind == TYPES_LARGEINT)
		json_object_set_new(e, "type_expr", ast_new_type("HUGEINT"));
	*ret = bind_typed_cast_type(t, e);
	if (is_of_div && !t->is_tried && (from.kind == TYPES_DOUBLE || types_is_decimal(from))) {
		/* The quotient is an integer, and DuckDB's own cast fails if it overflows. */
		if (from.kind == TYPES_DECIMAL256)
			bind_typed_merge(child, TYPES_ONE_COLUMN, from,
			                 types_decimal(TYPES_DECIMAL_MAX, 0));
		if (types_is_decimal(from)) /* The error is then that of an integer. */
			plan_cast(child, "HUGEINT");
		return 0;
	}
	const bool tries = data_get_bool(e, "try_cast", false);
	_cleanup_json_ json_t *operand = tries ? NULL : bind_check_operand(t, child, from, *ret);
	rc = convert_operand(t, e, from, ret);
	*ret = bind_zone_inherited(from, *ret);
	if (tries && (types_is_time(*ret) || ret->nested))
		(void)plan_tolerate_short_years(e);
	if (rc == 0 && !tries && (types_is_numeric(*ret) || types_is_decimal(*ret)))
		bind_typed_compared_cast(t, e, literal, from, *ret);
	if (rc == 0)
		bind_check(t, e, TAKE_PTR(operand), from, *ret);
	return rc;
}
