#include "engine/parser/ast/json_call.h"

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"

#define NOTED_TYPES "json_types"

void plan_json_note_types(json_t *call, const struct types_type *types, size_t n)
{
	json_t *names = json_array();
	for (size_t i = 0; i < n; i++) {
		autofree char *name = types_text(types[i]);
		json_array_append_new(names, json_string(name));
	}
	json_object_set_new(call, NOTED_TYPES, names);
}

struct types_type plan_json_type(const json_t *call, size_t i)
{
	const char *name = json_string_value(json_array_get(json_object_get(call, NOTED_TYPES), i));
	return types_parse(name ? name : "");
}

json_t *plan_json_of(json_t *e, struct types_type type)
{
	json_t *call = ast_new_call1(PLAN_JSON_OF, e);
	plan_json_note_types(call, &type, 1);
	return call;
}

json_t *plan_json_split(json_t *document, const char *type)
{
	autofree char *cut = types_with_leaves(type, TYPES_JSON_LEAF, TYPES_JSON_LEAF);
	const struct types_type result = types_parse(cut);
	json_t *call = ast_new_call1(PLAN_JSON_SPLIT, document);
	plan_json_note_types(call, &result, 1);
	return call;
}
