#include "engine/planner/query/clone.h"

#include <stdlib.h>
#include <string.h>

#include "engine/parser/ast/ast.h"
#include "engine/parser/ast/copy.h"
#include "engine/parser/ast/parameter.h"
#include "lib/data/json.h"

static void *copy_array(const void *items, size_t n, size_t size)
{
	void *copy = xcalloc(n + 1, size);
	return n ? memcpy(copy, items, n * size) : copy;
}

static char *copy_text(const char *text)
{
	return text ? xstrdup(text) : NULL;
}

static struct plan_column *copy_columns(const struct plan_table *t)
{
	struct plan_column *columns = copy_array(t->columns, t->n_columns, sizeof(*columns));
	for (struct plan_column *c = columns; c < columns + t->n_columns; c++) {
		c->name = xstrdup(c->name);
		c->type = xstrdup(c->type);
		c->own = copy_text(c->own);
		json_incref(c->past);
		json_incref(c->path);
	}
	return columns;
}

/* The copy shares the scan's filters and conditions. */
static void copy_scan(struct plan_scan *s, struct plan_table *table)
{
	const struct plan_table *old = s->table;
	s->n_pruned = table->partitions ? s->n_pruned : 0;
	const size_t remaining = s->n_pruned ? table->partitions->n - s->n_pruned : 0;
	s->table = table;
	s->used = copy_array(s->used, old->n_columns, sizeof(*s->used));
	s->remaining = copy_array(s->remaining, remaining, sizeof(*s->remaining));
	s->note = copy_text(s->note);
	json_incref(s->filters);
	json_incref(s->conditions);
	json_incref(s->keys);
	json_incref(s->needles);
}

/* The copy has its own tables and scans. The caller replaces the other members that point to memory of q. */
static struct plan_query *copy_query(const struct plan_query *q,
                                     struct plan_table *(*copy_table)(const struct plan_table *t))
{
	struct plan_query *copy = copy_array(q, 1, sizeof(*q));
	copy->tables = xcalloc(q->n_tables + 1, sizeof(struct plan_table *));
	copy->scans = copy_array(q->scans, q->n_scans, sizeof(*q->scans));
	for (size_t i = 0; i < q->n_tables; i++) {
		copy->tables[i] = copy_table(q->tables[i]);
		if (q->target == q->tables[i])
			copy->target = copy->tables[i];
	}
	for (struct plan_scan *s = copy->scans; s < copy->scans + q->n_scans; s++) {
		size_t table = 0;
		while (table < q->n_tables && q->tables[table] != s->table)
			table++;
		copy_scan(s, table < q->n_tables ? copy->tables[table] : s->table);
	}
	copy->unmerged = copy->marks = copy->warnings = NULL;
	copy->texts = NULL;
	return copy;
}

/* == clones ================================================================================================== */
static int set_value(void *parameters, json_t *node, struct err *err)
{
	(void)err;
	if (!json_object_get(node, "class"))
		return 0;
	const json_t *number = json_object_get(node, AST_PARAMETER);
	if (number)
		json_object_set(json_object_get(node, "literal"), "text",
		                json_array_get(parameters, (size_t)json_integer_value(number)));
	(void)json_object_del(node, AST_PARAMETER);
	(void)json_object_del(node, AST_CANDIDATE);
	(void)json_object_del(node, AST_FOLDED_CANDIDATE);
	return 0;
}

json_t *plan_with_values(const json_t *tree, const json_t *parameters)
{
	json_t *copy = ast_copy(tree);
	if (parameters)
		(void)ast_walk(copy, set_value, (void *)parameters, NULL);
	return copy;
}

/* Only FILES() has objects when it is bound. */
static struct plan_table *clone_table(const struct plan_table *t)
{
	struct plan_table *copy = copy_array(t, 1, sizeof(*t));
	copy->db = xstrdup(t->db);
	copy->name = xstrdup(t->name);
	copy->columns = copy_columns(t);
	copy->distribution = xcalloc(t->n_distribution + 1, sizeof(char *));
	for (size_t i = 0; i < t->n_distribution; i++)
		copy->distribution[i] = xstrdup(t->distribution[i]);
	copy->partitions = NULL;
	copy->lake = json_copy(t->lake);
	json_incref(copy->indexed);
	json_incref(copy->s3);
	if (t->objects)
		copy->objects = copy_array(t->objects, t->n_objects, sizeof(*t->objects));
	for (size_t i = 0; i < t->n_objects; i++) {
		copy->objects[i].key = xstrdup(t->objects[i].key);
		copy->objects[i].etag = xstrdup(t->objects[i].etag);
		json_incref(copy->objects[i].lake);
	}
	return copy;
}

static void clone_result_columns(struct plan_query *q)
{
	q->names = copy_array(q->names, q->n_names, sizeof(*q->names));
	q->types = q->types ? copy_array(q->types, q->n_names, sizeof(*q->types)) : NULL;
	for (size_t i = 0; i < q->n_names; i++) {
		q->names[i] = xstrdup(q->names[i]);
		const char *nested = q->types ? q->types[i].nested : NULL;
		if (!nested)
			continue;
		q->texts = q->texts ? q->texts : map_new(free);
		if (!map_get(q->texts, nested))
			map_put(q->texts, nested, xstrdup(nested));
		q->types[i].nested = map_get(q->texts, nested);
	}
}

struct plan_query *plan_query_clone(const struct plan_query *q, const json_t *parameters)
{
	struct plan_query *clone = copy_query(q, clone_table);
	clone->node = plan_with_values(q->node, parameters);
	clone->unmerged = plan_with_values(q->unmerged, parameters);
	clone->warnings = json_incref(q->warnings);
	clone_result_columns(clone);
	for (struct plan_scan *s = clone->scans; s < clone->scans + clone->n_scans; s++) {
		_cleanup_json_ json_t *filters = s->filters, *conditions = s->conditions;
		s->filters = plan_with_values(filters, parameters);
		s->conditions = plan_with_values(conditions, parameters);
		json_decref(TAKE_PTR(s->keys));
		json_decref(TAKE_PTR(s->needles));
	}
	return clone;
}

/* == drafts ================================================================================================== */
static struct plan_table *borrow_table(const struct plan_table *t)
{
	struct plan_table *copy = copy_array(t, 1, sizeof(*t));
	copy->columns = copy_columns(t);
	copy->shards = NULL;
	return copy;
}

struct plan_query *plan_draft_new(const struct plan_query *q)
{
	struct plan_query *draft = copy_query(q, borrow_table);
	draft->node = ast_copy(q->node);
	return draft;
}

void plan_draft_free(struct plan_query *draft)
{
	for (size_t i = 0; i < draft->n_tables; i++) {
		struct plan_table *t = draft->tables[i];
		*t = (struct plan_table){ .columns = t->columns,
			                  .n_columns = t->n_columns,
			                  .shards = t->shards };
	}
	draft->names = NULL;
	draft->n_names = 0;
	draft->types = NULL;
	plan_query_free(draft);
}
