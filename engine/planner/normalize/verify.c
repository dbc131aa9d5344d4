/* Checks the references of a tree after each rule, in tests. */
#include "engine/planner/normalize/normalize_priv.h"

struct scope {
	const struct scope *outer;
	const struct plan_query *q;
	const json_t *from; /* The FROM clause whose tables are visible, or NULL. */
	const json_t *ctes; /* The WITH entries, of which the first n_ctes are visible. */
	size_t n_ctes;
};

static const json_t *find_cte(const struct scope *s, const char *name)
{
	for (; s; s = s->outer)
		for (size_t i = 0; i < s->n_ctes; i++)
			if (data_is(json_array_get(s->ctes, i), "key", name))
				return json_array_get(s->ctes, i);
	return NULL;
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static const json_t *find_table(const json_t *ref, const char *name)
{
	if (!data_is(ref, "type", "JOIN"))
		return ast_has_relation(ref, name) ? ref : NULL;
	const json_t *left = find_table(json_object_get(ref, "left"), name);
	return left ? left : find_table(json_object_get(ref, "right"), name);
}

static bool has_column(const struct scope *s, const json_t *ref, const json_t *reference)
{
	const char *column = data_text(reference, "column_names.1");
	const struct plan_scan *scan = plan_query_find(s->q, ast_str(ref, "table_name"));
	const json_t *cte = find_cte(s, ast_str(ref, "table_name")),
		     *query = cte ? data_get(cte, "value.query_node")
	                          : data_get(ref, "subquery.node");
	const size_t at = normalize_position(reference);
	if (scan)
		return *plan_column_type(scan->table, column);
	/* The columns of VALUES have other names. */
	DATA_EACH(item, normalize_items(query))
		if (data_is(item, "alias", column))
			return at == SIZE_MAX || at == item_at;
	return !query;
}

static bool verify_query(const struct scope *outer, json_t *node);

static int verify_expression(void *scope, json_t *node, struct err *err)
{
	const char *relation, *column;
	(void)err;
	if (json_object_get(node, "node"))
		return verify_query(scope, json_object_get(node, "node")) ? AST_SKIP : -1;
	if (!ast_column(node, &relation, &column))
		return 0;
	for (const struct scope *s = scope; s; s = s->outer) {
		const json_t *ref = find_table(s->from, relation);
		if (ref)
			return has_column(s, ref, node) ? AST_SKIP : -1;
	}
	return -1;
}

static bool verify_tree(const struct scope *outer, const json_t *from, json_t *tree)
{
	struct scope s = { .outer = outer, .q = outer->q, .from = from };
	return ast_walk(tree, verify_expression, &s, NULL) == 0;
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static bool verify_from(const struct scope *s, const json_t *all, json_t *ref)
{
	const char *name = ast_str(ref, "table_name");
	if (data_is(ref, "type", "JOIN"))
		return verify_from(s, all, json_object_get(ref, "left")) &&
		       verify_from(s, all, json_object_get(ref, "right")) &&
		       verify_tree(s, ref, json_object_get(ref, "condition"));
	if (*name)
		return plan_query_find(s->q, name) || find_cte(s, name);
	return verify_tree(s, json_object_get(ref, "function") ? all : NULL, ref);
}

/* NOLINTNEXTLINE(misc-no-recursion): depth.h limits a bound tree */
static bool verify_query(const struct scope *outer, json_t *node)
{
	struct scope s = { .outer = outer, .q = outer->q, .ctes = data_get(node, "cte_map.map") };
	_cleanup_json_ json_t *arms = normalize_arms(node);
	json_t *from = json_object_get(node, "from_table");
	bool valid = true;
	DATA_EACH(entry, s.ctes) {
		json_t *query = data_get(entry, "value.query_node");
		s.n_ctes = entry_at + !normalize_is_plain(query); /* It may be recursive. */
		valid = valid && verify_query(&s, query) &&
		        json_array_size(data_get(entry, "value.aliases")) ==
		                json_array_size(normalize_items(query));
	}
	s.n_ctes = json_array_size(s.ctes);
	DATA_EACH(arm, arms)
		valid = valid && verify_query(&s, arm) &&
		        json_array_size(normalize_items(arm)) ==
		                json_array_size(normalize_items(node));
	for (const char *const *key = normalize_clauses; *key; key++)
		valid = valid && verify_tree(&s, from, json_object_get(node, *key));
	return valid && verify_from(&s, from, from);
}

bool normalize_verify(const struct plan_query *q, json_t *root)
{
	return verify_query(&(struct scope){ .q = q }, root);
}
