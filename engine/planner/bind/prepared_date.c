#include "engine/planner/bind/prepared_date.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/parameter.h"

#define TEXT "__text"

size_t bind_count_prepared_dates(json_t *const *items, size_t n)
{
	size_t dates = 0;
	for (size_t i = 0; i < n; i++)
		dates += json_object_get(items[i], AST_PREPARED) != NULL;
	return dates;
}

static json_t *date_text(json_t *e, struct types_type from, struct types_type common)
{
	plan_convert_exactly(e, from, common);
	return ast_new_cast(e, "VARCHAR");
}

/* The lambda evaluates e once. */
static json_t *normalized(json_t *e, struct types_type common)
{
	json_t *body = ast_new_coalesce(
		date_text(ast_new_parameter(TEXT), types_of(TYPES_VARCHAR), common),
		ast_new_parameter(TEXT));
	json_t *list = ast_new_call2("list_transform", ast_new_call1("list_pack", e),
	                             ast_new_lambda(TEXT, body));
	return ast_new_call2("list_extract", list, ast_new_int(1));
}

bool bind_compare_prepared_dates(struct typed *t, enum types_use use, json_t *const *items,
                                 const struct types_type *types, size_t n, size_t dates)
{
	struct types_type common;
	size_t strings = 0, nulls = 0;
	for (size_t i = 0; dates && i < n; i++) {
		strings += types[i].kind == TYPES_VARCHAR;
		nulls += types[i].kind == TYPES_NULL;
	}
	if (!strings || strings + nulls + dates != n ||
	    !bind_typed_common(t, use, types, n, &common) || !types_is_time(common))
		return false;
	for (size_t i = 0; i < n; i++) {
		json_t *e = ast_alias(json_copy(items[i]), "");
		plan_become(items[i], types[i].kind == TYPES_VARCHAR
		                              ? normalized(e, common)
		                              : date_text(e, types[i], common));
	}
	return true;
}
