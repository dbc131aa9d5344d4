/* For tests: copies of bound expressions that DuckDB can bind outside their query. */
#include <string.h>

#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/call.h"
#include "engine/parser/ast/convert.h"
#include "engine/planner/bind/bind.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

/* Each probe repeats its operands, so these keep huge statements cheap. */
enum { PROBES_MAX = 256, NODES_MAX = 256, TEXT_MAX = 1024 };

struct probe {
	const struct typed *t;
	bool is_complete;
};

static int stop_at_dependent(void *count, json_t *node, struct err *err)
{
	(void)err;
	return -(++*(int *)count > NODES_MAX || ast_is(node, "SUBQUERY") || ast_is(node, "SLOT") ||
	         (ast_is(node, "CALL") && !json_object_get(node, AST_CALL_BODY)) ||
	         json_string_length(json_object_get(node, "text")) > TEXT_MAX ||
	         strcmp(ast_type(node), "GROUPING_FUNCTION") == 0 ||
	         strcmp(ast_str(node, "function_name"), "unnest") == 0);
}

static char *computed_type(struct types_type type)
{
	return types_text(types_is_integer(type) && type.origin.as_double ? types_of(TYPES_DOUBLE)
	                                                                  : type);
}

static json_t *typed_column(void *probe, json_t *node)
{
	struct probe *p = probe;
	if (strcmp(ast_str(node, "function_name"), PLAN_TODAY) == 0)
		return ast_new_int(0);
	struct types_type type;
	if (ast_is(node, "ARGUMENT")) {
		type = bind_typed_argument(p->t, node);
	} else if (ast_is(node, "COLUMN_REF") && bind_typed_column(p->t, node)) {
		type = *bind_typed_column(p->t, node);
	} else {
		/* A column without a type, or a parameter that hides another. */
		p->is_complete &= !data_get(node, "column_names.1") &&
		                  !(ast_is(node, "LAMBDA") &&
		                    bind_typed_column(p->t, json_object_get(node, "lhs")));
		return NULL;
	}
	autofree char *text = computed_type(type),
		      *stored = types_with_leaves(text, "VARCHAR", NULL);
	p->is_complete &= *text && !strstr(text, TYPES_NULL_LEAF);
	return ast_alias(ast_new_column(BIND_PROBED, stored), ast_str(node, "alias"));
}

void bind_typed_probe(struct typed *t, json_t *e, struct types_type type)
{
	if ((type.kind <= TYPES_NULL && !type.nested) || json_array_size(t->probes) >= PROBES_MAX ||
	    !bind_is_one_of(ast_class(e), "FUNCTION WINDOW OPERATOR CASE") ||
	    (type.kind == TYPES_BOOLEAN && ast_is(e, "OPERATOR")) ||
	    ast_walk(e, stop_at_dependent, &(int){ 0 }, NULL) < 0)
		return;
	autofree char *text = computed_type(type);
	_cleanup_json_ json_t *probe =
		json_pack("{s:o, s:s}", "expression", ast_alias(ast_expanded(e), ""), "type", text);
	struct probe p = { t, true };
	ast_replace(probe, typed_column, &p);
	if (p.is_complete)
		json_array_append(t->probes, probe);
}

void bind_typed_probe_column(struct typed *t, json_t *const *items, size_t n,
                             struct types_type type)
{
	if (!t->probes || n < 2 || n > NODES_MAX)
		return;
	_cleanup_json_ json_t *all = ast_new_coalesce(ast_new_null(), ast_new_null());
	for (size_t i = 0; i < n; i++)
		if (json_array_append(json_object_get(all, "children"), items[i]) < 0)
			return;
	bind_typed_probe(t, all, type);
}
