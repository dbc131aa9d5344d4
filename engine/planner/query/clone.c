#include "engine/planner/query/clone.h"

#include <stdlib.h>
#include <string.h>

#include "engine/parser/ast/copy.h"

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
	const size_t remaining = s->n_pruned ? old->partitions->n - s->n_pruned : 0;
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
