#include "engine/parser/ast/convert_sketch.h"

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "lib/base/mem.h"

static void apply(json_t *e, enum types_kind sketch, const char *conversion)
{
	autofree char *name = xasprintf("roost_%s_%s", types_sketch_name(sketch), conversion);
	plan_become(e, ast_new_call1(name, ast_alias(json_copy(e), "")));
}

struct types_type plan_sketch_to_array(json_t *e, struct types_type type)
{
	if (!types_sketch(type))
		return type;
	apply(e, types_sketch(type), "to_array");
	return types_sketch_array(types_sketch(type));
}

void plan_sketch_from(json_t *e, struct types_type from, enum types_kind to)
{
	if (types_sketch(from) == to)
		return;
	from = plan_sketch_to_array(e, from);
	if (types_is_text(from) || from.kind == TYPES_VARBINARY) {
		plan_convert(e, from, types_of(TYPES_VARBINARY));
		plan_become(e, ast_new_call2("roost_sketch_import", ast_alias(json_copy(e), ""),
		                             ast_new_string(types_sketch_name(to))));
	} else if (from.kind == TYPES_NULL) {
		plan_cast(e, TYPES_SKETCH_BINARY);
	} else {
		plan_convert_exactly(e, from, types_sketch_array(to));
		apply(e, to, "from_array");
	}
}

void plan_sketch_or_empty(json_t *e, struct types_type type)
{
	if (types_sketch(type) == TYPES_BITMAP)
		plan_become(e, ast_new_coalesce(ast_alias(json_copy(e), ""),
		                                ast_new_call1("roost_bitmap_from_string",
		                                              ast_new_string(""))));
}
