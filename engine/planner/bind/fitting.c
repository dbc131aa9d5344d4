#include "engine/planner/bind/fitting.h"

#include <assert.h>

#include "engine/parser/ast/ast.h"
#include "lib/base/mem.h"
#include "lib/data/json.h"

void bind_fitting_add(struct bind_fitting *f, size_t column)
{
	assert(column < BIND_FITTING_MAX);
	f->columns[column / 8] |= (uint8_t)(1U << column % 8);
	f->any = true;
}

bool bind_fitting_has(const struct bind_fitting *f, size_t column)
{
	return column < BIND_FITTING_MAX && f->columns[column / 8] & 1U << column % 8;
}

struct lineage {
	json_t *ctes; /* alias: name */
	json_t *kept; /* "relation.column": true. The result's relation is "". */
};

static int note_alias(void *arg, json_t *node, struct err *err)
{
	const struct lineage *l = arg;
	(void)err;
	if (data_is(node, "type", "BASE_TABLE"))
		json_object_set(l->ctes, ast_str(node, "alias"),
		                json_object_get(node, "table_name"));
	return 0;
}

static int keep_column(void *arg, json_t *node, struct err *err)
{
	const struct lineage *l = arg;
	const char *relation = NULL, *column = NULL;
	(void)err;
	if (!ast_column(node, &relation, &column))
		return 0;
	const char *cte = json_string_value(json_object_get(l->ctes, relation));
	autofree char *key = xasprintf("%s.%s", cte ? cte : relation, column);
	json_object_set_new(l->kept, key, json_true());
	return 0;
}

static void keep_inputs(struct lineage *l, json_t *tree)
{
	(void)ast_walk(tree, keep_column, l, NULL);
}

static void mark_query(struct lineage *l, json_t *node, const char *relation);

static void mark_from(struct lineage *l, json_t *ref)
{
	if (data_is(ref, "type", "JOIN")) {
		keep_inputs(l, json_object_get(ref, "condition"));
		mark_from(l, json_object_get(ref, "right")); /* it may be lateral */
		mark_from(l, json_object_get(ref, "left"));
	} else if (data_is(ref, "type", "SUBQUERY")) {
		mark_query(l, data_get(ref, "subquery.node"), ast_str(ref, "alias"));
	} else {
		keep_inputs(l, ref);
	}
}

static void mark_select(struct lineage *l, json_t *node, const char *relation)
{
	static const char *const clauses[] = { "where_clause", "group_expressions", "having",
		                               "qualify", "modifiers" };
	json_t *widened = json_array();
	DATA_EACH(item, json_object_get(node, "select_list")) {
		autofree char *key = xasprintf("%s.c%zu", relation, item_at);
		const bool kept = json_object_get(l->kept, key) != NULL;
		json_array_append_new(widened, json_boolean(!kept));
		if (kept)
			keep_inputs(l, item);
	}
	json_object_set_new(node, BIND_WIDENED, widened);
	for (size_t i = 0; i < ARRAY_LEN(clauses); i++)
		keep_inputs(l, json_object_get(node, clauses[i]));
	mark_from(l, json_object_get(node, "from_table"));
}

static void mark_part(struct lineage *l, json_t *set, json_t *part, const char *relation)
{
	if (!json_is_object(part))
		return;
	mark_query(l, part, relation);
	(void)json_object_set(set, BIND_WIDENED, json_object_get(part, BIND_WIDENED));
}

/* Readers come before the relations that they read. */
static void mark_query(struct lineage *l, json_t *node, const char *relation)
{
	if (data_is(node, "type", "SELECT_NODE")) {
		mark_select(l, node, relation);
	} else if (*ast_str(node, "cte_name")) { /* recursive columns feed each other */
		keep_inputs(l, node);
	} else {
		mark_part(l, node, json_object_get(node, "left"), relation);
		mark_part(l, node, json_object_get(node, "right"), relation);
		DATA_EACH(part, json_object_get(node, "children"))
			mark_part(l, node, part, relation);
	}
	const json_t *ctes = data_get(node, "cte_map.map");
	for (size_t i = json_array_size(ctes); i-- > 0;) {
		const json_t *cte = json_array_get(ctes, i);
		mark_query(l, data_get(cte, "value.query_node"), ast_str(cte, "key"));
	}
}

void bind_mark_widened(json_t *root, const struct bind_fitting *fitting)
{
	_cleanup_json_ json_t *ctes = json_object(), *kept = json_object();
	struct lineage l = { ctes, kept };
	for (size_t i = 0; i < BIND_FITTING_MAX; i++) {
		if (!bind_fitting_has(fitting, i))
			continue;
		autofree char *key = xasprintf(".c%zu", i);
		json_object_set_new(kept, key, json_true());
	}
	(void)ast_walk(root, note_alias, &l, NULL);
	mark_query(&l, root, "");
}

bool bind_is_widened(const json_t *node, size_t column)
{
	return json_is_true(json_array_get(json_object_get(node, BIND_WIDENED), column));
}
