#include "engine/planner/rewrite/periods.h"

#include "engine/catalog/state/state.h"
#include "engine/common/types/value.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/rewrite/block.h"

#define DAY ((int64_t)86400 * 1000 * 1000)

/* NULL: it does not truncate the column. A cast to DATE truncates to the day, and so keeps longer periods. */
static const char *unit_of(const json_t *period, const json_t *column)
{
	const bool day = ast_is(period, "CAST") &&
	                 types_parse(data_text(period, "type_expr.type_name")).kind == TYPES_DATE;
	const json_t *inner = day ? json_object_get(period, "child") : period;
	if (day && json_equal(inner, column))
		return "day";
	if (!data_is(inner, "function_name", "date_trunc") ||
	    !json_equal(ast_argument(inner, 1), column))
		return NULL;
	const char *unit = plan_constant(ast_argument(inner, 0), "STRING");
	return unit && meta_partition_unit(unit) ? unit : NULL;
}

json_t *rewrite_period_condition(const json_t *e, struct types_type type, const json_t *period)
{
	const struct str op = str_of(ast_type(e));
	const bool less = str_starts(op, "COMPARE_LESSTHAN"), equal = str_ends(op, "EQUALTO");
	if (!types_is_time(type) || (!less && !str_starts(op, "COMPARE_GREATERTHAN")))
		return NULL;
	const char *unit = unit_of(period, json_object_get(e, "left")),
		   *text = plan_constant_text(json_object_get(e, "right"));
	char bound[META_VALUE_MAX], start[META_VALUE_MAX];
	int64_t micros = 0;
	if (!unit || !text || !meta_value_normal("DATE", text, bound) ||
	    !types_time_of(str_of(bound), &micros))
		return NULL;
	/* <= and > name the last day before the bound. Of a DATETIME they would divide that day. */
	if (less == equal) {
		if (type.kind != TYPES_DATE || strcmp(bound, "9999-12-31") == 0)
			return NULL;
		types_time_text(micros + DAY, true, bound);
	}
	memcpy(start, bound, sizeof(start));
	meta_value_truncate(unit, start);
	if (strcmp(start, bound) != 0)
		return NULL;
	return ast_new_compare(less ? "COMPARE_LESSTHAN" : "COMPARE_GREATERTHANOREQUALTO",
	                       json_deep_copy(period), ast_new_string(bound));
}
