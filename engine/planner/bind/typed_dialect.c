/* The rules of STANDARD_SQL and Trino's dialect that act around the binding of an expression. */
#include "engine/parser/ast/ast.h"
#include "engine/planner/bind/typed_quotient.h"
#include "engine/planner/bind/typed_trino.h"
#include "lib/data/json.h"

static bool is_standard_cast(const json_t *e)
{
	if (json_object_get(e, "standard")) /* Casts to TIME and JSON have become calls. */
		return bind_is_one_of(ast_str(e, "function_name"), "roost_clock roost_json");
	return json_object_get(json_object_get(e, "type_expr"), "standard") &&
	       !data_get_bool(e, "try_cast", false);
}

/* TRY leaves no node, but a comparison around it must know that its NULL is meant. */
static int mark_as_tried(void *arg, json_t *node, struct err *err)
{
	(void)arg;
	(void)err;
	if (bind_is_one_of(ast_str(node, "function_name"),
	                   TYPED_UNCHECKED_PARSERS " roost_str_to_date"))
		json_object_set_new(node, "try_cast", json_true());
	return 0;
}

int bind_typed_dialect(struct typed *t, json_t *e, struct types_type *ret, bind_typed_step bind)
{
	const bool strict = t->strict, checks_cast = t->checks_cast, is_tried = t->is_tried;
	const bool is_in_write = strict && !checks_cast;
	const bool tries =
		data_is(e, "type", "OPERATOR_TRY") || data_get_bool(e, "try_cast", false);
	t->is_tried |= data_is(e, "type", "OPERATOR_TRY");
	t->checks_cast = !is_in_write && !t->is_tried && is_standard_cast(e);
	t->strict = is_in_write || t->checks_cast;
	const int rc = bind_trino_has_check(e) ? bind_trino_checked(t, e, ret, bind)
	                                       : bind_quotient_value(t, e, ret, bind);
	if (rc == 0 && tries && types_is_time(*ret))
		(void)ast_walk(e, mark_as_tried, NULL, NULL);
	t->strict = strict;
	t->checks_cast = checks_cast;
	t->is_tried = is_tried;
	return rc;
}
