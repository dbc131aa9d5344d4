#include "engine/parser/ast/assign.h"

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"

json_t *plan_assign(json_t *value, struct types_type have, const char *type, const char *declared)
{
	autofree char *marked = types_marked(type, declared);
	struct types_type want = types_parse(marked);
	json_t *cast = ast_new_cast(value, type);
	plan_convert_cast(cast, have, want);
	return want.json ? ast_new_call1("roost_json", cast) : cast;
}

json_t *plan_assign_lost(const json_t *source, const json_t *converted, struct types_type have,
                         const char *column, const char *type, char **ret_message)
{
	const struct types_type want = types_parse(type);
	enum types_way way = types_cast(have, want);
	bool wide = want.kind == TYPES_DECIMAL256;
	char shown[32];
	if (have.json || way == TYPES_AS_IT_IS || way == TYPES_WIDER ||
	    !(wide || types_is_numeric(want) || types_is_time(want) || want.kind == TYPES_BOOLEAN))
		return NULL;
	types_show(want, shown, sizeof(shown));
	*ret_message =
		xasprintf("%s value for column %s, which is %s",
	                  types_is_numeric(have) || have.kind == TYPES_DECIMAL256 ? "Out of range"
	                                                                          : "Incorrect",
	                  column, wide ? shown : type);
	return ast_new_compare("COMPARE_NOTEQUAL", ast_new_not_null(converted),
	                       ast_new_not_null(source));
}
