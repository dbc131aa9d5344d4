/* Where Trino fails and StarRocks gives NULL, a translation gets a check (strict.h). Outside TRY, the translator marks such an
 * operation as trino_if(operand, class, name, operation), which earlier releases read as the operation alone:
 *
 *     'fails'      A NULL result is an error unless the operand is NULL.
 *     'divides'    The same for a division, whose operands are not repeated.
 *     'subscript'  A NULL result is an error if the array or map has no such element.
 *
 * A cast is marked by its trino_for(). */
#include <string.h>

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"
#include "engine/planner/bind/strict.h"
#include "engine/planner/bind/typed_trino.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

/* Binds a copy of an operand for the check. Its own operations are checked where it is evaluated for the result. */
static int bind_copy(struct typed *t, json_t *copy, struct types_type *ret)
{
	const bool is_copy = t->is_copy, strict = t->strict;
	t->is_copy = true;
	t->strict = false;
	const int rc = bind_typed_expr(t, ast_alias(copy, ""), ret);
	t->is_copy = is_copy;
	t->strict = strict;
	return rc;
}

static json_t *operand_of(const json_t *e, size_t i)
{
	return json_deep_copy(ast_is(e, "OPERATOR")
	                              ? json_array_get(json_object_get(e, "children"), i)
	                              : ast_argument(e, i));
}

/* Returns the macro for the value that the error shows. That value is NULL unless Trino would fail. */
static const char *culprit(struct str class, struct types_type first)
{
	if (str_eqs(class, "divides"))
		return "(a, b) -> CASE WHEN b IS NOT NULL AND a IS NOT NULL THEN b END";
	if (bind_typed_shape(first) == TYPES_MAP)
		return "(m, key) -> CASE WHEN NOT list_contains(map_keys(m), key) THEN key END";
	return bind_typed_shape(first) == TYPES_ARRAY
	               ? "(a, i) -> CASE WHEN i NOT BETWEEN 1 AND len(a) THEN i END"
	               : NULL;
}

static int bind_operation(struct typed *t, json_t *e, struct str class, struct types_type *ret)
{
	const bool is_given = str_eqs(class, "fails");
	_cleanup_json_ json_t *name = json_incref(data_get(ast_argument(e, 2), "literal.text"));
	_cleanup_json_ json_t *first = is_given ? ast_arg(e, 0) : operand_of(ast_argument(e, 3), 0);
	_cleanup_json_ json_t *second = is_given ? NULL : operand_of(ast_argument(e, 3), 1);
	struct types_type types[2];
	plan_become(e, ast_arg(e, 3));
	if (bind_typed_expr(t, e, ret) < 0)
		return t->err->code;
	if (t->is_copy || !name || !first || (!is_given && !second))
		return 0;
	if (bind_copy(t, first, &types[0]) < 0 || (second && bind_copy(t, second, &types[1]) < 0))
		return t->err->code;
	const char *macro = is_given ? "(x) -> x" : culprit(class, types[0]);
	if (!macro)
		return 0;
	bind_check(t, e, sql_macro(macro, json_pack("[O,O*]", first, second)),
	           types_of(TYPES_VARCHAR), types_of(TYPES_VARCHAR));
	json_object_set(e, "wanted", name);
	return 0;
}

/* Returns the operand of a Trino cast, or NULL under TRY and for any other expression. */
static const json_t *checked_operand(const json_t *cast)
{
	if (data_is(cast, "function_name", "trino_cut"))
		cast = ast_argument(cast, 0);
	const json_t *e = data_is(cast, "function_name", "trino_text")
	                          ? ast_argument(cast, 0)
	                          : json_object_get(cast, "child");
	if (!e)
		return NULL;
	if (data_is(e, "function_name", "trino_rounded"))
		e = ast_argument(e, 0);
	return data_is(e, "function_name", "trino_for") &&
	                       !data_is(ast_argument(e, 2), "literal.text", "try")
	               ? ast_argument(e, 0)
	               : NULL;
}

static int bind_cast(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind)
{
	_cleanup_json_ json_t *operand = json_deep_copy(checked_operand(e));
	const bool is_cut = data_is(e, "function_name", "trino_cut"), strict = t->strict;
	struct types_type from;
	if (bind(t, e, ret) < 0 || bind_copy(t, operand, &from) < 0)
		return t->err->code;
	/* StarRocks' cast cannot fail for these types, or not for a literal of them, but Trino's can. */
	const bool is_stricter =
		(from.kind == TYPES_JSON && ret->kind != TYPES_JSON) ||
		(from.kind == TYPES_VARCHAR && ret->kind != TYPES_VARCHAR && !ret->nested) ||
		(is_cut && types_is_numeric(from));
	if (is_stricter) {
		bind_check(t, e, TAKE_PTR(operand), from, ret->nested ? from : *ret);
		return 0;
	}
	t->strict = true;
	json_t *checked = bind_check_operand(t, operand, from, *ret);
	t->strict = strict;
	bind_check(t, e, checked, from, *ret);
	return 0;
}

static int stop_at_possibly_late(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	return -(ast_is(node, "COLUMN_REF") ||
	         str_starts(str_of(plan_constant(node, "STRING")), "9999"));
}

/* Other constants get no check, because pruning needs them as they are. */
json_t *bind_trino_late_time(const struct typed *t, json_t *a, struct types_type a_type, json_t *b,
                             struct types_type b_type)
{
	if (t->is_tried || t->is_copy || !types_is_time(a_type) || b_type.kind != TYPES_INTERVAL ||
	    ast_walk(a, stop_at_possibly_late, NULL, NULL) == 0)
		return NULL;
	return sql_macro("(t, i) -> CASE WHEN i IS NOT NULL THEN t END",
	                 json_pack("[o,o]", bind_without_checks(a), bind_without_checks(b)));
}

static const char *class_of(const json_t *e)
{
	static const char *const classes[] = { "fails", "divides", "subscript" };
	for (size_t i = 0; data_is(e, "function_name", "trino_if") && i < ARRAY_LEN(classes); i++)
		if (str_eqs(str_of(plan_constant(ast_argument(e, 1), "STRING")), classes[i]))
			return classes[i];
	return NULL;
}

bool bind_trino_has_check(const json_t *e)
{
	return class_of(e) || checked_operand(e);
}

int bind_trino_checked(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind)
{
	if (class_of(e))
		return bind_operation(t, e, str_of(class_of(e)), ret);
	return t->is_copy ? bind(t, e, ret) : bind_cast(t, e, ret, bind);
}
