#include "engine/planner/bind/instant_array.h"

#include <string.h>

#include "engine/common/formats/field.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/instant_operand.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

static bool is_array_of_instants(const struct instants *in, const json_t *e)
{
	const struct instant_value v = bind_instant_of(in, e);
	return v.kind == INSTANT_ALWAYS && data_is(v.nested, "kind", "list") &&
	       !field_kids(json_array_get(field_kids(v.nested), 0));
}

bool bind_instant_array_call(struct instants *in, json_t *call)
{
	const char *name = bind_callee(call);
	const bool searches = bind_is_one_of(name, "array_contains array_position"),
		   picks = bind_is_one_of(name, "array_min array_max");
	if (!(searches || picks || bind_is_one_of(name, "list_sort array_distinct")) ||
	    !is_array_of_instants(in, ast_argument(call, 0)))
		return false;
	if (searches)
		bind_instant_convert_constant(in, ast_argument(call, 1));
	if (searches && !bind_is_instant(bind_instant_of(in, ast_argument(call, 1))))
		return false;
	bind_instant_argument_to_utc(in, call, 0);
	if (searches)
		bind_instant_argument_to_utc(in, call, 1);
	else if (picks)
		bind_instant_localize(in, call);
	else
		bind_instant_localize_elements(in, call);
	return true;
}

struct unnested {
	const char *alias;
	int64_t position; /* Several arrays are the fields of one column, from 1. It is 0 for a single array. */
	json_t *converted; /* The element as an instant, which a shared node may hold already. */
};

static bool is_element(const struct unnested *u, const json_t *node)
{
	const char *relation = NULL, *column = NULL;
	int64_t position = 0;
	if (data_is(node, "function_name", "struct_extract") &&
	    ast_int(ast_argument(node, 1), &position))
		node = ast_argument(node, 0);
	return position == u->position && ast_column(node, &relation, &column) &&
	       strcmp(relation, u->alias) == 0;
}

static json_t *convert_reference(void *unnested, json_t *node)
{
	const struct unnested *u = unnested;
	if (json_equal(json_object_get(node, "arguments"),
	               json_object_get(u->converted, "arguments")))
		return json_incref(node);
	if (!is_element(u, node))
		return NULL;
	return ast_alias(json_deep_copy(u->converted), ast_str(node, "alias"));
}

static void convert_references(struct instants *in, const char *alias, int64_t position)
{
	json_t *element = ast_new_column(alias, "c0");
	if (position)
		element = ast_new_call2("struct_extract", element, ast_new_int(position));
	_cleanup_json_ json_t *converted = bind_instant_from_utc(in, element);
	ast_replace(in->q->node, convert_reference,
	            &(struct unnested){ alias, position, converted });
}

void bind_instant_unnest(struct instants *in, const json_t *ref)
{
	json_t *call = json_object_get(ref, "function");
	if (!data_is(call, "function_name", "unnest"))
		return;
	const bool is_zipped = data_is(ast_argument(call, 0), "function_name", "list_zip");
	if (is_zipped)
		call = ast_argument(call, 0);
	for (size_t i = 0; i < ast_arg_count(call); i++) {
		if (!is_array_of_instants(in, ast_argument(call, i)))
			continue;
		bind_instant_argument_to_utc(in, call, i);
		convert_references(in, ast_str(ref, "alias"), is_zipped ? (int64_t)i + 1 : 0);
	}
}
