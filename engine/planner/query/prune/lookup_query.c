#include "engine/planner/query/prune/lookup_query.h"

#include "engine/parser/ast/ast.h"
#include "lib/data/json.h"

static void *copy_of(const void *items, size_t n, size_t size)
{
	void *copy = xcalloc(n + 1, size);
	return n ? memcpy(copy, items, n * size) : copy;
}

/* Returns a shallow copy of a table. Only the members that pruning and the caller change are duplicated. */
static struct plan_table *borrow_table(const struct plan_table *t)
{
	struct plan_table *copy = copy_of(t, 1, sizeof(*t));
	copy->tablets = copy_of(t->tablets, t->n_tablets, sizeof(*t->tablets));
	json_incref(copy->s3);
	return copy;
}

/* A relation that only has the name of a scan, as the candidates do, must not pass for one of the new scans. */
static int rename_scan(void *names, json_t *node, struct err *err)
{
	json_t *columns = json_object_get(node, "column_names");
	json_t *places[] = { json_array_size(columns) == 2 ? json_array_get(columns, 0) : NULL,
		             json_object_get(node, "table_name"),
		             *ast_class(node) ? NULL : json_object_get(node, "alias") };
	(void)err;
	for (size_t i = 0; i < ARRAY_LEN(places); i++) {
		if (!str_starts(data_str(places[i]), "__s"))
			continue;
		const char *old = json_string_value(places[i]);
		autofree char *name = json_object_get(names, old) ? xstrdup(ast_str(names, old))
		                                                  : xasprintf("__of%s", old);
		(void)json_string_set(places[i], name);
	}
	return 0;
}

struct plan_query *plan_lookup_query_new(const struct plan_query *of, const json_t *select,
                                         json_t *scans)
{
	_cleanup_json_ json_t *names = json_object();
	struct plan_query *q = plan_query_new();
	q->tables = xcalloc(of->n_tables + 1, sizeof(struct plan_table *));
	for (size_t i = 0; i < of->n_tables; i++) {
		struct plan_table *copy = NULL;
		for (const struct plan_scan *s = of->scans; s && s < of->scans + of->n_scans; s++) {
			if (s->table != of->tables[i] || !json_object_get(scans, s->name))
				continue;
			if (!copy)
				copy = q->tables[q->n_tables++] = borrow_table(s->table);
			json_object_set_new(names, s->name,
			                    json_string(plan_query_scan(q, copy)->name));
		}
	}
	q->node = json_deep_copy(select);
	(void)ast_walk(q->node, rename_scan, names, NULL);
	q->level = of->level;
	q->disabled_rules = of->disabled_rules;
	q->n_names = 1;
	q->names = xcalloc(2, sizeof(*q->names));
	q->names[0] = xstrdup("c0");
	q->types = xcalloc(2, sizeof(*q->types));
	q->types[0] = types_of(TYPES_VARCHAR);
	plan_query_collect(q);
	return q;
}

void plan_lookup_query_free(struct plan_query *lookup)
{
	for (; lookup->n_tables; lookup->n_tables--) {
		struct plan_table *t = lookup->tables[lookup->n_tables - 1];
		free(t->tablets);
		json_decref(t->s3);
		free(t);
	}
	plan_query_free(lookup);
}
