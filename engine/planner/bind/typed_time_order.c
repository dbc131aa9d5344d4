#include "engine/planner/bind/typed_time_order.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/translate/macro.h"

/* Text that orders times by their length. Other strings, and times from 0 to 99 hours, keep their text. */
static void time_order_text(json_t *e)
{
#define TIME "roost_duration(s)"
#define DIGITS                                                                              \
	"CAST(CAST(replace(" TIME ", ':', '') AS DECIMAL(30, 6)) + 2000000000000000000 AS " \
	"VARCHAR)"
	plan_become(e, sql_macro("(s) -> CASE WHEN starts_with(" TIME ", '-') THEN '-' || " DIGITS
	                         " WHEN strpos(" TIME ", ':') > 3 THEN '99~' || " DIGITS
	                         " ELSE coalesce(" TIME ", s) END",
	                         json_pack("[o]", ast_alias(json_copy(e), ""))));
}

bool bind_typed_order_subquery_with_strings(struct typed *t, json_t *left, struct types_type type,
                                            json_t *node, const struct typed_row *row)
{
	if (!(type.kind == TYPES_TIME && row->v->kind == TYPES_VARCHAR) &&
	    !(type.kind == TYPES_VARCHAR && row->v->kind == TYPES_TIME))
		return false;
	/* This leaves a plain SELECT, whose item can be replaced. */
	bind_typed_convert_part(t, TYPES_EQUAL, node, row, &(struct typed_row){ &type, 1 });
	time_order_text(json_array_get(json_object_get(node, "select_list"), 0));
	time_order_text(left);
	return true;
}
