/* A packed VALUES list as a SELECT that unnests the cells of each column and evaluates their templates. */
#include "engine/common/types/parts.h"
#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/convert.h"
#include "engine/parser/ast/packed.h"
#include "engine/planner/bind/derived.h"
#include "engine/planner/bind/typed.h"
#include "lib/data/json.h"

#define TEXTS "__texts"
#define CELLS "__cells"

/* Item 0 of a cell is the number of its template. */
static json_t *cell_item(const char *column, int64_t i)
{
	return ast_new_call2("list_extract", ast_new_column(CELLS, column), ast_new_int(i + 1));
}

/* The type that DuckDB gives the literal: no integer is narrower than INTEGER, and the zero of 0.5 counts as a digit. */
static struct types_type literal_type(const json_t *slot)
{
	const struct types_type type = types_parse(ast_str(slot, "value_type"));
	if (type.kind == TYPES_TINYINT || type.kind == TYPES_SMALLINT)
		return types_of(TYPES_INT);
	return type.kind == TYPES_DECIMAL && type.precision == type.scale
	               ? types_decimal(type.precision + 1, type.scale)
	               : type;
}

static json_t *read_slot(void *column, json_t *node)
{
	if (!ast_is(node, "SLOT"))
		return NULL;
	autofree char *type = types_text(literal_type(node));
	json_t *text = cell_item(column, 1 + data_get_int(node, "identifier", 0));
	return ast_alias(types_parse(type).kind == TYPES_VARBINARY ? ast_new_call1("unhex", text)
	                                                           : ast_new_cast(text, type),
	                 ast_str(node, "alias"));
}

static json_t *evaluated(json_t *cell, char *column)
{
	_cleanup_json_ json_t *holder = json_pack("[O]", cell);
	ast_replace(holder, read_slot, column);
	return json_incref(json_array_get(holder, 0));
}

static json_t *column_value(const json_t *rows, size_t at, size_t templates, char *column)
{
	json_t *last = evaluated(json_array_get(json_array_get(rows, templates - 1), at), column);
	if (templates == 1)
		return last;
	json_t *branches = json_array();
	for (size_t i = 0; i + 1 < templates; i++) {
		autofree char *number = xasprintf("%zu", i);
		json_t *when = ast_new_compare("COMPARE_EQUAL", cell_item(column, 0),
		                               ast_new_string(number));
		json_t *value = evaluated(json_array_get(json_array_get(rows, i), at), column);
		json_array_append_new(branches, ast_new_branch(when, value));
	}
	return ast_new_case_of(branches, last);
}

void bind_typed_unpack(json_t *ref)
{
	const json_t *packed = json_object_get(ref, AST_PACKED);
	if (!packed)
		return;
	json_t *texts = json_array(), *cells = json_array(), *values = json_array();
	DATA_EACH(column, packed) {
		autofree char *name = xasprintf("col%zu", column_at);
		/* As a column, the text is not parsed by the optimizer's constant folding. */
		json_t *list = ast_new_call2("from_json", ast_new_column(TEXTS, name),
		                             ast_new_string("[[\"VARCHAR\"]]"));
		json_t *value = column_value(json_object_get(ref, "values"), column_at,
		                             (size_t)data_get_int(column, "0", 1), name);
		json_array_append_new(texts,
		                      ast_alias(ast_new_string(data_text(column, "1")), name));
		json_array_append_new(cells, ast_alias(ast_new_call1("unnest", list), name));
		json_array_append_new(values, ast_alias(value, name));
	}
	json_t *query = ast_new_select(texts, NULL, NULL);
	query = ast_new_select(cells, ast_new_subquery(query, TEXTS), NULL);
	query = ast_new_select(values, ast_new_subquery(query, CELLS), NULL);
	plan_become(ref, ast_new_subquery(query, ""));
}

/* Replaces a template by its probe, or by NULL. Returns whether it has a probe. */
static bool become_probe(json_t *template, json_t *cell, bind_typed_cell_probe probe)
{
	json_t *made = probe(template, cell);
	plan_become(template, made ? made : ast_new_null());
	return made;
}

json_t *bind_typed_search_packed(const struct typed *t, const json_t *e,
                                 bind_typed_cell_probe probe)
{
	const char *relation = NULL, *column = NULL;
	if (!ast_column(e, &relation, &column) || !str_starts(str_of(column), "col") ||
	    plan_query_find(t->q, relation))
		return NULL;
	const json_t *list = bind_derived_query(t->q->node, relation);
	if (!data_is(list, "from_table.alias", CELLS))
		return NULL;
	_cleanup_json_ json_t *cell = ast_new_column(CELLS, column), *templates = json_array(),
			      *item = NULL;
	DATA_EACH(candidate, json_object_get(list, "select_list"))
		if (!item && data_is(candidate, "alias", column))
			item = json_deep_copy(candidate);
	bool any = false;
	bind_derived_templates(item, templates);
	DATA_EACH(template, templates)
		any |= become_probe(template, cell, probe);
	if (!any)
		return NULL;
	json_t *found = ast_new_call1("min", ast_alias(TAKE_PTR(item), ""));
	json_t *query = ast_new_select(json_pack("[o]", found),
	                               json_incref(json_object_get(list, "from_table")), NULL);
	return ast_new_subquery_value("SCALAR", query, NULL, NULL);
}
